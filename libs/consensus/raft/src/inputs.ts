// The inputs of `step`: ticks, messages, proposals, reads, completed writes and operator commands.

import type { RaftMessage } from './messages';
import type { Configuration, NodeId, ProposalId, ReadContext, SnapshotHeader } from './types';

export type RaftInput =
  /**
   * The driver's clock moved by one tick. `nowMs` is its monotonic clock, needed for lease reads
   * only. With `isPassive`, the member starts no election, but still votes.
   */
  | {
      readonly kind: 'tick';
      readonly nowMs?: number;
      readonly patience?: number;
      readonly isPassive?: boolean;
    }
  /** A peer's message, decoded. Messages may be lost, repeated, reordered and late. `nowMs` is as for a tick. */
  | { readonly kind: 'receive'; readonly message: RaftMessage; readonly nowMs?: number }
  /** Commands to append, in order. Each gets one ProposalOutcome in the same step. */
  | { readonly kind: 'propose'; readonly proposals: readonly Proposal[] }
  /**
   * Requests an index at which a linearizable read may be served. Works on any member. Batch reads under one context.
   */
  | ReadIndexInput
  /**
   * The log write `id` and all before it are durable. Repeat the write's own `id`, `lastIndex` and `lastTerm`. After
   * a group commit, one input for the last write is enough. Send the `then` envelopes of every completed write, in
   * order.
   */
  | {
      readonly kind: 'appended';
      readonly id: number;
      readonly lastIndex: number;
      readonly lastTerm: number;
    }
  /** The state machine has applied everything up to `index`. */
  | { readonly kind: 'applied'; readonly index: number }
  /** On a leader: transfers leadership to `to`, or to the most up-to-date voter if null. */
  | { readonly kind: 'transferLeadership'; readonly to: NodeId | null }
  /**
   * A log write has been outstanding for about an election timeout: a leader steps down, and no campaign starts until
   * a write completes. Ignored when no write is outstanding. Safe to repeat.
   */
  | { readonly kind: 'diskStalled' }
  /**
   * Changes the members. Leader only. Returns one ProposalOutcome in the same step. Each member uses the new
   * configuration once it appends the entry. The change is complete when the entry at the outcome's index and term is
   * applied.
   */
  | {
      readonly kind: 'proposeConfiguration';
      readonly id?: ProposalId;
      readonly change: ConfigurationChange;
    }
  /**
   * Recovers from a permanently lost quorum: this member opens a new term with `configuration`, whose `incoming` must
   * include it, and campaigns. Entries that only the lost members had are lost. Returns one ProposalOutcome.
   */
  | {
      readonly kind: 'forceConfiguration';
      readonly id?: ProposalId;
      readonly configuration: Configuration;
    }
  /**
   * The driver has a durable snapshot at `index` or later, so the core drops entries up to `index` from memory.
   * `index` must not exceed what `applied` has reported. Safe to repeat.
   */
  | { readonly kind: 'compact'; readonly index: number }
  /**
   * The transport can't reach `peer`. A leader sends it one message at a time until it responds. A follower of `peer`
   * shortens its election timeout.
   */
  | { readonly kind: 'unreachable'; readonly peer: NodeId }
  | SnapshotInput;

export interface ReadIndexInput {
  readonly kind: 'readIndex';
  readonly context: ReadContext;
  /** Use the lease if it is valid at `nowMs`, otherwise a normal heartbeat round. */
  readonly lease?: { readonly nowMs: number };
}

/** Results of SnapshotTasks. */
export type SnapshotInput =
  /**
   * To `read`: bytes at `offset` of the `size` bytes of the snapshot `header`, and their CRC-32.
   */
  | {
      readonly kind: 'snapshotChunk';
      readonly to: NodeId;
      readonly header: SnapshotHeader;
      readonly offset: number;
      readonly size: number;
      readonly data: Uint8Array;
      readonly crc: number;
    }
  /** To `read`: no snapshot is available now. The core asks again later. */
  | { readonly kind: 'snapshotUnavailable'; readonly to: NodeId }
  /**
   * To `store`: `offset` is the next byte needed of the snapshot (index, term). 0 starts over; the snapshot's size
   * means it is complete.
   */
  | {
      readonly kind: 'snapshotStored';
      readonly index: number;
      readonly term: number;
      readonly offset: number;
    }
  /** To `install`: the snapshot is durable and the state machine is at `index`. */
  | { readonly kind: 'snapshotInstalled'; readonly index: number; readonly term: number }
  /** To `install`: the snapshot is damaged and was not installed. */
  | { readonly kind: 'snapshotRejected'; readonly index: number; readonly term: number };

export type ConfigurationChange =
  | {
      readonly kind: 'set';
      readonly voters: readonly NodeId[];
      readonly learners: readonly NodeId[];
      /** Refused as `configuration_changed` unless it is RaftStatus.configurationIndex. */
      readonly expectedIndex?: number;
      /**
       * `auto`: one step if at most one voter changes, otherwise joint with automatic leave. `implicit`: joint with
       * automatic leave. `explicit`: joint until `leave`. Default `auto`.
       */
      readonly mode?: 'auto' | 'implicit' | 'explicit';
    }
  | { readonly kind: 'leave' };

export interface Proposal {
  readonly id?: ProposalId;
  readonly data: Uint8Array;
}
