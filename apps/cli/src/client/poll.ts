// The one loop with which commands wait for a state.

import { setTimeout as delay } from 'node:timers/promises';

/** The result of a check while the state is not reached. `error` is thrown if the deadline passes before the next check. */
export class NotYet {
  constructor(readonly error: unknown) {}
}

/** Pauses before the next check and returns true, or returns false if the deadline has passed. */
export type Deadline = () => Promise<boolean>;

/** A deadline that ends `limitMs` from now. */
export function within(limitMs: number, pauseMs: number | (() => number)): Deadline {
  const endMs = performance.now() + limitMs;
  return async () =>
    performance.now() < endMs && delay(typeof pauseMs === 'number' ? pauseMs : pauseMs(), true);
}

/** Calls `look` at least once, and returns its last result, even after the deadline. If `look` throws, the wait ends at once. */
export async function pollWhile<Seen>(
  deadline: Deadline,
  look: () => Seen | Promise<Seen>,
  isPending: (seen: Seen) => boolean,
): Promise<Seen> {
  let seen = await look();
  while (isPending(seen) && (await deadline())) seen = await look();
  return seen;
}

/** Calls `look` until its result is not `NotYet`. If the deadline passes first, throws the error of the last result. */
export async function poll<Result>(
  deadline: Deadline,
  look: () => Result | NotYet | Promise<Result | NotYet>,
): Promise<Result> {
  const seen = await pollWhile(deadline, look, (each) => each instanceof NotYet);
  if (seen instanceof NotYet) throw seen.error;
  return seen;
}
