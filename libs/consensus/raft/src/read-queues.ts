// Reads that wait until leadership is confirmed (Raft §6.4). On a leader, numbered heartbeat rounds confirm them. On
// a follower they are forwarded to the leader in batches.
import type { Outbox } from './outbox';
import type { NodeId, ReadContext } from './types';

/** A read of this member, or a batch forwarded by the follower `from`. */
export interface PendingRead {
  readonly from: NodeId | null;
  /** The read's context, or the follower's batch number. */
  readonly token: number;
}

interface Round {
  readonly number: number;
  readonly index: number;
  readonly reads: readonly PendingRead[];
}

export class LeaderReads {
  /** Number of the newest heartbeat round. Starts again with each leadership; the term distinguishes them. */
  round = 0;
  private queued: PendingRead[] = [];
  private rounds: Round[] = [];

  queue(read: PendingRead): void {
    // A follower repeats the request until it is answered. One answer is enough.
    if (read.from !== null && this.isKnown(read)) return;
    this.queued.push(read);
  }

  private isKnown(read: PendingRead): boolean {
    const isSame = (other: PendingRead): boolean =>
      other.from === read.from && other.token === read.token;
    return this.queued.some(isSame);
  }

  get hasQueued(): boolean {
    return this.queued.length > 0;
  }

  get hasRound(): boolean {
    return this.rounds.length > 0;
  }

  /** Assigns all queued reads to a new round that will confirm `index`. */
  startRound(index: number): void {
    this.round += 1;
    this.rounds.push({ number: this.round, index, reads: this.queued });
    this.queued = [];
  }

  /** A round without reads, which confirms only the leadership: for leases and recoveries. */
  startEmptyRound(): void {
    this.round += 1;
  }

  /** Returns the rounds confirmed by `acked`. A round confirms only reads queued before it started. */
  takeConfirmed(acked: number): readonly Round[] {
    let count = 0;
    while (count < this.rounds.length && (this.rounds[count] as Round).number <= acked) count += 1;
    return count === 0 ? [] : this.rounds.splice(0, count);
  }

  /** Rejects local reads. Forwarded ones are not answered, because their follower notices the new leader itself. */
  rejectAll(out: Outbox, leader: NodeId | null): void {
    const reads = [...this.rounds.flatMap((round) => round.reads), ...this.queued];
    for (const { from, token } of reads) {
      if (from === null) {
        out.read({ context: token, confirmed: false, code: 'leader_changed', leader });
      }
    }
  }
}

/** Batch numbers include a random number of this run, so that responses to an earlier run are ignored. */
const BATCHES_PER_RUN = 2 ** 22;
const RUNS = 2 ** 30;

export class FollowerReads {
  private nextBatch: number;
  private queued: ReadContext[] = [];
  private sent: ReadContext[] = [];
  /** The batch waiting for the leader's response, or null. */
  batch: number | null = null;

  /** `draw`: a random number in [0, 1). */
  constructor(draw: number) {
    this.nextBatch = Math.floor(draw * RUNS) * BATCHES_PER_RUN;
  }

  queue(context: ReadContext): void {
    this.queued.push(context);
  }

  /** Starts a batch with the queued reads. Returns false if a batch is pending or nothing is queued. */
  startBatch(): boolean {
    if (this.batch !== null || this.queued.length === 0) return false;
    this.batch = this.nextBatch;
    this.nextBatch += 1;
    this.sent = this.queued;
    this.queued = [];
    return true;
  }

  /** The contexts of `batch`, or null if it is not pending. */
  take(batch: number): readonly ReadContext[] | null {
    if (batch !== this.batch) return null;
    const contexts = this.sent;
    this.batch = null;
    this.sent = [];
    return contexts;
  }

  rejectAll(out: Outbox, leader: NodeId | null): void {
    if (this.batch === null && this.queued.length === 0) return;
    for (const context of [...this.sent, ...this.queued]) {
      out.read({ context, confirmed: false, code: 'leader_changed', leader });
    }
    this.batch = null;
    this.sent = [];
    this.queued = [];
  }
}
