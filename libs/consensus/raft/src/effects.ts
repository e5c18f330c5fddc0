// The effects of a step: what the driver must write, send, apply and answer.

import type { RaftTrace } from './facts';
import type { RaftMessage } from './messages';
import type { HardState, LogEntry, NodeId, ProposalId, ReadContext, SnapshotHeader } from './types';

/**
 * What the driver must do after a step. Order: pass `append` to the log, send `send`, apply `apply`. The three may
 * run at the same time. The core never changes the arrays afterwards.
 */
export interface RaftEffects {
  /** At most one write per step. Writes take effect strictly in the order of their ids. */
  readonly append: LogWrite | null;
  /** May be sent at once, in any order. May be lost. */
  readonly send: readonly Envelope[];
  /**
   * Committed and locally durable entries, in order, each exactly once per run. Includes `noop` and `configuration`.
   */
  readonly apply: readonly LogEntry[];
  readonly reads: readonly ReadOutcome[];
  readonly proposals: readonly ProposalOutcome[];
  /** Start them after `append` has been passed to the log. Answer each one with an input. */
  readonly snapshots: readonly SnapshotTask[];
  /** The result of `transferLeadership`, in the same step. Null otherwise. */
  readonly transfer: TransferOutcome | null;
  /** What happened in this step, for the log and the scenario tests only. */
  readonly trace: readonly RaftTrace[];
}

/** One transaction of the log: hard state, truncation and entries together, then fsync. */
export interface LogWrite {
  /** Increases by one with each write and never repeats in one run. */
  readonly id: number;
  /** Null when unchanged. */
  readonly hardState: HardState | null;
  /** Before appending, delete every stored entry at this index and above. Null if nothing is deleted. */
  readonly truncateFrom: number | null;
  /**
   * May be empty. With `hardState` null as well the write is a barrier: it needs no fsync, but must keep its place in
   * the order.
   */
  readonly entries: readonly LogEntry[];
  /** The log's last index and term after this write; repeat them in the `appended` input. */
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** Send these only after this write, and all before it, are durable. */
  readonly then: readonly Envelope[];
}

/** Two envelopes of one step may share a message object: encode it once. */
export interface Envelope {
  readonly to: NodeId;
  readonly message: RaftMessage;
}

export type ReadOutcome =
  /** Serve the read once the state machine has applied `index`. */
  | { readonly context: ReadContext; readonly confirmed: true; readonly index: number }
  /** The read was not served. Retry, later or on another replica; that is always safe. */
  | {
      readonly context: ReadContext;
      readonly confirmed: false;
      readonly code: 'no_leader' | 'leader_changed';
      readonly leader: NodeId | null;
    };

export type ProposalOutcome =
  /**
   * Appended at (index, term). The proposal is committed when `apply` returns an entry with this index and this term.
   * If the entry at the index has another term, the proposal is lost. Until then the outcome is unknown.
   */
  | {
      readonly id: ProposalId | undefined;
      readonly accepted: true;
      readonly index: number;
      readonly term: number;
    }
  /** Not appended. */
  | {
      readonly id: ProposalId | undefined;
      readonly accepted: false;
      readonly code: RefusalCode;
      readonly leader: NodeId | null;
    };

/**
 * `transferring`: a leadership transfer runs; `overloaded`: too many uncommitted bytes;
 * `too_large`: over maxEntryBytes. Of configurations: `change_in_progress`: the last change is not
 * committed or not left; `configuration_changed`: not the expected one; `term_not_opened`: the leader
 * has not yet committed in its term; `invalid_configuration`: no voter, a name twice, a leave that
 * leaves nothing; `learner_behind`: a learner is too far from the log's end to vote; `recovering`: a
 * member whose log is being repaired can't be made a voter.
 */
export type RefusalCode =
  | 'not_leader'
  | 'transferring'
  | 'overloaded'
  | 'too_large'
  | 'change_in_progress'
  | 'configuration_changed'
  | 'term_not_opened'
  | 'invalid_configuration'
  | 'learner_behind'
  | 'recovering';

export type TransferOutcome =
  | { readonly accepted: true; readonly to: NodeId }
  | {
      readonly accepted: false;
      readonly code: 'not_leader' | 'unknown_member' | 'already_leader' | 'no_candidate';
      readonly leader: NodeId | null;
    };

export type SnapshotTask =
  /**
   * Read up to `maxBytes` for the peer `to`: from the snapshot in `resume` at its offset if it still exists,
   * otherwise from the start of the newest snapshot. Answer: `snapshotChunk` or `snapshotUnavailable`.
   */
  | {
      readonly kind: 'read';
      readonly to: NodeId;
      readonly resume: SnapshotPlace | null;
      readonly maxBytes: number;
    }
  /**
   * Check the bytes against `crc` (CRC-32) and store them with the other chunks of the snapshot. An earlier,
   * unfinished snapshot may be deleted. It is complete when `offset + data.length === size`. Answer:
   * `snapshotStored`.
   */
  | {
      readonly kind: 'store';
      readonly from: NodeId;
      readonly term: number;
      readonly header: SnapshotHeader;
      readonly offset: number;
      readonly size: number;
      readonly data: Uint8Array;
      readonly crc: number;
    }
  /**
   * The snapshot is complete: verify it, and in one durable step install it and truncate the log. Delete all entries,
   * or with `keepSuffix` only those up to the header's index. Then replace the state machine and discard entries that
   * `apply` returned earlier. Answer: `snapshotInstalled` or `snapshotRejected`. Nothing is applied meanwhile.
   */
  | { readonly kind: 'install'; readonly header: SnapshotHeader; readonly keepSuffix: boolean };

/** A snapshot and a position in it. */
export interface SnapshotPlace {
  readonly index: number;
  readonly term: number;
  readonly offset: number;
}
