// Repeats a request at an interval: one request at a time, and none while the page is hidden.

import { SkeinError } from '@skein/contracts';

export interface Failure {
  /** When the failed request was sent. */
  readonly since: number;
  readonly error: SkeinError;
}

export class Repeat {
  #timer: number | undefined;
  #isAsking = false;
  /** `now` was called during a request. */
  #isDue = false;
  #closed = false;

  /** `report` gets the outcome of each request: undefined for a success, and at the close. */
  constructor(
    private readonly ask: () => Promise<unknown>,
    private readonly everyMs: () => number,
    private readonly report: (failure: Failure | undefined) => void,
  ) {}

  /** Sends the request now, and then at the interval. */
  now(): void {
    if (this.#closed) return;
    this.#isDue = this.#isAsking;
    if (this.#isAsking) return;
    window.clearTimeout(this.#timer);
    void (document.hidden ? Promise.resolve() : this.#askOnce()).then(() => {
      window.clearTimeout(this.#timer);
      this.#timer = window.setTimeout(() => this.now(), this.#isDue ? 0 : this.everyMs());
    });
  }

  close(): void {
    this.#closed = true;
    window.clearTimeout(this.#timer);
    this.report(undefined);
  }

  async #askOnce(): Promise<void> {
    const since = Date.now();
    this.#isAsking = true;
    const failure = await this.ask().then(
      () => undefined,
      (thrown: unknown) => ({ since, error: SkeinError.from(thrown) }),
    );
    this.#isAsking = false;
    if (!this.#closed) this.report(failure);
  }
}
