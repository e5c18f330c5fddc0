// The loads of the store's benchmark, with their measures and goals. Skein and its peer get the same.

import type { Measure, Sample } from './figure';
import type { CallLoad, Peer } from './peer';
import { cpuMsOf } from './processes';

const keySpace = { prefix: 'bench/', keys: 10_000, batch: 10 };

export interface CallFigure extends Pick<CallLoad, 'kind' | 'callers' | 'isUnbatched'> {
  readonly figure: string;
  readonly title: string;
  readonly measures: readonly Measure[];
}

type Goals = Partial<Record<'rate' | 'p50' | 'p99', Measure['goal']>>;

function measures(goals: Goals): Measure[] {
  const measure = (name: 'rate' | 'p50' | 'p99', unit: Measure['unit']): Measure => {
    const goal = goals[name];
    return goal === undefined ? { name, unit } : { name, unit, goal };
  };
  return [measure('rate', 'per second'), measure('p50', 'ms'), measure('p99', 'ms')];
}

function figure(
  kind: CallLoad['kind'],
  callers: number,
  { goals = {}, isUnbatched = false }: { goals?: Goals; isUnbatched?: boolean } = {},
): CallFigure {
  const what = kind === 'transactions' ? `transactions of ${keySpace.batch}` : kind;
  const suffix = isUnbatched ? ', a message each' : '';
  return {
    figure: `${kind}-${callers}${isUnbatched ? '-unbatched' : ''}`,
    title: `${what}, ${callers} ${callers === 1 ? 'client' : 'clients'}${suffix}`,
    kind,
    callers,
    isUnbatched,
    measures: measures(goals),
  };
}

const fiveTimes = { of: 'ratio', atLeast: 5 } as const;
const noSlower = { of: 'ratio', atMost: 1 } as const;

export const callFigures: readonly CallFigure[] = [
  figure('puts', 1, { goals: { p50: noSlower } }),
  figure('puts', 16),
  figure('puts', 64),
  figure('puts', 256, { goals: { rate: fiveTimes, p99: noSlower } }),
  figure('puts', 256, { isUnbatched: true }),
  figure('gets', 1),
  figure('gets', 64, { goals: { rate: fiveTimes } }),
  figure('gets', 64, { isUnbatched: true }),
  figure('gets', 256),
  figure('transactions', 64, { goals: { rate: fiveTimes } }),
];

export async function measureCalls(
  peer: Peer,
  { kind, callers, isUnbatched }: Pick<CallFigure, 'kind' | 'callers' | 'isUnbatched'>,
  { warmUpMs, durationMs }: Pick<CallLoad, 'warmUpMs' | 'durationMs'>,
): Promise<Sample> {
  const cpuBeforeMs = cpuMsOf(peer.pids());
  const sample = await peer.run({ ...keySpace, kind, callers, isUnbatched, warmUpMs, durationMs });
  const membersCpu = ((cpuMsOf(peer.pids()) - cpuBeforeMs) * 100) / (warmUpMs + durationMs);
  return { ...sample, membersCpu };
}

/** Writes the keys that the gets read, and runs a load: a service is slower in its first seconds. */
export async function warmUp(peer: Peer, warmUpMs: number): Promise<void> {
  await peer.run({ ...keySpace, kind: 'fill', callers: 1, batch: 100 });
  for (const kind of ['puts', 'gets'] as const)
    await measureCalls(peer, { kind, callers: 64 }, { warmUpMs: 0, durationMs: 2 * warmUpMs });
}

export const watcherCounts = [1, 100, 1_000] as const;

export const watchMeasures: readonly Measure[] = [
  { name: 'events', unit: 'per second' },
  { name: 'p50', unit: 'ms' },
  { name: 'p99', unit: 'ms' },
];

/** Makes about `deliveries` deliveries. The times are from a write until a watcher receives it. */
export function measureWatches(peer: Peer, watchers: number, deliveries: number): Promise<Sample> {
  const writes = Math.min(1_000, Math.max(20, Math.ceil(deliveries / watchers)));
  return peer.run({
    kind: 'watches',
    prefix: `watched/${watchers}/`,
    callers: 4,
    watchers,
    writes,
  });
}
