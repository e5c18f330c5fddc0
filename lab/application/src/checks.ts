// Checks of a step. Each throws an error that says what is wrong.

import { setTimeout as pause } from 'node:timers/promises';
import { SkeinError } from '@skein/contracts';

const settleMs = 90_000;
const checkEveryMs = 400;

/** Repeats the work until it does not throw. Throws its last error after the timeout, or at once if the run was canceled. */
export async function soon<Result>(
  work: () => Promise<Result>,
  timeoutMs = settleMs,
): Promise<Result> {
  for (const endAt = performance.now() + timeoutMs; ; await pause(checkEveryMs)) {
    try {
      return await work();
    } catch (thrown) {
      if (thrown instanceof SkeinError || performance.now() > endAt) throw thrown;
    }
  }
}

export function demand(isRight: boolean, problem: string): asserts isRight {
  if (!isRight) throw new Error(problem);
}

export function demandEqual(what: string, found: string, wanted: string): void {
  demand(found === wanted, `${what}: expected '${wanted}', found '${found}'`);
}

export const secondsSince = (startedAt: number): number =>
  Math.round((performance.now() - startedAt) / 1_000);

/** Runs the work. Returns a line with the time that it took, and throws if that was too long. */
export async function within(
  limitSeconds: number,
  what: string,
  work: () => Promise<unknown>,
): Promise<string> {
  const startedAt = performance.now();
  await work();
  const seconds = Math.round((performance.now() - startedAt) / 100) / 10;
  demand(seconds <= limitSeconds, `${what} after ${seconds} s instead of ${limitSeconds} s`);
  return `${what} after ${seconds} s`;
}
