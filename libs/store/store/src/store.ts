// The replicated key-value store as a deterministic state machine: it applies commands in log order, and replicas that have applied
// the same commands have the same state. Commands contain the time; the store reads no clock and does no I/O.
//
// Semantics are those of etcd v3, except:
// - Keys are ordered by UTF-16 code units. `count` ignores limits and revision bounds.
// - A range stops at 700 KiB and sets `more`. A request whose previous values don't fit is refused.
// - A range that fails makes the whole transaction fail. A transaction has at most 4 levels and 2,048 operations.
// - A full store refuses puts and grants, but not deletions or compaction, until an operator clears the alarm.

import { Draft } from './draft';
import { copiedState, type CopiedContent } from './copied-state';
import { growthFault, protocolFault, revisionFault } from './faults';
import { type EventsQuery, type EventsSlice } from './history';
import { protocolOf } from './protocol';
import { readRange } from './range';
import { Room } from './reply-size';
import { requestFault, spanFault } from './request-check';
import { SnapshotLoader, type RestoreOptions } from './snapshot-loader';
import { beginSnapshot, type SnapshotSource } from './snapshot-source';
import { StoreState, type HashPoint } from './state';
import { deleteFault, growthOf, putFault, transact } from './transaction';
import {
  type Alarm,
  type DeleteOperation,
  type LeaseRecord,
  type LeaseTimeToLive,
  type Outcome,
  type PutOperation,
  type RangeReply,
  type RangeRequest,
  type StoreCommand,
  type StoreReply,
  type StoreRequest,
  type StoreSettings,
} from './types';
import * as upkeep from './upkeep';

export interface StoreStatus {
  readonly appliedIndex: number;
  readonly revision: number;
  /** Reads work from this revision on, events after it. */
  readonly compactRevision: number;
  /** Revisions whose events are kept. */
  readonly historyLength: number;
  /** Keys that are live. */
  readonly keys: number;
  readonly leases: number;
  /** Logical size of live keys and history: UTF-16 units of text plus 64 per version. */
  readonly bytes: number;
  /** 0: no limit. */
  readonly quotaBytes: number;
  readonly settings: StoreSettings;
  readonly alarms: readonly Alarm[];
  /** 16 hexadecimal digits; equal on replicas with equal `appliedIndex`. */
  readonly stateHash: string;
  readonly protocolVersion: number;
}

/** Versions released with each entry after a compaction, and again for each of its requests. */
const sweptPerEntry = 64;
const sweptPerRequest = 4;

export interface StoreOptions {
  /** The protocol version that all members support. Default 1. The leader raises it with `setProtocol`. */
  readonly protocolVersion?: number;
}

export class Store {
  private constructor(private readonly state: StoreState) {}

  static create({ protocolVersion = 1 }: StoreOptions = {}): Store {
    const state = new StoreState();
    state.protocolVersion = protocolVersion;
    return new Store(state);
  }

  /** A store with the keys and leases of another one. */
  static copy(content: CopiedContent): Store {
    return new Store(copiedState(content));
  }

  /** Restores a store from the bytes of a snapshot. */
  static loader(): StoreLoader {
    const loader = new SnapshotLoader();
    return {
      push: (bytes) => loader.push(bytes),
      finish: (options) => new Store(loader.finish(options)),
    };
  }

  get status(): StoreStatus {
    const { state } = this;
    return {
      appliedIndex: state.appliedIndex,
      revision: state.revision,
      compactRevision: state.compactRevision,
      historyLength: state.history.length,
      keys: state.index.size,
      leases: state.leases.size,
      bytes: state.bytes,
      quotaBytes: state.settings.quotaBytes,
      settings: state.settings,
      alarms: state.alarms,
      stateHash: state.hash.value,
      protocolVersion: state.protocolVersion,
    };
  }

  /** Same as in `status`, but cheap enough to read at every step. */
  get appliedIndex(): number {
    return this.state.appliedIndex;
  }

  get revision(): number {
    return this.state.revision;
  }

  get quotaBytes(): number {
    return this.state.settings.quotaBytes;
  }

  /** State hashes after the last entries whose index is a multiple of 1,000, oldest first; at most 64. */
  get hashPoints(): readonly HashPoint[] {
    return this.state.hashPoints;
  }

  /**
   * Applies one log entry and returns the results in the order of its requests. `null` is an entry without a command
   * for the store. Throws if the entry is not the next one, or has a request of an unknown kind.
   */
  apply(logIndex: number, command: StoreCommand | null): Outcome<StoreReply>[] {
    const { state } = this;
    if (logIndex !== state.appliedIndex + 1) {
      throw new Error(`store: entry ${logIndex} after ${state.appliedIndex} was applied`);
    }
    state.appliedIndex = logIndex;
    let outcomes: Outcome<StoreReply>[] = [];
    if (command !== null) {
      state.at = Math.max(state.at, command.at);
      outcomes = command.requests.map((request) => this.applyOnce(request));
    }
    state.notePoint();
    state.sweep(sweptPerEntry + sweptPerRequest * outcomes.length);
    return outcomes;
  }

