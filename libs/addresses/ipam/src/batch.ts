// One batch of a network's actor: runs waiting commands on the view in order, and builds one
// transaction that commits all of them or none. Each key is written at most once in a batch. A
// command that conflicts with this waits for the next batch.

import { unchanged } from '@skein/basics';
import { keys, maxOperations, type Author, type NetworkCommand } from '@skein/contracts';
import { isProtected } from '@skein/share';
import { allAbsent } from './absence';
import { allocateAll, type Allocation, type Dependencies } from './allocate';
import { attach, update } from './attach';
import { detach, type DetachReply } from './detach';
import { type WrittenKind } from './endpoint-index';
import { followFormerAddresses } from './former-addresses';
import { type Change, type NetworkView } from './network-view';
import {
  accept,
  put,
  refuse,
  type Compare,
  type Operation,
  type Outcome,
  type Transaction,
} from './records';
import { releaseAll, sweepRested } from './release';
import { repair } from './repair';
import { restoreServices, settleServices, type UpkeepReply } from './service-upkeep';
import { declareService, withdrawService } from './services';
import { use } from './use';
import { grantSpares } from './spares';

export type CommandReply =
  | { readonly kind: 'attach' | 'allocate'; readonly allocations: Allocation[] }
  | DetachReply
  | UpkeepReply
  | { readonly kind: 'release'; readonly released: number }
  | { readonly kind: 'update' | 'use' | 'grantSpares' | 'declareService' | 'withdrawService' }
  | { readonly kind: 'repair'; readonly hasShortage?: true };

export interface BatchContext {
  /** Comparison that succeeds only while this activation is current. */
  readonly fence: Compare;
  readonly fencing: number;
  /** Milliseconds since the epoch. Only written to records, never used for decisions. */
  readonly now: number;
  readonly monotonicMs: number;
  readonly restMs: number;
  /** Most comparisons, and most operations, that the store accepts in a transaction. */
  readonly maxOperations?: number | undefined;
}

/**
 * A key that the batch's transaction compares. If the transaction is rejected, these keys are read
 * again.
 */
export interface Compared {
  readonly kind: 'address' | 'mac' | WrittenKind | 'condition';
  readonly id: string;
  readonly key: string;
}

/** Keys that answers depend on, besides the written ones. */
class BatchDependencies implements Dependencies {
  /** By the key's kind and id, such as `name web`. */
  readonly keys = new Map<string, { kind: Exclude<Compared['kind'], 'condition'>; id: string }>();
  /** Revisions of keys outside of the network. */
  readonly conditions = new Map<string, number>();

  get size(): number {
    return this.keys.size + this.conditions.size;
  }
  key(kind: Exclude<Compared['kind'], 'condition'>, id: string): void {
    this.keys.set(`${kind} ${id}`, { kind, id });
  }
  address(sortable: string): void {
    this.key('address', sortable);
  }
  mac(mac: string): void {
    this.key('mac', mac);
  }
  take(other: BatchDependencies): void {
    for (const [name, ground] of other.keys) this.keys.set(name, ground);
    for (const [key, revision] of other.conditions) this.conditions.set(key, revision);
  }
}

export class Batch {
  private readonly dependencies = new BatchDependencies();
  private readonly written = new Set<string>();
  /** Writes of idempotency keys, which are not part of the network. */
  private readonly remembered: Operation[] = [];
  /** By the author as JSON. */
  private readonly authors = new Map<string, { author: Author; keys: string[] }>();

  constructor(
    private readonly view: NetworkView,
    private readonly context: BatchContext,
  ) {
    if (view.mark !== 0) throw new Error('a batch needs a view without uncommitted changes');
  }

  /**
   * Returns null if the command must be run again in the next batch, and has no effect then. A
   * refusal is also valid only after the commit, which compares the keys that it depends on. The
   * exception is `pool_exhausted`: it depends on the whole network, which is not compared.
   */
  run(command: NetworkCommand): Outcome<CommandReply> | null {
    const { view } = this;
    const mark = view.mark;
    const dependencies = new BatchDependencies();
    for (const { key, revision } of command.conditions ?? [])
      dependencies.conditions.set(key, revision);
    const isFirst = mark === 0 && this.dependencies.size === 0;
    if (this.contradicts(dependencies)) return null;
    const outcome = this.decide(command, dependencies);
    if (!outcome.ok) view.rollBack(mark);
    const hasRoom = (): boolean => this.size(dependencies.size + 2) <= this.limit;
    followFormerAddresses(view, { cause: command.cause, mark, hasRoom });
    // A repeated command may itself have changed the keys in its conditions.
    if (outcome.ok && 'isRepeated' in outcome.reply) dependencies.conditions.clear();
    const size = this.size(dependencies.size + 1);
    const fits = size <= (isFirst ? this.limit : Math.min(batchLimit, this.limit));
    const names = view.changes(mark).map(nameOf);
    if (
      fits &&
      new Set(names).size === names.length &&
      names.every((name) => !this.written.has(name))
    ) {
      for (const name of names) this.written.add(name);
      this.dependencies.take(dependencies);
      if (outcome.ok) this.remember(command);
      this.noteAuthor(command.cause.author, view.changes(mark));
      return outcome;
    }
    view.rollBack(mark);
    return isFirst && !fits ? tooLarge(command, this.limit) : null;
  }

