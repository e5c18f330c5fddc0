// Runs a task one round at a time: at once, after a pause, or at an interval. Calls during a round cause one more round, not one each.

import { every, type Time } from './time';

export interface RoundsOptions {
  readonly time: Pick<Time, 'after'>;
  /** Before a round that was woken or has work left. They grow until the next `wake`. */
  readonly pauseMs?: { readonly from: number; readonly to: number };
}

const defaultPauseMs = { from: 50, to: 3_000 };
const pauseFactor = 1.5;

export class Rounds {
  #pauseMs = 0;
  #cancelPause: (() => void) | undefined;
  #cancelInterval: (() => void) | undefined;
  #finished = Promise.resolve();
  #isRunning = false;
  #isDue = false;
  #isWoken = false;
  #isStopped = false;

  /** `round` handles its own errors, and resolves to `true` if work is left. */
  constructor(
    private readonly round: () => Promise<unknown>,
    private readonly options: RoundsOptions,
  ) {}

  get isRunning(): boolean {
    return this.#isRunning;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Starts a round now, or right after the one that is running. Resolves when none is due. */
  run(): Promise<void> {
    this.#isDue = true;
    if (!this.#isRunning) this.#finished = this.#runWhileDue();
    return this.#finished;
  }

  /** Starts a round after the shortest pause, so that it handles several changes together. */
  wake(): void {
    if (this.#isWoken) return;
    this.#isWoken = true;
    this.#pauseMs = 0;
    if (!this.#isRunning) this.#later();
  }

  /** Starts a round every `ms`, unless one is running. */
  every(ms: number): void {
    if (this.#isStopped) return;
    this.#cancelInterval = every(this.options.time, ms, () => {
      if (!this.#isRunning) void this.run();
    });
  }

  /** Starts no more rounds. Resolves when the one that is running has ended. */
  stop(): Promise<void> {
    this.#isStopped = true;
    this.#cancelPause?.();
    this.#cancelInterval?.();
    return this.#finished;
  }

  #later(): void {
    const { time, pauseMs: { from, to } = defaultPauseMs } = this.options;
    this.#cancelPause?.();
    if (this.#isStopped) return;
    this.#pauseMs = Math.min(to, Math.max(from, this.#pauseMs * pauseFactor));
    this.#cancelPause = time.after(this.#pauseMs, () => void this.run());
  }

  async #runWhileDue(): Promise<void> {
    this.#cancelPause?.();
    this.#isRunning = true;
    let hasWork = false;
    while (this.#isDue && !this.#isStopped) {
      this.#isDue = false;
      this.#isWoken = false;
      hasWork = (await this.round()) === true;
    }
    this.#isRunning = false;
    if (hasWork || this.#isWoken) this.#later();
  }
}
