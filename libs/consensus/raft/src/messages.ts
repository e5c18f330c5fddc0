// The messages between replicas. They may be lost, repeated, reordered and delayed. The wire format is in codec. The
// recipient is in the envelope, so one message object can be sent to several peers.
import type { LogEntry, NodeId, SnapshotHeader } from './types';

interface MessageHead {
  readonly from: NodeId;
  /** The sender's term. In a pre-vote, the term that it would campaign in. */
  readonly term: number;
}

/** Part of the responses of a member whose log was damaged. */
interface RecoveryMark {
  /** A random number that identifies this recovery. Absent if the log is complete. */
  readonly recovery?: number;
  /** With `recovery`: the sender may have voted without knowing it. */
  readonly isVoteLost?: boolean;
}

export interface VoteRequest extends MessageHead {
  readonly kind: 'preVote' | 'vote';
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** The leader asked for this campaign, so members vote although they still hear a leader (thesis §3.10). */
  readonly transfer: boolean;
}

export interface VoteResponse extends MessageHead {
  readonly kind: 'preVoteResponse' | 'voteResponse';
  readonly granted: boolean;
}

export interface AppendRequest extends MessageHead {
  readonly kind: 'append';
  readonly prevIndex: number;
  readonly prevTerm: number;
  readonly commit: number;
  readonly entries: readonly LogEntry[];
}

export interface AppendResponse extends MessageHead, RecoveryMark {
  readonly kind: 'appendResponse';
  readonly accepted: boolean;
  /**
   * Accepted: the last index up to which the follower's durable log matches the leader's. Rejected: the request's
   * prevIndex.
   */
  readonly index: number;
  /** Only when rejected, otherwise 0: the last index that may match, and its term. */
  readonly hintIndex: number;
  readonly hintTerm: number;
}

export interface Heartbeat extends MessageHead {
  readonly kind: 'heartbeat';
  /** Never beyond the index up to which this follower is known to match. */
  readonly commit: number;
  /** The leader's round number. A response repeats it and thereby confirms all reads of this and earlier rounds. */
  readonly round: number;
  /** Ends the recovery with this number: the member has all entries that it may have acknowledged. */
  readonly endsRecovery?: number;
  /**
   * The next heartbeat may come this much later. Drivers set it and act on it, and the core ignores
   * it.
   */
  readonly restMs?: number;
}

export interface HeartbeatResponse extends MessageHead, RecoveryMark {
  readonly kind: 'heartbeatResponse';
  readonly round: number;
}

/** A follower asks the leader for a read index. `batch` is unique across restarts of the follower. */
export interface ReadIndexRequest extends MessageHead {
  readonly kind: 'readIndex';
  readonly batch: number;
}

export interface ReadIndexResponse extends MessageHead {
  readonly kind: 'readIndexResponse';
  readonly batch: number;
  /** Undefined meaning unless `confirmed`. */
  readonly index: number;
  readonly confirmed: boolean;
}

/** The leader tells the chosen successor to campaign now. */
export interface TimeoutNow extends MessageHead {
  readonly kind: 'timeoutNow';
}

/** One chunk of a snapshot (Raft §7). */
export interface InstallSnapshot extends MessageHead {
  readonly kind: 'installSnapshot';
  readonly snapshot: SnapshotHeader;
  /** Position of `data` in the snapshot, and the snapshot's size in bytes. */
  readonly offset: number;
  readonly size: number;
  readonly data: Uint8Array;
  /** CRC-32 of `data`, checked when the receiver stores it. */
  readonly crc: number;
}

export interface InstallSnapshotResponse extends MessageHead, RecoveryMark {
  readonly kind: 'installSnapshotResponse';
  /** Index of the snapshot. */
  readonly index: number;
  /** The next offset needed. */
  readonly offset: number;
  /** False if the data was damaged and the transfer starts over. */
  readonly accepted: boolean;
}

export type RaftMessage =
  | VoteRequest
  | VoteResponse
  | AppendRequest
  | AppendResponse
  | Heartbeat
  | HeartbeatResponse
  | ReadIndexRequest
  | ReadIndexResponse
  | TimeoutNow
  | InstallSnapshot
  | InstallSnapshotResponse;