  /**
   * Records a detachment for endpoints that have addresses but were never attached, so that the
   * addresses are released.
   */
  recordUnattached(endpointIds: readonly string[]): void {
    const { view, context } = this;
    const cause = { request: 'stray', at: context.now };
    for (const endpointId of endpointIds) {
      const [sortable] = view.heldByEndpoint(endpointId);
      if (this.written.has(`detachment ${endpointId}`) || sortable === undefined) continue;
      if (view.endpoints.has(endpointId) || view.endpoints.detachment(endpointId) !== undefined)
        continue;
      const { host, bootId } = view.entry(sortable)?.record ?? {};
      const networkId = view.network.id;
      const record = { endpointId, networkId, host, bootId, state: 'reserved', cause } as const;
      view.endpoints.writeDetachment(endpointId, record);
      this.written.add(`detachment ${endpointId}`);
      this.dependencies.key('endpoint', endpointId);
    }
  }

  /** Uses the remaining size to delete the records of addresses whose rest is over. */
  sweep(): void {
    const { view, context } = this;
    const mark = view.mark;
    const limit = Math.max(0, Math.min(maxSweptPerBatch, batchLimit - this.size(0), this.room));
    sweepRested(view, { ...context, limit });
    const names = view.changes(mark).map(nameOf);
    if (names.some((name) => this.written.has(name))) {
      view.rollBack(mark);
      return;
    }
    // If a refusal depends on a record that is deleted here, the comparison uses its previous revision.
    for (const name of names) this.written.add(name);
  }

  transaction(): Transaction {
    const { fence } = this.context;
    const { view } = this;
    const { id } = view.network;
    const compare: Compare[] = [fence, unchanged(keys.network(id), view.networkRevision)];
    const success: Operation[] = [];
    const free: string[] = [];
    for (const change of view.changes()) {
      const key = this.keyOf(change.kind, change.id);
      const revision = revisionBefore(change);
      // Invariant: an address that was allocated since the view was read is not allocated again.
      if (change.kind === 'address' && revision === 0) free.push(key);
      else if (change.kind !== 'name' || revision === 0) compare.push(unchanged(key, revision));
      const record = this.recordAfter(change);
      success.push(record === null ? { type: 'delete', key } : put(key, record));
    }
    compare.push(...allAbsent(free));
    success.push(...this.remembered);
    for (const [name, { kind, id: one }] of this.dependencies.keys) {
      if (this.written.has(name)) continue;
      compare.push(unchanged(this.keyOf(kind, one), this.revisionNow(kind, one)));
    }
    for (const [key, revision] of this.dependencies.conditions)
      compare.push(unchanged(key, revision));
    const authors = [...this.authors.values()];
    return { compare, success, ...(authors.length > 0 && { authors }) };
  }

  /** All keys that the transaction compares, except the fence and the network's record. */
  compared(): Compared[] {
    const found = new Map<string, Compared>();
    const add = (kind: Exclude<Compared['kind'], 'condition'>, id: string): void =>
      void found.set(`${kind} ${id}`, { kind, id, key: this.keyOf(kind, id) });
    for (const { kind, id } of this.dependencies.keys.values()) add(kind, id);
    for (const { kind, id } of this.view.changes()) add(kind, id);
    const conditions = [...this.dependencies.conditions.keys()];
    return [
      ...found.values(),
      ...conditions.map((key) => ({ kind: 'condition', id: key, key }) as const),
    ];
  }

  private decide(command: NetworkCommand, dependencies: BatchDependencies): Outcome<CommandReply> {
    const { now, monotonicMs, fencing, restMs } = this.context;
    const { view } = this;
    const { cause } = command;
    const rest = { until: now + restMs, restedAt: monotonicMs + restMs };
    const { defersServices = false, downHosts } = command;
    const context = {
      cause,
      now,
      monotonicMs,
      fencing,
      dependencies,
      defersServices,
      downHosts,
      ...rest,
    };
    const room = (): number => Math.min(batchLimit, this.limit) - this.size(dependencies.size + 1);
    switch (command.kind) {
      case 'attach':
        return this.refuseUnaware(dependencies) ?? attach(view, command, context);
      case 'detach':
        return detach(view, command, context);
      case 'update':
        return update(view, command, context);
      case 'grantSpares':
        return grantSpares(view, command, context);
      case 'use':
        return use(view, command, context);
      case 'declareService':
        return declareService(view, command, context);
      case 'withdrawService':
        return withdrawService(view, command, context);
      case 'settleServices':
        return settleServices(view, command, { ...context, room: room() });
      case 'restoreServices':
        return restoreServices(view, command, { ...context, room: room() });
      case 'allocate': {
        const outcome = allocateAll(view, command.requests, context);
        return outcome.ok ? accept({ kind: 'allocate', allocations: outcome.reply }) : outcome;
      }
      case 'release': {
        const outcome = releaseAll(view, command.endpointIds, context);
        return outcome.ok ? accept({ kind: 'release', released: outcome.reply }) : outcome;
      }
      case 'repair':
        return repair(view, command, context);
    }
  }

