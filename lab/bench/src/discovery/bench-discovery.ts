// What the socket for proxies costs with few and with many containers: the agent's own feed and server, with a share that is made up.

import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { get, type IncomingMessage } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { ShareEndpoint, ShareNetwork } from '@skein/contracts';
import { DiscoveryFeed, DiscoveryProcess } from '@skein/discovery';
import { systemTime } from '@skein/machine';
import { silentLogger } from '@skein/messaging';
import { discoverySocketName } from '@skein/share';
import { rowsOf, type FigureRow, type Measure, type Sample } from '../figure';

const few = 20;
const changesPerRound = 50;
const measures: readonly Measure[] = [
  { name: 'list', unit: 'ms', goal: { of: 'value', atMost: 100 } },
  { name: "the agent's time for a change", unit: 'µs', goal: { of: 'ratio', atMost: 1.5 } },
  { name: 'from a change to its event', unit: 'ms' },
];

const network: ShareNetwork = {
  id: 'n1',
  name: 'web',
  vni: 4_096,
  mtu: 1_450,
  internal: false,
  subnets: [],
  discovery: true,
};

/** With the labels of Compose and Traefik, which take about 1 kB. */
function endpointOf(at: number, version = 0): ShareEndpoint {
  const name = `app-${at}`;
  const labels = Object.fromEntries(
    Array.from({ length: 12 }, (_, key) => [
      `traefik.http.routers.${name}.${key}`,
      `${version} ${'x'.repeat(50)}`,
    ]),
  );
  const id = String(at).padStart(64, 'c');
  return {
    id: `e${at}`,
    networkId: network.id,
    host: `h${at % 50}`,
    name,
    aliases: [],
    addresses: [`10.0.${at >> 8}.${at & 255}/16`],
    mac: '02:42:0a:00:00:01',
    listings: [
      {
        id,
        name,
        image: 'app',
        createdAt: at,
        hasHealthCheck: true,
        labels,
        ports: ['80/tcp'],
        env: [],
      },
    ],
  };
}

/** The peer of each row is the same with 20 containers. */
export async function benchDiscovery(containers: number, rounds: number): Promise<FigureRow[]> {
  const peer = await measure(few, rounds);
  const skein = await measure(containers, rounds);
  return rowsOf({ figure: 'discovery', title: `${containers} containers` }, measures, {
    skein,
    peer,
  });
}

async function measure(count: number, rounds: number): Promise<Sample[]> {
  const folder = mkdtempSync(join(tmpdir(), 'skein-discovery-'));
  const endpoints = Array.from({ length: count }, (_, at) => endpointOf(at));
  const feed = new DiscoveryFeed({
    server: new DiscoveryProcess(folder, 'h1', silentLogger),
    share: () => ({ hosts: [], networks: [network], endpoints }),
    checkSuspects: () => Promise.resolve(),
    time: systemTime,
  });
  const ask = async (path: string): Promise<IncomingMessage> => {
    const request = get({ socketPath: join(folder, discoverySocketName), path, agent: false });
    return ((await once(request, 'response')) as [IncomingMessage])[0];
  };
  // Neither the feed nor its server keeps this process alive.
  const alive = setInterval(() => undefined, 60_000);
  try {
    feed.follow(null);
    await feed.started();
    const events = await ask('/events');
    const samples: Sample[] = [];
    // The first round warms the code up.
    for (let round = 0; round <= rounds; round += 1) {
      let [agentMs, eventMs] = [0, 0];
      for (let at = 0; at < changesPerRound; at += 1) {
        const before = endpoints[at % count];
        const after = (endpoints[at % count] = endpointOf(
          at % count,
          1 + round * changesPerRound + at,
        ));
        const startedAt = performance.now();
        feed.follow([{ before, after }]);
        agentMs += performance.now() - startedAt;
        await once(events, 'data');
        eventMs += performance.now() - startedAt;
      }
      const startedAt = performance.now();
      const list = await text(await ask('/containers/json'));
      const listMs = performance.now() - startedAt;
      if ((JSON.parse(list) as unknown[]).length !== count)
        throw new Error('the list is not whole');
      const values = [listMs, (agentMs * 1_000) / changesPerRound, eventMs / changesPerRound];
      samples.push(Object.fromEntries(measures.map(({ name }, at) => [name, values[at] ?? NaN])));
    }
    events.destroy();
    return samples.slice(1);
  } finally {
    clearInterval(alive);
    feed.stop();
    // The server ends when its socket is gone.
    rmSync(folder, { recursive: true });
  }
}
