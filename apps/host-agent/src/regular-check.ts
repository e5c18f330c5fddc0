// A check that a part makes every few seconds, from its start until its stop.

import { Rounds } from '@skein/basics';
import { systemTime } from '@skein/machine';
import type { Logger } from '@skein/messaging';

const checkEveryMs = 5_000;

export class RegularCheck {
  readonly #rounds: Rounds;

  /** `task` words the check for the log and for the list of problems, if it keeps failing. */
  constructor(task: string, check: () => Promise<unknown>, logger: Logger) {
    const failed = (thrown: unknown): void => logger.failed(task, { fault: String(thrown) });
    this.#rounds = new Rounds(() => check().then(() => false, failed), { time: systemTime });
  }

  start(): void {
    this.#rounds.every(checkEveryMs);
  }

  stop(): void {
    void this.#rounds.stop();
  }
}
