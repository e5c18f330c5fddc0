// For tests of requests that must fail.

import { SkeinError } from '@skein/contracts';

/** The error of the attempt. Throws if it succeeds, or fails with another kind of error. */
export async function refusalOf(attempt: Promise<unknown>): Promise<SkeinError> {
  try {
    await attempt;
  } catch (thrown) {
    if (thrown instanceof SkeinError) return thrown;
    throw thrown;
  }
  throw new Error('The request was not refused');
}
