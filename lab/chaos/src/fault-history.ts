// Records which process or host had a fault, and when. This decides which lost pings count, which reported state is reliable, and when
// attaches could have succeeded. Times are of the run's clock.

import { nowMs } from './clock';

export interface Interval {
  readonly from: number;
  to: number;
}

/** The end of an interval that is still open. */
const open = Number.POSITIVE_INFINITY;

export const overlaps = (intervals: readonly Interval[], from: number, to: number): boolean =>
  intervals.some((interval) => interval.from <= to && interval.to >= from);

/** Time for the data plane to recover after a disturbance. */
const recoveryMs = 2_000;
/** How long after a fault a host lease may still expire. */
const leaseTailMs = 15_000;
/** How long after a fault a host must be reported up to count as reliable. */
const settleMs = 4_000;

export class FaultHistory {
  /** Intervals in which a host's data plane was disturbed. */
  readonly #disturbed = new Map<string, Interval[]>();
  /** Intervals in which a host's agent was unreliable: it had a fault, or was not yet known to be back. */
  readonly #unsteady = new Map<string, Interval[]>();
  readonly #upSince = new Map<string, number>();
  /** Intervals in which the renewal of a host lease may have failed. */
  readonly #doubt: Interval[] = [];
  /** Intervals in which a process could not work. */
  readonly #away = new Map<string, Interval[]>();

  /** `members`: the processes of the three managers, or of etcd's members. */
  constructor(private readonly members: readonly string[]) {}

  /** A fault of a process begins. Call the returned function when it ends. */
  processFault(process: string): () => void {
    const interval = begin(this.#away, process);
    const isAgent = process.startsWith('agent-');
    const unsteady = isAgent ? begin(this.#unsteady, process.slice('agent-'.length)) : null;
    const doubt = this.#doubts();
    return () => {
      interval.to = nowMs();
      doubt();
      // `seen` ends the unreliable interval when the host has been up for a while.
      if (unsteady !== null) this.#upSince.delete(process.slice('agent-'.length));
    };
  }

  /** A host's data plane is disturbed. Call the returned function when this ends. */
  disturb(host: string): () => void {
    const interval = begin(this.#disturbed, host);
    return () => void (interval.to = nowMs() + recoveryMs);
  }

  #doubts(): () => void {
    const interval: Interval = { from: nowMs(), to: open };
    this.#doubt.push(interval);
    return () => void (interval.to = nowMs() + leaseTailMs);
  }

  /** Takes the host state that the registry reported. True if the host went down without an injected fault. */
  seen(host: string, isUp: boolean, askedAt: number): boolean {
    const hasFault = (this.#away.get(`agent-${host}`) ?? []).some(({ to }) => to > askedAt);
    if (!isUp || hasFault) {
      this.#upSince.delete(host);
      if (isUp || this.#isUnsteadyNow(host)) return false;
      begin(this.#unsteady, host);
      return true;
    }
    const since = this.#upSince.get(host) ?? askedAt;
    this.#upSince.set(host, since);
    if (askedAt - since < settleMs) return false;
    for (const interval of this.#unsteady.get(host) ?? [])
      if (interval.to === open) interval.to = askedAt;
    return false;
  }

  isSteady(host: string, from: number, to: number): boolean {
    return !overlaps(this.#unsteady.get(host) ?? [], from, to);
  }

  isDisturbed(host: string, from: number, to: number): boolean {
    return overlaps(this.#disturbed.get(host) ?? [], from, to);
  }

  leaseInDoubt(from: number, to: number): boolean {
    return overlaps(this.#doubt, from, to);
  }

  /** For how long of this time two managers, NATS, the gateway and one replica of each service could work. */
  couldWorkMs(from: number, to: number): number {
    const step = 50;
    let worked = 0;
    for (let at = from; at < to; at += step) if (this.#couldWorkAt(at)) worked += step;
    return Math.min(worked, to - from);
  }

  /** For how long of this time a quorum of managers could work. */
  withQuorumMs(from: number, to: number): number {
    const step = 50;
    let worked = 0;
    for (let at = from; at < to; at += step) if (this.#quorumAt(at)) worked += step;
    return Math.min(worked, to - from);
  }

  #couldWorkAt(at: number): boolean {
    const fine = (process: string) => !overlaps(this.#away.get(process) ?? [], at, at);
    return (
      this.#quorumAt(at) &&
      ['nats', 'gateway'].every(fine) &&
      ['ipam', 'registry'].every((app) => fine(app) || fine(`${app}-2`))
    );
  }

  #quorumAt(at: number): boolean {
    const away = this.members.filter((member) => overlaps(this.#away.get(member) ?? [], at, at));
    return away.length <= 1;
  }

  #isUnsteadyNow(host: string): boolean {
    return (this.#unsteady.get(host) ?? []).some(({ to }) => to === open);
  }
}

function begin(intervals: Map<string, Interval[]>, key: string): Interval {
  const interval: Interval = { from: nowMs(), to: open };
  intervals.set(key, [...(intervals.get(key) ?? []), interval]);
  return interval;
}
