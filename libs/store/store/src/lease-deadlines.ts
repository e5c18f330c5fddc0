// The leader's deadlines for leases, by its monotonic clock. They are not replicated: a new leader starts every lease
// with its full time, or with the remaining time that an earlier leader saved in a checkpoint. So a lease may live
// longer than requested, never shorter. A renewal is answered only after an outdated checkpoint has been replaced in
// the log.

import { type LeaseCheckpoint, type LeaseRecord } from './types';

type Granted = Pick<LeaseRecord, 'lease' | 'ttlMs' | 'grant' | 'remainingMs'>;

interface Deadline {
  readonly grant: number;
  readonly ttlMs: number;
  at: number;
  /** The remaining time according to the log or a pending checkpoint. Absent: the full time. */
  noted: number | undefined;
  /** A checkpoint is pending in the log. Entries applied before it don't replace it. */
  isNoting: boolean;
  /** The end of the lease has been proposed, so it can't be renewed any more. */
  ending: boolean;
}

export class LeaseDeadlines {
  private readonly deadlines = new Map<string, Deadline>();

  /** The earliest deadline. Infinity without leases. */
  get nextMs(): number {
    let next = Infinity;
    for (const { at } of this.deadlines.values()) next = Math.min(next, at);
    return next;
  }

  /** Restarts all deadlines when this replica becomes leader. */
  restart(leases: readonly Granted[], nowMs: number): void {
    this.deadlines.clear();
    for (const lease of leases) this.granted(lease, nowMs);
  }

  /** A known grant changes nothing, since the log may already have a checkpoint of the lease, or its end. */
  granted({ lease, ttlMs, grant, remainingMs: noted }: Granted, nowMs: number): void {
    if (this.deadlines.get(lease)?.grant === grant) return;
    this.deadlines.set(lease, {
      grant,
      ttlMs,
      at: nowMs + (noted ?? ttlMs),
      noted,
      isNoting: false,
      ending: false,
    });
  }

  /** Called when a `checkpointLease` is applied. */
  checkpointed(checkpoints: readonly LeaseCheckpoint[]): void {
    for (const { lease, remainingMs } of checkpoints) {
      const deadline = this.deadlines.get(lease);
      if (deadline === undefined) continue;
      if (remainingMs < deadline.ttlMs) {
        deadline.noted = remainingMs;
        deadline.isNoting = false;
      } else if (!deadline.isNoting) {
        deadline.noted = undefined;
      }
    }
  }

  /** The log did not accept the checkpoints returned by `dueCheckpoints`. */
  notingFailed(checkpoints: readonly LeaseCheckpoint[]): void {
    for (const { lease } of checkpoints) {
      const deadline = this.deadlines.get(lease);
      if (deadline !== undefined) deadline.isNoting = false;
    }
  }

  /**
   * Leases whose remaining time should be saved, so that the next leader doesn't restart them at their full time:
   * those that have run for `everyMs` since their last checkpoint or renewal. Returns at most `limit` and counts them
   * as saved.
   */
  dueCheckpoints(nowMs: number, everyMs: number, limit: number): LeaseCheckpoint[] {
    const due: LeaseCheckpoint[] = [];
    for (const [lease, deadline] of this.deadlines) {
      if (due.length >= limit) break;
      const { ttlMs, at, noted, ending } = deadline;
      const remainingMs = Math.max(0, Math.round(at - nowMs));
      if (ending || (noted ?? ttlMs) - remainingMs < everyMs) continue;
      due.push({ lease, remainingMs });
      deadline.noted = remainingMs;
      deadline.isNoting = true;
    }
    return due;
  }

  /**
   * Whether a renewal must first save the full time: until that is committed, a new leader would expire the lease by
   * the old checkpoint.
   */
  isNoted(lease: string): boolean {
    return this.deadlines.get(lease)?.noted !== undefined;
  }

  ended(lease: string): void {
    this.deadlines.delete(lease);
  }

  /**
   * Renews from `nowMs`, which must be before leadership was confirmed. Returns `undefined` if the lease doesn't
   * exist.
   */
  renew(lease: string, nowMs: number): number | undefined {
    const deadline = this.deadlines.get(lease);
    if (deadline === undefined || deadline.ending) return undefined;
    deadline.at = Math.max(deadline.at, nowMs + deadline.ttlMs);
    return deadline.ttlMs;
  }

  /** Returns leases that have expired and marks them as ending. */
  takeExpired(nowMs: number): string[] {
    const expired: string[] = [];
    for (const [lease, deadline] of this.deadlines) {
      if (deadline.ending || deadline.at > nowMs) continue;
      deadline.ending = true;
      expired.push(lease);
    }
    return expired;
  }

  /** The proposal to end the lease failed; it may be repeated. */
  endingFailed(lease: string): void {
    const deadline = this.deadlines.get(lease);
    if (deadline !== undefined) deadline.ending = false;
  }

  remainingMs(lease: string, nowMs: number): number {
    return Math.max(0, (this.deadlines.get(lease)?.at ?? nowMs) - nowMs);
  }
}
