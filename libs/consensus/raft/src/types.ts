// The basic types of the Raft core: ids, log entries, stored state and configuration. What goes into and out of a step is in
// `inputs`, `messages`, `effects` and `facts`.

/** A stable name of a replica, unique in the cluster, 1 to 255 bytes of UTF-8. */
export type NodeId = string;

/** Chosen by the driver and returned unchanged. A safe non-negative integer, unique while the read is pending. */
export type ReadContext = number;

/** Chosen by the driver and returned unchanged in `ProposalOutcome`. */
export type ProposalId = number;

export type EntryKind = 'noop' | 'command' | 'configuration';

/** One entry of the log. Immutable, because the core, the log writer and the state machine share the object. */
export interface LogEntry {
  /** 1-based, without gaps. */
  readonly index: number;
  readonly term: number;
  /**
   * `noop` opens each leader's term; `configuration` holds an encoded Configuration; `command` is
   * the driver's.
   */
  readonly kind: EntryKind;
  /** Empty for `noop`. Never mutate it after proposing. */
  readonly data: Uint8Array;
}

/**
 * Must be on disk before any message that depends on it is sent. `commit` may lag behind: it is saved along with
 * other writes.
 */
export interface HardState {
  readonly term: number;
  readonly vote: NodeId | null;
  readonly commit: number;
  /**
   * The log was damaged and may lack entries that this member acknowledged. The member does not vote and counts in no
   * quorum until a leader has restored all of them.
   */
  readonly isRecovering?: boolean;
  /** With `isRecovering`: term and vote were lost too, so the member may have voted without knowing it. */
  readonly isVoteLost?: boolean;
}

/**
 * The members of the cluster. While `outgoing` is not empty the configuration is joint and needs both majorities
 * (Raft §6). Each member uses a configuration as soon as it appends the entry.
 */
export interface Configuration {
  readonly incoming: readonly NodeId[];
  readonly outgoing: readonly NodeId[];
  readonly learners: readonly NodeId[];
  /** Voters of `outgoing` that become learners when the joint configuration is left. */
  readonly learnersNext?: readonly NodeId[];
  /** The leader leaves the joint configuration automatically once it is committed. */
  readonly autoLeave?: boolean;
}

/** Describes the snapshot that replaces the start of the log. The driver keeps the snapshot's data. */
export interface SnapshotHeader {
  /** The last entry that the snapshot covers. */
  readonly index: number;
  readonly term: number;
  /** The configuration at `index`. */
  readonly configuration: Configuration;
  /** Where that configuration was appended; default: `index`. */
  readonly configurationIndex?: number;
}

/** Everything that was on disk. `entries` starts right after the snapshot (or at 1) and has no gaps. */
export interface RestoredState {
  readonly hardState: HardState;
  readonly snapshot?: SnapshotHeader;
  readonly entries: readonly LogEntry[];
  /**
   * The cluster's first configuration, if there is no snapshot. The core finds later configurations in `entries` and
   * can return to this one if they are truncated.
   */
  readonly configuration: Configuration;
  /** Where `configuration` was appended; default 0. */
  readonly configurationIndex?: number;
  /** The last index that the durable state machine has applied; default: the snapshot's index. */
  readonly applied?: number;
  /**
   * The disk was empty. If other members know this one, its disk was replaced, and the log counts as damaged. Default
   * false: an empty log is taken as this member's real log.
   */
  readonly isNew?: boolean;
}

export interface RaftConfig {
  readonly id: NodeId;
  /**
   * Returns a number in [0, 1). The only source of randomness, called in a fixed order, so a seeded function
   * reproduces a run.
   */
  readonly random: () => number;
  /**
   * Ticks without a leader before a campaign; the real timeout is drawn from [electionTicks,
   * 2·electionTicks). Default 10.
   */
  readonly electionTicks?: number;
  /** Ticks between heartbeats; less than electionTicks. Default 1. */
  readonly heartbeatTicks?: number;
  /** Bytes of entries in one append message. A larger single entry is sent alone. Default 256 KiB. */
  readonly maxMessageBytes?: number;
  /** Unacknowledged append messages to one follower. Default 64. */
  readonly maxInflightMessages?: number;
  /** Unacknowledged bytes of entries to one follower. Default 8 MiB. */
  readonly maxInflightBytes?: number;
  /**
   * A leader refuses proposals while more than this is appended but not committed. Default 32 MiB.
   */
  readonly maxUncommittedBytes?: number;
  /** The largest single proposal. Default 768 KiB, below the payload limit of the transport. */
  readonly maxEntryBytes?: number;
  /** Entries returned in `apply` and not yet reported by `applied`. Default 8192. */
  readonly maxApplyingEntries?: number;
  /** 0 to 100, default 50. Members with a higher priority campaign earlier. 0 never campaigns unless asked to. */
  readonly priority?: number;
  /**
   * How long a leader may answer reads without asking a quorum, in milliseconds of `nowMs`, counted from when it sent
   * the last round that a quorum answered. Must be shorter than electionTicks by the clock drift between members (10
   * % is customary). Set it on every member or on none. Default: no lease reads.
   */
  readonly leaseMs?: number;
  /** Entries that a learner may be missing when it is promoted. Default 1000. */
  readonly maxPromotionLag?: number;
}
