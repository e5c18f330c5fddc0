// Holds the first queries of a Docker container until its own names are known. Docker tells them only after it has started the container's
// program. Until then, a server would get the service address for its own name, and could not listen on it.

import { elapsed, type Time } from '@skein/basics';

/** Resolvers give up after 5 s. */
const limitMs = 4_000;
const lookEveryMs = 2;

export class NamesWait {
  /** Null from a join until the first query that has to wait. */
  #endMs: number | null = -Infinity;

  constructor(
    private readonly isNamed: () => boolean,
    private readonly time: Time,
  ) {}

  /** The container is joining a network. */
  expectNames(): void {
    this.#endMs = null;
  }

  /** All queries after a join share one time limit, so a container without an agent is delayed only once (P4). */
  async untilNamed(): Promise<void> {
    while (!this.isNamed()) {
      this.#endMs ??= this.time.monotonicMs() + limitMs;
      if (this.time.monotonicMs() >= this.#endMs) return;
      await elapsed(this.time, lookEveryMs);
    }
  }
}
