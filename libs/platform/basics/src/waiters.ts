// Waits for conditions that are checked when something has changed, instead of at an interval.

import { atMost, type Time } from './time';

export class Waiters {
  readonly #checks = new Set<() => void>();

  constructor(private readonly time: Pick<Time, 'after'>) {}

  /** Resolves when the condition holds, or after `ms`. Returns whether it holds. */
  async until(condition: () => boolean, ms: number): Promise<boolean> {
    if (condition()) return true;
    let check = (): void => undefined;
    const holds = new Promise<void>((resolve) => (check = () => void (condition() && resolve())));
    this.#checks.add(check);
    await atMost(this.time, ms, holds);
    this.#checks.delete(check);
    return condition();
  }

  /** To be called when a condition may have changed. */
  check(): void {
    for (const check of this.#checks) check();
  }
}
