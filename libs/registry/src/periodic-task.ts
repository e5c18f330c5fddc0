// A part of the active registry that does its work at an interval, one round at a time.

import { Rounds, type Time } from '@skein/basics';

export class PeriodicTask {
  readonly #rounds: Rounds;

  /** `round` handles its own errors. */
  constructor(
    time: Pick<Time, 'after'>,
    private readonly intervalMs: number,
    round: () => Promise<unknown>,
  ) {
    this.#rounds = new Rounds(round, { time });
  }

  start(): void {
    this.#rounds.every(this.intervalMs);
  }

  stop(): void {
    void this.#rounds.stop();
  }
}
