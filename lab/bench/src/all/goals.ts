// Skein's performance goals, and how the results of the benchmarks are judged against them.

import { goalText, isMet, type FigureRow, type Goal, type Measure } from '../figure';
import { figures as installedFigures } from '../installed/figures';

export const goalGroups = [
  'installed',
  'store',
  'failover',
  'docker',
  'runtimes',
  'tcp',
  'swarm',
  'footprint',
] as const;
export type GoalGroup = (typeof goalGroups)[number];

/** `figure` and `measure` select a row of the group's benchmark. */
type GoalEntry = readonly [
  figure: string,
  measure: string,
  title: string,
  unit: Measure['unit'],
  peerName: string | null,
  goal: Goal | undefined,
];

const ratioAtMost = (atMost: number): Goal => ({ of: 'ratio', atMost });
const ratioAtLeast = (atLeast: number): Goal => ({ of: 'ratio', atLeast });
const valueAtMost = (atMost: number): Goal => ({ of: 'value', atMost });

export const goals: Readonly<Record<GoalGroup, readonly GoalEntry[]>> = {
  installed: installedFigures.flatMap(({ figure, title, peerName = 'bridge', measures }) =>
    measures.map(({ name, unit, goal }): GoalEntry => {
      const rowTitle = measures.length > 1 ? `${title}, ${name}` : title;
      return [figure, name, rowTitle, unit, peerName, goal];
    }),
  ),
  store: [
    ['puts-1', 'p50', 'put, 1 client, median', 'ms', 'etcd', ratioAtMost(1)],
    ['puts-256', 'rate', 'puts, 256 clients', 'per second', 'etcd', ratioAtLeast(5)],
    ['puts-256', 'p99', 'puts, 256 clients, p99', 'ms', 'etcd', ratioAtMost(1)],
    ['gets-64', 'rate', 'linearizable gets, 64 clients', 'per second', 'etcd', ratioAtLeast(5)],
    ['transactions-64', 'rate', 'transactions of 10 puts', 'per second', 'etcd', ratioAtLeast(5)],
  ],
  failover: [
    [
      'failover',
      'median',
      'leader killed to next write, timeouts of 250 ms',
      'ms',
      'etcd',
      ratioAtMost(1),
    ],
    ['failover-wide', 'median', 'the same with timeouts of 1 s', 'ms', 'etcd', ratioAtMost(1)],
    ['leader-loss', 'time', 'leader killed to next attach', 'ms', null, valueAtMost(300)],
  ],
  docker: [['warm', 'connect', 'docker network connect', 'ms', 'Docker bridge', ratioAtMost(1.1)]],
  runtimes: [
    ['Docker', 'start', 'start of a Docker container', 'ms', 'Docker bridge', ratioAtMost(1.1)],
    [
      'Docker (user-defined bridge)',
      'start',
      'start of a Docker container',
      'ms',
      'user-defined bridge',
      ratioAtMost(1.05),
    ],
    [
      'containerd',
      'start',
      'start of a containerd container',
      'ms',
      'CNI bridge',
      ratioAtMost(1.05),
    ],
    ['Podman', 'start', 'start of a Podman container', 'ms', 'Podman bridge', ratioAtMost(1.05)],
  ],
  tcp: [['tcp-1', 'throughput', 'TCP between hosts', 'Gbit/s', 'bare veth', ratioAtLeast(0.9)]],
  swarm: [
    ['tcp-1', 'throughput', 'TCP between containers', 'Gbit/s', 'Swarm', ratioAtLeast(1.2)],
    ['tcp-big', 'throughput', 'the same with BIG TCP', 'Gbit/s', 'Swarm', ratioAtLeast(1.8)],
    ['udp', 'packets that arrived', 'packets of 64 bytes', 'per second', 'Swarm', ratioAtLeast(1)],
    ['requests', 'p50', 'request of 64 bytes, median', 'µs', 'Swarm', ratioAtMost(1)],
  ],
  footprint: [
    ['idle', 'CPU', 'idle cluster, share of one core', '%', null, valueAtMost(5)],
    ['idle', 'PSS', 'idle cluster, memory (PSS)', 'MiB', null, valueAtMost(450)],
    [
      'command',
      'CPU',
      "CPU time of a command, with this machine's Node",
      'ms',
      'bare Node',
      ratioAtMost(2),
    ],
    ['start', 'time', 'start of a cluster to first attach', 's', null, valueAtMost(3)],
  ],
};

export interface GoalRow extends FigureRow {
  readonly group: GoalGroup;
  readonly peerName: string | null;
  /** Why Skein's or the peer's figure is missing; null if none is. */
  readonly notMeasured: string | null;
}

export interface GroupResult {
  readonly rows: readonly FigureRow[];
  /** Why figures are missing, if any are. */
  readonly reason?: string | undefined;
}

/** One row for each goal of the group, whether it was measured or not. */
export function goalRows(group: GoalGroup, { rows, reason }: GroupResult): GoalRow[] {
  return goals[group].map(([figure, measure, title, unit, peerName, goal]) => {
    const found = rows.find((row) => row.figure === figure && row.measure === measure);
    const { skein = null, peer = null, ratio = null, ratioError = null } = found ?? {};
    const isComplete = skein !== null && (peerName === null || peer !== null);
    return {
      group,
      figure,
      measure,
      title,
      unit,
      skein,
      peerName,
      peer,
      ratio,
      ratioError,
      goal: goal ? goalText(goal, unit) : null,
      met: goal ? isMet(goal, skein?.median ?? null, ratio) : null,
      notMeasured: isComplete ? null : (reason ?? 'the benchmark has no such figure'),
    };
  });
}
