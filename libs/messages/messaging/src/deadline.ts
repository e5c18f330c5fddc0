// The time by which a reply is needed, on the local monotonic clock. Messages contain the remaining time instead, so that clocks of
// different hosts need not agree.

export class Deadline {
  private constructor(
    private readonly at: number,
    private readonly nowMs: () => number,
  ) {}

  /** `nowMs` is a monotonic clock. Default: the system's. */
  static after(ms: number, nowMs = () => performance.now()): Deadline {
    return new Deadline(nowMs() + ms, nowMs);
  }

  /** Returns the earlier of two deadlines. */
  static earlier(one: Deadline, other: Deadline): Deadline {
    return one.at <= other.at ? one : other;
  }

  /** Remaining milliseconds. Negative after the deadline. */
  remainingMs(): number {
    return this.at - this.nowMs();
  }

  get expired(): boolean {
    return this.remainingMs() <= 0;
  }
}
