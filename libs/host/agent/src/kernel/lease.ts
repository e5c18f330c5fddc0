// The time of a lease. Its end is needed on the monotonic clock, and the kernel is told the wall
// clock's time.

/** The same moment on both clocks of this machine. */
export interface Moment {
  readonly monotonicMs: number;
  readonly wallMs: number;
}
