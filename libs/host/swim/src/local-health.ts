// The local health multiplier (Lifeguard, LHM): how far this member assumes problems of its own.

export class LocalHealth {
  #score = 0;

  /** The score ranges from 0 (healthy) to `max` − 1. With `max` 1 it stays 0. */
  constructor(private readonly max: number) {}

  get score(): number {
    return this.#score;
  }

  /** Factor for the probe interval. */
  get multiplier(): number {
    return this.#score + 1;
  }

  /** Returns true if the score changed. */
  apply(delta: number): boolean {
    const before = this.#score;
    this.#score = Math.min(this.max - 1, Math.max(0, before + delta));
    return this.#score !== before;
  }
}
