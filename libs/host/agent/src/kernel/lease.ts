// The host's lease as its agent knows it: until when the registry certainly treats this host as alive. Counted from
// when the heartbeat was sent, so a slow, late or repeated answer never extends it.

/** The same moment on both clocks of this machine. */
export interface Moment {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

export class HostLease {
  #end: Moment | null = null;

  /** When it expires. The kernel is told the wall clock's time. Null if none was granted yet. */
  get end(): Moment | null {
    return this.#end;
  }

  /** Returns true if the lease now expires later than before. */
  granted(sentAt: Moment, leaseMs: number): boolean {
    const end = {
      monotonicMs: sentAt.monotonicMs + leaseMs,
      wallMs: sentAt.wallMs + leaseMs,
    };
    if (this.#end !== null && end.monotonicMs <= this.#end.monotonicMs) return false;
    this.#end = end;
    return true;
  }

  /** Remaining time in milliseconds. 0 if it has expired. */
  leftMs(nowMonotonicMs: number): number {
    return this.#end === null ? 0 : Math.max(0, this.#end.monotonicMs - nowMonotonicMs);
  }
}
