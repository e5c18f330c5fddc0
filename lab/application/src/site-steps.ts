// Steps with three sites. h1 has a public address and relays; h2 and h3 are each behind a NAT, with the same private subnet.

import { once } from 'node:events';
import { demand, demandEqual, soon, timed } from './checks';
import { addressOf, hostIds, natHosts, privateAddressOf, type HostId } from './hosts';
import { networks, type Operator, type Step } from './step';

const followSeconds = 30;
/** It lasts longer than a session of WireGuard. */
const slowPath = { delayMs: 80, lossPercent: 1, seconds: 130 };
const marker = 'a marker that the relay must not see';

interface Pair {
  readonly from: string;
  readonly to: string;
  readonly state: string;
  readonly path?: string;
}

/** Waits until full-size frames pass between all hosts that share a network, and those between the two NATs take this path. */
function untilPath(operator: Operator, wanted: 'encrypted' | 'relayed'): Promise<void> {
  return soon(async () => {
    const { pairs } = JSON.parse(await operator.skein('host matrix --json')) as { pairs: Pair[] };
    const found = pairs.map(({ from, to, state, path }) => `${from}→${to} ${state} ${path}`);
    const expected = hostIds.flatMap((from) =>
      hostIds
        .filter((to) => to !== from)
        .map((to) => `${from}→${to} ok ${[from, to].includes('h1') ? 'encrypted' : wanted}`),
    );
    demandEqual('the paths', String(found.toSorted()), String(expected));
  });
}

export const punchHole: Step = {
  name: 'punch',
  title: 'open a direct path between two hosts behind NAT',
  run: async (operator) => {
    await untilPath(operator, 'encrypted');
    return (await operator.skein('host matrix')).split('\n');
  },
};

export const newAddress: Step = {
  name: 'new-address',
  title: 'give the site of the replicas another public address',
  interrupts: true,
  prepare: (operator) => untilPath(operator, 'encrypted'),
  run: async (operator) => {
    const { hosts, client } = operator;
    const address = '192.0.2.102';
    const from = client.sent;
    await hosts.site('set_address', 'h2', address);
    const followed = await timed('it served again by direct paths', async () => {
      await soon(async () => {
        const shown = await operator.skein('host show h2');
        demand(shown.includes(address), `the cluster does not know the address: ${shown}`);
      });
      await client.untilServed(1);
      // Until they notice the silence, both report the old path.
      await soon(() => demandDirectPings(operator));
      await untilPath(operator, 'encrypted');
    });
    const { outageMs } = await client.since(from);
    demand(outageMs <= followSeconds * 1_000, `the outage took ${outageMs} ms`);
    return [followed];
  },
};

/** From Redis on h3 to a replica on h2. Returns the summary. */
async function ping(operator: Operator, options: string): Promise<string> {
  const [replica] = await operator.replicas('h2');
  const address = await operator.addressOf('h2', replica, networks.back);
  return operator.hosts.on(
    'h3',
    `docker exec ${operator.containerOf('redis')} ping -q ${options} ${address}`,
  );
}

async function demandDirectPings(operator: Operator): Promise<void> {
  const { hosts } = operator;
  const count = 20;
  const forwarded = async (): Promise<number> =>
    Number(
      await hosts.on(
        'h1',
        "ip netns exec skein-tunnel nstat -asz IpForwDatagrams | awk '/Ip/ { print $2 }'",
      ),
    );
  const before = await forwarded();
  await ping(operator, `-c ${count} -i 0.01 -W 1`);
  demand((await forwarded()) - before < count, 'the pings go through the relay');
}

export const relay: Step = {
  name: 'relay',
  title: 'let one NAT choose random ports, so that only the relay works',
  interrupts: true,
  prepare: (operator) => untilPath(operator, 'encrypted'),
  run: async (operator) => {
    const { hosts, client } = operator;
    await hosts.site('set_ports', 'h3', 'random');
    const relayed = await timed('it served again through the relay', async () => {
      await untilPath(operator, 'relayed');
      await client.untilServed(1);
    });
    const [atRelay, atTarget] = await Promise.all([
      capture(operator, 'h1'),
      capture(operator, 'h3'),
    ]);
    demand(atTarget.markers > 0, 'the capture on the receiving host does not find the marker');
    demand(atRelay.packets >= atTarget.markers, 'the capture on the relay has too few packets');
    demandEqual('the markers on the relay', String(atRelay.markers), '0');
    await hosts.site('set_ports', 'h3', 'kept');
    const direct = await timed('the direct path was back', () => untilPath(operator, 'encrypted'));
    return [
      relayed,
      `inside the tunnel, the relay saw the marker in none of ${atRelay.packets} packets, and the receiver ${atTarget.markers} times`,
      direct,
    ];
  },
};

/** Captures all devices of a host's tunnel namespace, while a replica on h2 stores the marker in Redis on h3. */
async function capture(operator: Operator, host: HostId) {
  const { hosts } = operator;
  const [replica] = await operator.replicas('h2');
  const send = `docker exec ${replica} redis-cli -h cache -r 40 -i 0.05 set marker '${marker}'`;
  const dump = `pid=$(cat "$world/$1/pid"); timeout 4 nsenter --net=/proc/$pid/root/run/netns/skein-tunnel tcpdump -Z root -nlA -i any 2>/dev/null || true`;
  const [text] = await Promise.all([hosts.outside(dump, host), hosts.on('h2', send)]);
  return {
    packets: text.match(/^\d\d:\d\d:/gm)?.length ?? 0,
    markers: text.split(marker).length - 1,
  };
}

export const slowLinks: Step = {
  name: 'delay',
  title: `run managers in all sites, with ${slowPath.delayMs} ms of delay and ${slowPath.lossPercent} % loss`,
  prepare: async (operator) => {
    await operator.hosts.site('set_address', 'h2', addressOf('h2'));
    for (const host of natHosts) await operator.hosts.site('forward', host, privateAddressOf(host));
    await soon(async () =>
      demand(
        (await operator.skein('host show h2')).includes(`${addressOf('h2')}\n`),
        'h2 has not moved back',
      ),
    );
    for (const host of natHosts) await operator.skein(`host promote ${host}`);
    await untilPath(operator, 'encrypted');
    await operator.untilHealthy();
    await operator.client.untilServed();
  },
  run: async (operator) => {
    const { hosts } = operator;
    const leader = async (): Promise<string> => {
      const { leaderId, term } = JSON.parse(await operator.skein('cluster status --json')) as {
        leaderId: string;
        term: number;
      };
      return `${leaderId} in term ${term}`;
    };
    const before = { leader: await leader(), hosts: await operator.hostStates() };
    const delays = natHosts.map((host) => hosts.delay(host, slowPath));
    try {
      const pings = await ping(operator, `-i 0.2 -w ${slowPath.seconds}`);
      const summary = pings.split('\n').slice(-2);
      const when = `after ${summary.join(', ')}`;
      demandEqual(`${when}, the leader`, await leader(), before.leader);
      demandEqual(`${when}, the hosts`, await operator.hostStates(), before.hosts);
      return [
        `for ${slowPath.seconds} s no host went down, and the leader stayed ${before.leader}`,
        ...summary,
      ];
    } finally {
      for (const { stdin } of delays) stdin.end();
      const running = delays.filter(({ exitCode }) => exitCode === null);
      await Promise.all(running.map((each) => once(each, 'exit')));
    }
  },
};
