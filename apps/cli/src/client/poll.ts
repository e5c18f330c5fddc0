// The one loop with which commands wait for a state.

import { setTimeout as delay } from 'node:timers/promises';

/** What a look returns while the state is not reached. `error` is thrown if there is no time for another look. */
export class NotYet {
  constructor(readonly error: unknown) {}
}

/** Pauses before the next look and returns true, or returns false if the time is over. */
export type Deadline = () => Promise<boolean>;

/** A deadline that ends `limitMs` from now. */
export function within(limitMs: number, pauseMs: number | (() => number)): Deadline {
  const endMs = performance.now() + limitMs;
  return async () =>
    performance.now() < endMs && delay(typeof pauseMs === 'number' ? pauseMs : pauseMs(), true);
}

/** Looks at least once, and returns what it saw last, also if the time is over. An error that `look` throws ends the wait at once. */
export async function pollWhile<Seen>(
  deadline: Deadline,
  look: () => Seen | Promise<Seen>,
  isPending: (seen: Seen) => boolean,
): Promise<Seen> {
  let seen = await look();
  while (isPending(seen) && (await deadline())) seen = await look();
  return seen;
}

/** Looks until the result is not `NotYet`, and throws its error if the time is over first. */
export async function poll<Result>(
  deadline: Deadline,
  look: () => Result | NotYet | Promise<Result | NotYet>,
): Promise<Result> {
  const seen = await pollWhile(deadline, look, (each) => each instanceof NotYet);
  if (seen instanceof NotYet) throw seen.error;
  return seen;
}
