// Repeats a request to a gateway that has just been started.

import { SkeinError } from '@skein/errors';
import { NotYet, poll, within, type Deadline } from './poll';

/** Longer than the start of a manager and an election take on a slow machine. */
const limitMs = 30_000;
const pollMs = 200;

export function untilAnswered<Reply>(
  ask: () => Promise<Reply>,
  deadline: Deadline = within(limitMs, pollMs),
): Promise<Reply> {
  return poll<Reply>(deadline, async () => {
    try {
      return await ask();
    } catch (thrown) {
      if (!SkeinError.from(thrown).retryable) throw thrown;
      return new NotYet(thrown);
    }
  });
}
