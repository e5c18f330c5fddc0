// The settings of a replica, fixed at its start.

import type { NodeId, RaftConfig, RestoredState } from '@skein/raft';
import { newestProtocol, type Store } from '@skein/store';
import type { ReplicaPorts } from './types';
import { snapshotDefaults, type SnapshotPolicy } from './snapshots';

export interface ReplicaSettings extends SnapshotPolicy {
  readonly id: NodeId;
  /** Returns a number in [0, 1). */
  readonly random: () => number;
  readonly tickMs: number;
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  /**
   * How long the replicas of an idle store rest between heartbeats. The shortest time of all
   * members counts. 0: no rest.
   */
  readonly restMs: number;
  /** 0 to 100. Members with a higher priority campaign earlier; 0 never campaigns unless asked to. */
  readonly priority: number;
  /** How long a leader may answer reads by lease after a heartbeat round. Undefined: no lease reads. */
  readonly leaseMs: number | undefined;
  /** A leader steps down if a log write takes longer than this, in milliseconds. */
  readonly diskStallMs: number;
  /** Revisions kept at least, with their events and old values. Compaction starts at twice this number. */
  readonly historyRevisions: number;
  /** Also compact history older than this, in milliseconds. 0: no limit by age. */
  readonly historyMs: number;
  /** Learners become voters once they have caught up. */
  readonly promotesLearners: boolean;
  /** The newest protocol version that this program supports. */
  readonly protocolMax: number;
  /** Version of the program, shown to people. */
  readonly version: string;
  /** Flow control limits of the Raft core, if the defaults don't fit. */
  readonly limits?: RaftLimits;
}

export type RaftLimits = Pick<
  RaftConfig,
  | 'maxMessageBytes'
  | 'maxInflightMessages'
  | 'maxInflightBytes'
  | 'maxUncommittedBytes'
  | 'maxApplyingEntries'
  | 'maxPromotionLag'
>;

export const replicaDefaults = {
  ...snapshotDefaults,
  tickMs: 25,
  electionTicks: 10,
  // With 4, a busy machine elects a new leader every few minutes, as one late heartbeat is enough.
  heartbeatTicks: 2,
  // The lost leader of an idle store is then replaced after about 1.5 s at most.
  restMs: 900,
  priority: 50,
  leaseMs: undefined,
  diskStallMs: 500,
  historyRevisions: 20_000,
  historyMs: 0,
  promotesLearners: false,
  protocolMax: newestProtocol,
  version: '0.1.0',
} as const satisfies Omit<ReplicaSettings, 'id' | 'random'>;

export function raftConfigOf(settings: ReplicaSettings): RaftConfig {
  const { id, random, electionTicks, heartbeatTicks, priority, leaseMs } = settings;
  const config = { ...settings.limits, id, random, electionTicks, heartbeatTicks, priority };
  return leaseMs === undefined ? config : { ...config, leaseMs };
}

/** What a replica starts with: the stored log, and the state machine of its snapshot (or an empty one). */
export interface ReplicaStart {
  readonly settings: ReplicaSettings;
  readonly restored: RestoredState;
  readonly store: Store;
  readonly ports: ReplicaPorts;
}

export interface ReadOptions {
  /** For `bounded` reads. Default 0. */
  readonly maxStalenessMs?: number | undefined;
}

/** Invariant: a replica never applies entries of a protocol version that it doesn't support. Throws in that case. */
export function demandProtocol(store: Store, { protocolMax }: ReplicaSettings): void {
  const { protocolVersion } = store.status;
  if (protocolVersion <= protocolMax) return;
  throw new Error(
    `the cluster uses protocol ${protocolVersion}, this replica ${protocolMax} at most`,
  );
}
