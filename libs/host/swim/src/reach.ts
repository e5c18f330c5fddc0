// What probes show about the path to each member: round-trip times, smoothed as in TCP (RFC 6298), and whether UDP is
// blocked.

export interface Reach {
  /** Smoothed round-trip time of direct pings, and its variation. Null before the first. */
  readonly rttMs: number | null;
  readonly rttVarianceMs: number | null;
  /**
   * The member responds on streams, but not to datagrams of this member or of helpers: UDP is blocked on the path.
   */
  readonly isUdpBlocked: boolean;
}

const unknown: Reach = { rttMs: null, rttVarianceMs: null, isUdpBlocked: false };
/** The gains of RFC 6298. */
const gain = 1 / 8;
const varianceGain = 1 / 4;

export class ReachTable {
  readonly #byName = new Map<string, Reach>();

  of(name: string): Reach {
    return this.#byName.get(name) ?? unknown;
  }

  measured(name: string, sampleMs: number): void {
    const { rttMs, rttVarianceMs, isUdpBlocked } = this.of(name);
    if (rttMs === null || rttVarianceMs === null) {
      const first = { rttMs: sampleMs, rttVarianceMs: sampleMs / 2, isUdpBlocked };
      this.#byName.set(name, first);
      return;
    }
    const deviation = Math.abs(rttMs - sampleMs);
    this.#byName.set(name, {
      rttMs: rttMs + gain * (sampleMs - rttMs),
      rttVarianceMs: rttVarianceMs + varianceGain * (deviation - rttVarianceMs),
      isUdpBlocked,
    });
  }

  /** Returns true if the value changed. */
  setUdpBlocked(name: string, isUdpBlocked: boolean): boolean {
    const known = this.of(name);
    if (known.isUdpBlocked === isUdpBlocked) return false;
    this.#byName.set(name, { ...known, isUdpBlocked });
    return true;
  }

  forget(name: string): void {
    this.#byName.delete(name);
  }
}
