// Steps that the cases for all runtimes share.

import { expect } from '@jest/globals';
import { until } from '@skein/chaos';
import type { Calls } from './interrupted-calls';
import type { RuntimeName } from './runtimes';

/** The calls return the errors, each with its runtime. */
export function forEach(
  some: readonly RuntimeName[],
  step: (runtime: RuntimeName) => Promise<unknown> | undefined,
): Calls<string[]> {
  const start = async (): Promise<string[]> => {
    const outcomes = await Promise.allSettled(some.map(async (runtime) => step(runtime)));
    return outcomes.flatMap((outcome, at) =>
      outcome.status === 'rejected' ? `${some[at]}: ${String(outcome.reason)}` : [],
    );
  };
  return { count: some.length, start };
}

/** Repeats a step until it succeeds. */
export async function soon(step: () => Promise<unknown>, limitMs = 30_000): Promise<void> {
  expect(await until(limitMs, () => step().then(() => []))).toEqual([]);
}

/** For calls whose runtime is killed, so that their outcome does not matter. */
export function unawaited({ count, start }: Calls<string[]>): Calls<void> {
  return { count, start: async () => void start() };
}
