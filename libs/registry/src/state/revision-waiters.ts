// Callers that wait until something has reached a revision, each for a limited time.

import type { Time } from '@skein/basics';

export class RevisionWaiters<Result> {
  readonly #waiting = new Set<{ revision: number; done: (result: Result) => void }>();

  constructor(private readonly time: Pick<Time, 'after'>) {}

  get isEmpty(): boolean {
    return this.#waiting.size === 0;
  }

  wait(revision: number, timeoutMs: number, onTimeout: () => Result): Promise<Result> {
    return new Promise((resolve) => {
      const cancel = this.time.after(Math.max(0, timeoutMs), () => done(onTimeout()));
      const done = (result: Result): void => {
        cancel();
        this.#waiting.delete(waiting);
        resolve(result);
      };
      const waiting = { revision, done };
      this.#waiting.add(waiting);
    });
  }

  /** Answers those that wait for `revision` or an earlier one. */
  resolve(revision: number, result: Result): void {
    for (const waiting of this.#waiting) if (waiting.revision <= revision) waiting.done(result);
  }
}
