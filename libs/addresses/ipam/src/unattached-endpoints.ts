// Endpoints that have addresses but are not attached yet. After a timeout, the next batch records
// them as detached, so that their addresses are released.

/** Endpoints must be attached within this time after they got addresses. */
const attachWithinMs = 15_000;
const maxPerBatch = 64;

interface UnattachedEndpoint {
  readonly id: string;
  readonly dueMs: number;
}

export class UnattachedEndpoints {
  /** Earliest first. */
  #waiting: UnattachedEndpoint[] = [];
  /** Endpoints in the transaction that is being committed. */
  #taken: UnattachedEndpoint[] = [];

  /** Starts with the endpoints of a new view, which are due immediately because they got their addresses earlier. */
  reset(ids: Iterable<string>, nowMs: number): void {
    this.#waiting = [...ids].map((id) => ({ id, dueMs: nowMs }));
    this.#taken = [];
  }

  add(id: string, nowMs: number): void {
    this.#waiting.push({ id, dueMs: nowMs + attachWithinMs });
  }

  takeDue(nowMs: number, room = maxPerBatch): string[] {
    const due = this.#waiting
      .slice(0, Math.max(0, Math.min(room, maxPerBatch)))
      .filter(({ dueMs }) => dueMs <= nowMs);
    this.#taken = this.#waiting.splice(0, due.length);
    return this.#taken.map(({ id }) => id);
  }

  /** To be called if the batch that took the endpoints was not committed. */
  restore(): void {
    this.#waiting.unshift(...this.#taken.splice(0));
  }
}
