// Repeats a request to a gateway that has just been started.

import { setTimeout as delay } from 'node:timers/promises';
import { SkeinError } from '@skein/errors';

const limitMs = 30_000;

export async function untilAnswered<Reply>(ask: () => Promise<Reply>): Promise<Reply> {
  const endMs = performance.now() + limitMs;
  for (;;) {
    try {
      return await ask();
    } catch (thrown) {
      if (!SkeinError.from(thrown).retryable || performance.now() > endMs) throw thrown;
      await delay(200);
    }
  }
}
