// Repeats a task while it has work left, one round at a time. The pauses grow until it is woken again.

import type { Time } from '@skein/basics';
import type { Logger } from '@skein/messaging';

const pauseMs = { from: 50, to: 3_000, factor: 1.5 } as const;

export class Rounds {
  #pauseMs: number = pauseMs.from;
  #cancel: (() => void) | undefined;
  #isRunning = false;
  #isWoken = false;
  #isStopped = false;

  /** `round` returns whether work is left. */
  constructor(
    private readonly task: string,
    private readonly round: () => Promise<boolean>,
    private readonly options: { readonly time: Pick<Time, 'after'>; readonly logger: Logger },
  ) {}

  wake(): void {
    if (this.#isWoken) return;
    this.#isWoken = true;
    this.#pauseMs = pauseMs.from;
    if (!this.#isRunning) this.#later();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  #later(): void {
    this.#cancel?.();
    if (!this.#isStopped)
      this.#cancel = this.options.time.after(this.#pauseMs, () => void this.#run());
  }

  async #run(): Promise<void> {
    [this.#isRunning, this.#isWoken] = [true, false];
    this.#pauseMs = Math.min(pauseMs.to, this.#pauseMs * pauseMs.factor);
    const hasWork = await this.round().catch((thrown: unknown) => {
      this.options.logger.warn({ error: String(thrown) }, `failed to ${this.task}: trying again`);
      return true;
    });
    this.#isRunning = false;
    if (hasWork || this.#isWoken) this.#later();
  }
}
