// The policy for repeating requests: how long clients wait between attempts, and when they give up. The caller decides
// after which errors a request may be repeated, because only it knows whether the request may run twice.

import { SkeinError } from './skein-error';

/**
 * In milliseconds. The first pause is short, since most failures are brief. Each pause is twice as long as the last,
 * so that many clients don't overload the service.
 */
export interface Pauses {
  readonly from: number;
  readonly to: number;
}

/** For requests to a service that is restarting or electing a leader. */
export const servicePauses: Pauses = { from: 10, to: 250 };

/**
 * The pause after this many failed attempts. Half of it is random, so that clients that failed together don't all
 * return at once.
 */
export function pauseMs(failures: number, { from, to }: Pauses, random = Math.random): number {
  const ms = Math.min(to, from * 2 ** Math.min(failures - 1, 30));
  return ms * (0.5 + random() / 2);
}

export interface RetryOptions {
  readonly mayRepeat: (error: SkeinError) => boolean;
  readonly pause: (ms: number) => Promise<void>;
  /** The time left for pauses and attempts. */
  readonly remainingMs: () => number;
  /** Default: `servicePauses`. */
  readonly pauses?: Pauses | undefined;
  /** Returns a number in [0, 1). Default: `Math.random`. */
  readonly random?: (() => number) | undefined;
}

/**
 * Repeats an attempt until it succeeds, fails with an error that must not be retried, or no time is left. Throws the
 * error of the last attempt.
 */
export async function withRetry<Result>(
  attempt: () => Promise<Result>,
  { mayRepeat, pause, remainingMs, pauses = servicePauses, random }: RetryOptions,
): Promise<Result> {
  for (let failures = 1; ; failures += 1) {
    try {
      return await attempt();
    } catch (thrown) {
      if (!mayRepeat(SkeinError.from(thrown))) throw thrown;
      const ms = pauseMs(failures, pauses, random);
      if (remainingMs() <= ms) throw thrown;
      await pause(ms);
      // On a busy machine a pause may take longer than requested. The last error is still the useful one.
      if (remainingMs() < 1) throw thrown;
    }
  }
}
