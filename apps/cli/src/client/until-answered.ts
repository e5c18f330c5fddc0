// Repeats a request to a gateway that has just been started.

import { SkeinError } from '@skein/errors';
import { NotYet, poll, within } from './poll';

/** Longer than the start of a manager and an election take on a slow machine. */
const limitMs = 30_000;
const pollMs = 200;

export function untilAnswered<Reply>(ask: () => Promise<Reply>): Promise<Reply> {
  return poll<Reply>(within(limitMs, pollMs), async () => {
    try {
      return await ask();
    } catch (thrown) {
      if (!SkeinError.from(thrown).retryable) throw thrown;
      return new NotYet(thrown);
    }
  });
}
