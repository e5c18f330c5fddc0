// Ticks at a regular interval on the monotonic clock. Each deadline is computed from the previous one, not from the current time, so
// that delays do not add up and do not synchronize the timers of the replicas. After a stall, only a few of the missed ticks are
// repeated, one per iteration of the event loop, because the messages that arrived meanwhile must
// be read first.

/** Maximum number of missed ticks that are repeated after a stall. */
export const maxCatchUpTicks = 4;

export interface TickerClock {
  nowMs(): number;
  /**
   * Calls `call` after `ms`, in its own iteration of the event loop. Returns a function that
   * cancels this.
   */
  after(ms: number, call: () => void): () => void;
}

export const monotonicClock: TickerClock = {
  nowMs: () => performance.now(),
  after: (ms, call) => {
    const timer = setTimeout(call, ms);
    return () => clearTimeout(timer);
  },
};

export class Ticker {
  private cancel: (() => void) | undefined;
  private dueAt = 0;

  constructor(
    /** A new value counts from the tick after the next one. */
    public intervalMs: number,
    private readonly onTick: (nowMs: number, lateMs: number) => void,
    private readonly clock: TickerClock = monotonicClock,
  ) {}

  start(): void {
    this.dueAt = this.clock.nowMs();
    this.schedule();
  }

  stop(): void {
    this.cancel?.();
    this.cancel = undefined;
  }

  /**
   * The next tick comes at `untilMs`, or after one interval if that is later. Does not start a
   * ticker.
   */
  pause(untilMs: number): void {
    if (this.cancel === undefined) return;
    this.cancel();
    this.dueAt = Math.max(this.clock.nowMs(), untilMs - this.intervalMs);
    this.schedule();
  }

  private schedule(): void {
    const now = this.clock.nowMs();
    this.dueAt += this.intervalMs;
    const missed = Math.floor((now - this.dueAt) / this.intervalMs);
    // Skips whole intervals, so that the ticks keep their phase.
    if (missed > maxCatchUpTicks) this.dueAt += (missed - maxCatchUpTicks) * this.intervalMs;
    this.cancel = this.clock.after(Math.max(0, this.dueAt - now), () => {
      const lateMs = this.clock.nowMs() - this.dueAt;
      this.schedule();
      this.onTick(this.clock.nowMs(), lateMs);
    });
  }
}