  /**
   * Invariant (P9): no host joins a protected network through a registry whose view still has it as
   * clear or open. At its second attempt, the registry makes the network's record a condition.
   */
  private refuseUnaware({ conditions }: BatchDependencies): Outcome<never> | null {
    const { network } = this.view;
    if (!isProtected(network) || conditions.has(keys.network(network.id))) return null;
    const message = `Network ${network.name} is encrypted or denies connections, and the registry does not know that yet`;
    return refuse('precondition_failed', message, { field: 'network' });
  }

  /** Two commands that need the same key at different revisions can't both be valid. */
  private contradicts({ conditions }: BatchDependencies): boolean {
    return [...conditions].some(
      ([key, revision]) => (this.dependencies.conditions.get(key) ?? revision) !== revision,
    );
  }

  /** Only endpoints and services have events. */
  private noteAuthor(author: Author | undefined, changes: readonly Change[]): void {
    if (author === undefined) return;
    const text = JSON.stringify(author);
    for (const { kind, id } of changes) {
      if (kind !== 'endpoint' && kind !== 'service') continue;
      this.authors.getOrInsert(text, { author, keys: [] }).keys.push(this.keyOf(kind, id));
    }
  }

  private remember(command: NetworkCommand): void {
    if (command.kind !== 'attach' || command.once === undefined) return;
    const { key, request, lease } = command.once;
    const [wish] = command.endpoints;
    const endpoint = this.view
      .changes()
      .find(({ kind, id }) => kind === 'endpoint' && id === wish?.record.id);
    if (endpoint?.kind !== 'endpoint') return;
    const record = { state: 'attached', request, endpoint: endpoint.record };
    const written = put(keys.idempotency(key), record);
    this.remembered.push({ ...written, lease } as Operation);
  }

  private keyOf(kind: Exclude<Compared['kind'], 'condition'>, id: string): string {
    const networkId = this.view.network.id;
    switch (kind) {
      case 'address':
        return keys.address(networkId, id);
      case 'mac':
        return keys.mac(networkId, id);
      case 'endpoint':
        return keys.endpoint(networkId, id);
      case 'name':
        return keys.endpointName(networkId, id);
      case 'service':
        return keys.service(networkId, id);
      case 'detachment':
        return keys.detachment(networkId, id);
    }
  }

  private recordAfter(change: Change): object | null {
    if (change.kind === 'address') return this.view.entry(change.id)?.record ?? null;
    if (change.kind === 'mac') return this.view.mac(change.id)?.record ?? null;
    return change.record;
  }

  private revisionNow(kind: Exclude<Compared['kind'], 'condition'>, id: string): number {
    if (kind === 'address') return this.view.entry(id)?.modRevision ?? 0;
    if (kind === 'mac') return this.view.mac(id)?.modRevision ?? 0;
    return this.view.endpoints.revisionOf(kind, id);
  }

  /** Comparisons that still fit into the transaction. */
  get room(): number {
    return this.limit - this.size(0);
  }

  private get limit(): number {
    return this.context.maxOperations ?? maxOperations;
  }

  /**
   * Number of comparisons, which is never less than the number of operations: the fence, the network, and one for each key that is written
   * or that an answer depends on.
   */
  private size(more: number): number {
    return 2 + this.view.mark + this.dependencies.size + this.remembered.length + more;
  }
}

/** Commands are added to a transaction up to this size. A larger command gets its own transaction. */
const batchLimit = 1_024;
/**
 * Maximum number of records that a batch deletes after their rest. Keeps batches short after a mass
 * release.
 */
const maxSweptPerBatch = 64;

function nameOf({ kind, id }: Change): string {
  return `${kind} ${id}`;
}

function revisionBefore(change: Change): number {
  if (change.kind === 'address' || change.kind === 'mac') return change.before?.modRevision ?? 0;
  return change.revisionBefore;
}

function tooLarge(command: NetworkCommand, limit: number): Outcome<never> {
  const facts = { limit };
  const message = 'The request is too large for one transaction: split it';
  const field = command.kind === 'allocate' ? 'requests' : 'endpoints';
  return refuse('invalid_request', message, { field, facts });
}
