// Status and trace of the core, for people and metrics. The driver must not base decisions on them.

import type { RaftMessage } from './messages';
import type { Configuration, NodeId } from './types';

export type RaftRole = 'follower' | 'preCandidate' | 'candidate' | 'leader';

/** `snapshot`: the log no longer has the entries that the peer needs, so it gets a snapshot. */
export type ReplicationState = 'probe' | 'replicate' | 'snapshot';

export interface PeerStatus {
  readonly id: NodeId;
  readonly matchIndex: number;
  readonly nextIndex: number;
  readonly state: ReplicationState;
  /** The peer responded within an election timeout. */
  readonly isActive: boolean;
  readonly inflight: number;
  /** In state `snapshot`: the index of the snapshot being sent, once it is known. */
  readonly pendingSnapshotIndex?: number;
  /** The peer's log was damaged; it counts in no quorum. */
  readonly isRecovering?: boolean;
}

export interface RaftStatus {
  readonly id: NodeId;
  readonly role: RaftRole;
  readonly term: number;
  readonly vote: NodeId | null;
  readonly leader: NodeId | null;
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** The last entry that is durable on this member. */
  readonly durableIndex: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly configuration: Configuration;
  /** Index of the current configuration's entry. It may not be committed yet. */
  readonly configurationIndex: number;
  readonly isRecovering: boolean;
  /** A snapshot is replacing the log and the state machine. */
  readonly isInstalling: boolean;
  readonly priority: number;
  /** On a leader: whether it could have answered a lease read at the last tick. */
  readonly hasLease: boolean;
  readonly transferringTo: NodeId | null;
  readonly isDiskStalled: boolean;
  /** On a leader: its peers, sorted by id. Otherwise empty. */
  readonly peers: readonly PeerStatus[];
}

export type StepDownReason =
  | 'higher_term'
  | 'quorum_lost'
  | 'disk_stalled'
  | 'leader_found'
  | 'removed';

export type DropReason =
  | 'old_term'
  | 'second_leader'
  | 'unknown_peer'
  | 'leader_lives'
  | 'beyond_log'
  | 'unsupported'
  | 'installing'
  /** The peer sent it before its log was damaged. */
  | 'recovering'
  /** The snapshot contradicts committed entries. */
  | 'snapshot_conflict';

export type RaftTrace =
  | {
      readonly kind: 'roleChanged';
      readonly role: RaftRole;
      readonly term: number;
      readonly leader: NodeId | null;
      readonly reason?: StepDownReason;
    }
  | { readonly kind: 'campaignStarted'; readonly term: number; readonly isPreVote: boolean }
  | {
      readonly kind: 'voteAnswered';
      readonly candidate: NodeId;
      readonly term: number;
      readonly isPreVote: boolean;
      readonly granted: boolean;
      readonly reason?: 'voted_already' | 'log_behind' | 'old_term' | 'recovering';
    }
  | { readonly kind: 'logTruncated'; readonly from: number }
  | { readonly kind: 'commitAdvanced'; readonly index: number }
  | {
      readonly kind: 'peerStateChanged';
      readonly peer: NodeId;
      readonly state: ReplicationState;
      readonly matchIndex: number;
      readonly nextIndex: number;
    }
  | {
      readonly kind: 'appendRejected';
      readonly leader: NodeId;
      readonly prevIndex: number;
      readonly hintIndex: number;
    }
  | { readonly kind: 'transferStarted'; readonly to: NodeId }
  | { readonly kind: 'transferAborted'; readonly to: NodeId }
  | { readonly kind: 'diskStalled' }
  /** `index` is that of the configuration's entry. Truncating the log restores an earlier configuration. */
  | {
      readonly kind: 'configurationChanged';
      readonly index: number;
      readonly configuration: Configuration;
    }
  | { readonly kind: 'logCompacted'; readonly index: number }
  | {
      readonly kind: 'snapshotInstalling' | 'snapshotInstalled' | 'snapshotRejected';
      readonly index: number;
      readonly term: number;
    }
  /** The leader has learned that a peer's log was damaged, or that it is complete again. */
  | { readonly kind: 'peerRecovering' | 'peerRecovered'; readonly peer: NodeId }
  /** This member started with an empty disk, but other members know it: its log and votes were lost. */
  | { readonly kind: 'pastLost' }
  /** This member's log is complete again. */
  | { readonly kind: 'recoveryEnded' }
  /** The completed write was superseded, reported before, or is unknown. */
  | { readonly kind: 'completionDropped'; readonly id: number }
  | {
      readonly kind: 'messageDropped';
      readonly from: NodeId;
      readonly message: RaftMessage['kind'];
      readonly reason: DropReason;
    };
