// Steps that the cases for all runtimes share.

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

/** For calls whose runtime is killed, so that their outcome does not matter. */
export function unawaited({ count, start }: Calls<string[]>): Calls<void> {
  return { count, start: async () => void start() };
}
