// What the loss of the leader's host costs a cluster of three managers that had nothing to do.

import { setTimeout as delay } from 'node:timers/promises';
import type { HostId, Hosts } from '@skein/application';
import { eventually } from '@skein/waiting';
import { rowsOf, type FigureRow, type Measure, type Sample } from '../figure';

export interface FailoverWorld {
  readonly hosts: Hosts;
  readonly ids: readonly HostId[];
  /** Starts the container `on-HOST` on each host. */
  readonly startContainers: () => Promise<void>;
  readonly rounds: number;
  readonly progress: (text: string) => void;
  readonly signal: AbortSignal;
}

/** Long enough for the store to become idle, and for the hosts to become quiet. */
const idleMs = 10_000;
/** Ten a second, until well after the leases of hosts would have ended. */
const pings = 120;

/** The link of a manager that does not rest carries twice as many. */
const maxRestingPacketsPerSecond = 40;
const restWithinMs = 300_000;

const measures: Measure[] = [
  { name: 'next write', unit: 'ms', goal: { of: 'value', atMost: 2_000 } },
  { name: 'lost pings', unit: 'count', goal: { of: 'value', atMost: 0 } },
  { name: 'other hosts down', unit: 'count', goal: { of: 'value', atMost: 0 } },
];

export async function measureIdleFailover(world: FailoverWorld): Promise<FigureRow[]> {
  const rows: FigureRow[] = [];
  for (const onHostLoss of ['keep', 'fence']) {
    await world.hosts.on('h1', `skein network update rest --on-host-loss ${onHostLoss}`);
    const title = `leader's host lost, ${onHostLoss}`;
    const samples: Sample[] = [];
    while (samples.length < world.rounds) {
      if (onHostLoss === 'keep') await untilResting(world);
      const sample = await loseLeader(world);
      world.progress(`${title}: ${JSON.stringify(sample)}`);
      samples.push(sample);
    }
    // The goals hold for each failover, so only the worst one counts.
    const worst = Object.fromEntries(
      measures.map(({ name }) => [name, Math.max(...samples.map((sample) => sample[name] ?? 0))]),
    );
    rows.push(...rowsOf({ figure: title, title }, measures, { skein: [worst], peer: [] }));
  }
  return rows;
}

/**
 * The restart makes the managers forget the last failover, after which they would not rest for some
 * minutes.
 */
async function untilResting({ hosts, ids }: FailoverWorld): Promise<void> {
  await Promise.all(ids.map((host) => hosts.on(host, 'systemctl restart skein@consensus')));
  await untilWhole(hosts);
  const count = 'cat /sys/class/net/eth0/statistics/[rt]x_packets';
  const sum = `$(${count} | paste -s -d +)`;
  const isQuiet = `before=$((${sum})); sleep 5; [ $((${sum} - before)) -lt ${5 * maxRestingPacketsPerSecond} ]`;
  await eventually(() => hosts.on('h1', isQuiet), restWithinMs);
}

function untilWhole(hosts: Hosts): Promise<string> {
  return eventually(() => hosts.on('h1', "skein cluster status | grep '3 of 3'"));
}

async function loseLeader({ hosts, ids, startContainers, signal }: FailoverWorld): Promise<Sample> {
  const status = await hosts.on('h1', 'skein cluster status --json');
  const { leaderId } = JSON.parse(status) as { leaderId: HostId };
  const [client = 'h1', other = 'h1'] = ids.filter((host) => host !== leaderId);
  const upSince = async (): Promise<number[]> => {
    const listed = JSON.parse(await hosts.on(client, 'skein host list --json')) as {
      hosts: { id: string; since: number }[];
    };
    return listed.hosts.filter(({ id }) => id !== leaderId).map(({ since }) => since);
  };
  const before = await upSince();
  await delay(idleMs, undefined, { signal });
  const ping = `docker exec on-${client} ping -q -c ${pings} -i 0.1 on-${other} || true`;
  const pinged = hosts.on(client, ping);
  // The link goes first, since the end of a whole host takes a moment.
  const lostAt = await hosts.outside('ip link set "to-$1" down; date +%s%3N', leaderId);
  const write = 'skein kv put bench/rest 1 | { read -r revision && date +%s%3N; }';
  const writtenAt = await hosts.on(client, write);
  await hosts.cutPower(leaderId);
  const [, received = 0] = /(\d+) packets received/.exec(await pinged) ?? [];
  const after = await upSince();
  await hosts.bootAgain(leaderId);
  await untilWhole(hosts);
  await startContainers();
  return {
    'next write': Number(writtenAt) - Number(lostAt),
    'lost pings': pings - Number(received),
    'other hosts down': after.filter((since, at) => since !== before[at]).length,
  };
}