  range(request: RangeRequest): Outcome<RangeReply> {
    const fault = spanFault(request) ?? revisionFault(this.state, request.revision ?? 0, '');
    if (fault !== undefined) return fault;
    const slice = readRange(request, this.state.index, new Room());
    return { ok: true, reply: { revision: this.state.revision, ...slice } };
  }

  /** If `from` is a future revision, there are no events and `through` is `from - 1`. */
  eventsSince(query: EventsQuery): Outcome<EventsSlice> {
    return this.state.history.since(query, this.state.index);
  }

  /** The newest revision committed at `timeMs` or before. The compacted one if all stored ones are newer. */
  revisionAt(timeMs: number): number {
    return this.state.history.revisionAt(timeMs) ?? this.state.compactRevision;
  }

  lease(lease: string): LeaseRecord | undefined {
    return this.state.leases.get(lease);
  }

  /** Whether keys of Skein itself are attached to a lease. */
  hasOwnKeys(lease: string): boolean {
    return this.state.leases.hasOwnKeys(lease);
  }

  /** A lease with its keys, ascending. */
  leaseTimeToLive(lease: string): LeaseTimeToLive | undefined {
    const record = this.state.leases.get(lease);
    return record && { ...record, attached: this.state.leases.keysOf(lease) };
  }

  leases(): LeaseRecord[] {
    return this.state.leases.list();
  }

  /** A snapshot of the current state, read in slices while the store continues. */
  beginSnapshot(): SnapshotSource {
    return beginSnapshot(this.state);
  }

  /**
   * Releases up to `count` compacted versions, at about a microsecond each. Applying entries does this too; call it
   * while the store is idle. Returns whether some may be left.
   */
  sweep(count: number): boolean {
    return this.state.sweep(count);
  }

  private applyOnce(request: StoreRequest): Outcome<StoreReply> {
    const { state } = this;
    const once = 'once' in request ? request.once : undefined;
    if (once === undefined) return this.hashed(this.applyRequest(request));
    const kept = state.sessions.recall(once);
    if (kept !== undefined) return kept;
    const answer = this.hashed(this.applyRequest(request));
    state.sessions.keep(once, answer);
    return answer;
  }

  /** Refusals are hashed too: all replicas must refuse the same requests. */
  private hashed(answer: Outcome<StoreReply>): Outcome<StoreReply> {
    const { hash } = this.state;
    if (answer.ok) hash.number(answer.reply.revision);
    else hash.text(answer.refusal.code);
    return answer;
  }

  private applyRequest(request: StoreRequest): Outcome<StoreReply> {
    const { state } = this;
    const fault = requestFault(request) ?? protocolFault(state, protocolOf(request));
    if (fault !== undefined) return fault;
    switch (request.type) {
      case 'put':
        return this.put(request);
      case 'delete':
        return this.delete(request);
      case 'txn':
        return transact(state, request);
      case 'grantLease':
        return upkeep.grantLease(state, request);
      case 'revokeLease':
      case 'expireLease':
        return upkeep.endLease(state, request);
      case 'checkpointLease':
        return upkeep.checkpointLease(state, request);
      case 'compact':
        return upkeep.compact(state, request);
      case 'setAlarm':
        return upkeep.setAlarm(state, request);
      case 'clearAlarm':
        return upkeep.clearAlarm(state, request);
      case 'setSettings':
        return upkeep.setSettings(state, request);
      case 'setProtocol':
        return upkeep.setProtocol(state, request);
    }
  }

  private put(request: PutOperation): Outcome<StoreReply> {
    const { state } = this;
    const room = request.previous === true ? new Room() : undefined;
    const fault =
      putFault(state, request, '', room) ?? growthFault(state, growthOf(state, request));
    if (fault !== undefined) return fault;
    const draft = new Draft(state);
    const previous = draft.put(request);
    const revision = draft.commit();
    if (request.previous !== true || previous === undefined)
      return { ok: true, reply: { revision } };
    return { ok: true, reply: { revision, previous } };
  }

  private delete(request: DeleteOperation): Outcome<StoreReply> {
    const { state } = this;
    const fault = deleteFault(state, request, '', new Room());
    if (fault !== undefined) return fault;
    const draft = new Draft(state);
    const previous = draft.delete(request);
    const reply = { revision: draft.commit(), deleted: previous.length };
    return { ok: true, reply: request.previous === true ? { ...reply, previous } : reply };
  }
}

/**
 * Takes the bytes of a snapshot in order, in pieces of any size. Both methods throw a StoreSnapshotError if it is
 * damaged.
 */
export interface StoreLoader {
  push(bytes: Uint8Array): void;
  /** Returns the store once all bytes have been pushed. */
  finish(options?: RestoreOptions): Store;
}

export function createStore(options?: StoreOptions): Store {
  return Store.create(options);
}
