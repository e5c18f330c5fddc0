// Repeats a change that was planned from records which another writer has changed meanwhile.

import { SkeinError } from '@skein/contracts';

/** The result of an attempt that must be planned again. `error` is thrown if it was the last. */
export class Outdated {
  constructor(readonly error: unknown) {}
}

/** With these errors, a network's actor refuses a change of an endpoint that is outdated. */
export const outdatedCodes: ReadonlySet<string> = new Set([
  'precondition_failed',
  'endpoint_name_taken',
]);

export function outdated(message: string): Outdated {
  return new Outdated(new SkeinError('unavailable', message));
}

/** Returns the first result that is not outdated. Attempts are numbered from 1. */
export async function withAttempts<Result>(
  maxAttempts: number,
  attempt: (number: number) => Promise<Result | Outdated>,
): Promise<Result> {
  for (let number = 1; ; number += 1) {
    const result = await attempt(number);
    if (!(result instanceof Outdated)) return result;
    if (number === maxAttempts) throw result.error;
  }
}
