// The interfaces of a replica: its ports to log, peers and clock, its events and its errors.

import type { ReplyOf, transferLeadershipContract } from '@skein/contracts';
import type {
  Configuration,
  Envelope,
  LogWrite,
  NodeId,
  RaftStatus,
  RaftTrace,
  SnapshotHeader,
  SnapshotTask,
} from '@skein/raft';
import type { Outcome, SnapshotSource, Store } from '@skein/store';
import type { Origin } from './origin';

/** Called once, possibly before the call returns. Must not throw. */
export type Answer<Reply> = (answered: Outcome<Reply>) => void;

export interface ReplicaClock {
  /** Monotonic milliseconds; only differences are meaningful. */
  nowMs(): number;
  /** Milliseconds since the epoch, shown to people and never used for decisions. */
  wallMs(): number;
}

/** The log on disk. No method responds before it returns. Each one names the method that receives its response. */
export interface LogPort {
  /** Appends writes in order. Response when they are durable: `ReplicaCore.durable`. */
  write(write: LogWrite): void;
  /** Entries up to `index` may be deleted from disk: a durable snapshot covers them. */
  compact(index: number): void;
  /**
   * Saves a snapshot of this replica's state. Response: `snapshotSaved` or `snapshotFailed`. The log closes the
   * source.
   */
  saveSnapshot(header: SnapshotHeader, source: SnapshotSource): void;
  /**
   * Response: input `snapshotChunk` or `snapshotUnavailable`; the latter after `snapshotDamaged` if the disk has lost
   * the snapshot.
   */
  readSnapshot(task: Extract<SnapshotTask, { kind: 'read' }>): void;
  /** Response: input `snapshotStored`. */
  storeChunk(task: Extract<SnapshotTask, { kind: 'store' }>): void;
  /** Response: `installed` with the snapshot's state, or `installRejected`. */
  install(task: Extract<SnapshotTask, { kind: 'install' }>): void;
  /** Recent duration of log writes in milliseconds, shown to people. */
  latencyMs(): number;
}

/** Messages between replicas besides Raft's. They may be lost. */
export type ReplicaNotice =
  /** A member's report to the leader, about once a second. */
  | ({ readonly kind: 'standing' } & MemberReport)
  /** To a replica that asks for votes but is no member: it is not in the configuration at `index`. */
  | { readonly kind: 'removed'; readonly from: NodeId; readonly index: number }
  /**
   * Between voters, before one with an empty directory starts: what the sender reports, and whether it wants a reply.
   */
  | {
      readonly kind: 'origin';
      readonly from: NodeId;
      readonly origin: Origin;
      readonly asks: boolean;
    };

export interface MemberReport {
  readonly from: NodeId;
  /** The newest protocol version that the program supports. */
  readonly protocolMax: number;
  /** Version of the program, shown to people. */
  readonly version: string;
  readonly priority: number;
  /** Recent duration of log writes, in milliseconds. */
  readonly diskLatencyMs: number;
  readonly snapshotIndex: number;
  /** Hashes of the state at recent entries, oldest first. */
  readonly hashPoints: readonly StateHashPoint[];
  /** The longest rest that the member accepts. */
  readonly restMs?: number;
}

export interface StateHashPoint {
  readonly appliedIndex: number;
  readonly hash: string;
}

/** The replica's connections to the outside. No port may call the core before it returns. */
export interface ReplicaPorts {
  readonly clock: ReplicaClock;
  readonly log: LogPort;
  /** Messages may be lost. */
  send(envelope: Envelope): void;
  /** Like `send`. The recipient calls `ReplicaCore.heard`. */
  tell(to: NodeId, notice: ReplicaNotice): void;
  /** Response, only if the peer is not connected: input `unreachable`. It may be late or wrong. */
  checkConnection(peer: NodeId): void;
  /**
   * Requests no call of `ReplicaCore.tick` before this time of the clock. Replaces the last pause,
   * so 0 ends it.
   */
  pauseTicks(untilMs: number): void;
  /**
   * Requests one call of `ReplicaCore.flush` at the end of the iteration, after the inputs that are
   * already waiting.
   */
  defer(): void;
  trace(fact: RaftTrace): void;
  /** An invariant is broken. The core has stopped, and the process must exit. Called once. */
  failed(error: Error): void;
}

/** Events for the service that answers clients. Called during a step, so listeners must not throw. */
export interface ReplicaListener {
  /** This replica leads and has applied everything that earlier leaders committed. */
  becameLeader(term: number): void;
  steppedDown(): void;
  /** All committed entries are applied. */
  caughtUp(): void;
  tick(nowMs: number): void;
  roleChanged(status: RaftStatus): void;
  /** An event that operators should see. */
  said(fact: ReplicaFact): void;
  /** A snapshot has replaced the state: stop using the old store. */
  storeReplaced(store: Store, header: SnapshotHeader): void;
}

export type ReplicaFact =
  | { readonly kind: 'leaseExpired'; readonly lease: string }
  | { readonly kind: 'snapshotSaved'; readonly index: number; readonly bytes: number }
  | { readonly kind: 'snapshotFailed'; readonly index: number; readonly reason: string }
  /** The newest snapshot is unreadable. Another one follows. */
  | { readonly kind: 'snapshotDamaged'; readonly index: number }
  | { readonly kind: 'snapshotInstalled'; readonly index: number; readonly term: number }
  | { readonly kind: 'logCompacted'; readonly index: number }
  | { readonly kind: 'historyCompacted'; readonly revision: number }
  | {
      readonly kind: 'configurationApplied';
      readonly index: number;
      readonly configuration: Configuration;
    }
  /** This replica was removed from the cluster. It sends nothing until a leader contacts it. */
  | { readonly kind: 'removed'; readonly index: number }
  | { readonly kind: 'removalEnded' }
  /** The log is complete again. */
  | { readonly kind: 'recovered' }
  | { readonly kind: 'protocolAgreed'; readonly version: number }
  /** The state of a replica differs from the others' at an entry that both have applied. */
  | {
      readonly kind: 'stateDiffers';
      readonly replica: NodeId;
      readonly appliedIndex: number;
      readonly hashes: Readonly<Record<NodeId, string>>;
    };

export type TransferReply = ReplyOf<typeof transferLeadershipContract>;
