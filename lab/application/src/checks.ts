// Checks of a step. Each throws an error that says what is wrong.

import { SkeinError } from '@skein/contracts';
import { eventually } from '@skein/waiting';

const settleMs = 90_000;

/** Waits as long as booted hosts need. A `SkeinError` means that the run was canceled. */
export const soon = <Result>(work: () => Promise<Result>, limitMs = settleMs): Promise<Result> =>
  eventually(work, limitMs, (thrown) => thrown instanceof SkeinError);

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
