// What many devices and records cost the containers of their network. The peer is a network without
// any, on the same hosts. Both are measured in turns, so that other load affects them alike.

import { randomBytes } from 'node:crypto';
import type { Stack } from '@skein/harness';
import { recordLimits } from '@skein/share';
import { latencySample } from '../dataplane/transfer';
import { rowsOf, type FigureRow, type Sample } from '../figure';
import { ofPairs } from '../ratio';

export interface Crowd {
  readonly devices: number;
  readonly records: number;
  readonly rounds: number;
}

const subnets = { crowded: '10.60.0', empty: '10.61.0' };
type Network = keyof typeof subnets;
const startsOfRound = 5;
const addsAtOnce = 20;

/** The first half of the lookups only warms up. */
const lookupProgram = `
  const [name, server] = process.argv.slice(1);
  const resolver = new dns.promises.Resolver();
  resolver.setServers([server]);
  (async () => {
    const times = [];
    while (times.length < 1000) {
      const startMs = performance.now();
      await resolver.resolve4(name);
      times.push(performance.now() - startMs);
    }
    console.log(JSON.stringify(times.slice(500)));
  })();`;

async function fill(stack: Stack, { devices, records }: Crowd): Promise<void> {
  const path = '/v1/networks/crowded';
  const numbers = Array.from({ length: devices }).keys();
  const addSome = async (): Promise<void> => {
    for (const at of numbers) {
      const publicKey = randomBytes(32).toString('base64');
      const expiresAt = Date.now() + 86_400_000 + at * 1_000;
      const device = { name: `device-${at}`, host: 'h1', publicKey, expiresAt };
      await stack.askUntilDone('POST', `${path}/devices`, device);
    }
  };
  await Promise.all(Array.from({ length: addsAtOnce }, addSome));
  const all = Array.from({ length: records }, (_, at) => ({
    name: `${at % 2 === 0 ? '*.' : ''}site-${at}.example.com`,
    targets: ['crowded-client'],
  }));
  while (all.length > 0)
    await stack.ask('POST', `${path}/records`, {
      add: all.splice(0, recordLimits.changesOfRequest),
    });
}

let startCount = 0;

/** Returns the time until the container is attached, and all hosts have confirmed that. */
async function start(stack: Stack, network: Network): Promise<number> {
  const name = `started-${(startCount += 1)}`;
  const { netns } = await stack.cluster.control.call('addContainer', { name });
  const path = `/v1/networks/${network}/endpoints`;
  const startMs = performance.now();
  await stack.ask('POST', `${path}?wait=20000`, { host: 'h1', name, sandbox: { netns } });
  return performance.now() - startMs;
}

async function lookUp(stack: Stack, network: Network, name: string): Promise<Sample> {
  const argv = [process.execPath, '-e', lookupProgram, name, `${subnets[network]}.1`];
  const printed = await stack.places.run({ at: 'container', container: `${network}-client` }, argv);
  return latencySample(JSON.parse(printed) as number[]);
}

export async function crowdRows(stack: Stack, crowd: Crowd): Promise<FigureRow[]> {
  const networks = Object.keys(subnets) as Network[];
  await stack.serveWebSites();
  for (const name of networks) {
    await stack.createNetwork({
      name,
      subnets: [{ cidr: `${subnets[name]}.0/16` }],
      outbound: true,
    });
    await stack.attach(name, 'h1', `${name}-client`);
    await stack.attach(name, 'h2', `${name}-far`);
  }
  await fill(stack, crowd);
  const figures: Record<string, (network: Network) => Promise<Sample>> = {
    'start of a container': async (network) => {
      const times: number[] = [];
      while (times.length < startsOfRound) times.push(await start(stack, network));
      return latencySample(times);
    },
    'lookup of a container': (network) => lookUp(stack, network, `${network}-far`),
    'lookup of an outside name': (network) => lookUp(stack, network, 'api.allowed.test'),
    // The peer needs that one record, so this figure comes last.
    'lookup of a wildcard': async (network) => {
      const add = [{ name: '*.site-0.example.com', targets: [`${network}-client`] }];
      if (network === 'empty') await stack.ask('POST', '/v1/networks/empty/records', { add });
      return lookUp(stack, network, 'a.site-0.example.com');
    },
  };
  const rows: FigureRow[] = [];
  for (const [title, measure] of Object.entries(figures)) {
    const samples: Record<Network, Sample[]> = { crowded: [], empty: [] };
    for (let round = 0; round < 2 * crowd.rounds; round += 1)
      for (const network of round % 2 === 0 ? networks : networks.toReversed())
        samples[network].push(await measure(network));
    const measures = [{ name: 'p50', unit: 'µs', goal: { of: 'ratio', atMost: 1.1 } } as const];
    const { crowded: skein, empty: peer } = samples;
    rows.push(...rowsOf({ figure: title, title }, measures, { skein, peer }, ofPairs));
  }
  return rows;
}
