// The cluster of a benchmark.

import { Stack } from '@skein/harness';
import type { StartOptions } from '@skein/local-cluster';
import { interruptible, machineOf, type BenchRun } from '../bench-run';
import type { Machine } from '../machine';

export type BenchStackOptions = BenchRun &
  Partial<Pick<StartOptions, 'hosts' | 'gossipPreset' | 'store' | 'restart'>>;

/** Picks the options of the cluster from those of a benchmark. */
export function stackOptions(
  options: BenchStackOptions,
  signal: AbortSignal,
): Partial<StartOptions> {
  const { home, path, hosts = 3, store, profileDir, gossipPreset, restart = false } = options;
  const progress = (step: string): void => options.progress(`starting: ${step}`);
  return { home, path, hosts, store, profileDir, gossipPreset, restart, progress, signal };
}

/** Measures on a new cluster, and removes it afterwards or when the run is interrupted. */
export function withStack<Report>(
  options: BenchStackOptions,
  measure: (stack: Stack, machine: Machine, signal: AbortSignal) => Promise<Report>,
): Promise<Report> {
  return interruptible(async (signal) => {
    const machine = machineOf(options);
    const stack = await Stack.start(stackOptions(options, signal));
    return measure(stack, machine, signal).finally(() => stack.stop());
  });
}
