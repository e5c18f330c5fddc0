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

/** Runs the work, and returns a line with the time that it took. No step fails by that time. */
export async function timed(what: string, work: () => Promise<unknown>): Promise<string> {
  const startedAt = performance.now();
  await work();
  return `${what} after ${Math.round((performance.now() - startedAt) / 100) / 10} s`;
}
