// The store in memory, for rehearsals of plans and for unit tests: the same state machine, with
// immediate commits. It has no clock: a lease expires only by `expireLease`.

import { maxOperations, SkeinError } from '@skein/contracts';
import {
  createStore,
  newestProtocol,
  spanOf,
  type Outcome,
  type ReplyByType,
  type Store as StoreCore,
  type StoreRequest,
} from '@skein/store';
import type { Store, Watch, WatchRequest } from './store';

export interface MemoryStore extends Store {
  /** Expires a lease. */
  expireLease(lease: string): void;
  compact(revision: number): void;
  /** Every call throws `unavailable` while this is set. */
  isUnavailable: boolean;
  readonly revision: number;
}

/** `now` returns the time of each commit in milliseconds since the epoch. Default: the number of commits. */
export function createMemoryStore(options: { now?: () => number } = {}): MemoryStore {
  return new InMemory(options.now);
}

/** Returns the reply, or throws the state machine's refusal as the error that callers get. */
export function replyOrThrow<Reply>(outcome: Outcome<Reply>): Reply {
  if (outcome.ok) return outcome.reply;
  const { code, message, ...rest } = outcome.refusal;
  throw new SkeinError(code, message, rest);
}

class InMemory implements MemoryStore {
  isUnavailable = false;
  readonly maxOperations = maxOperations;
  private readonly core: StoreCore = createStore({ protocolVersion: newestProtocol });
  private readonly watches = new Set<MemoryWatch>();

  constructor(private readonly now: () => number = () => this.core.status.appliedIndex) {}

  get revision(): number {
    return this.core.status.revision;
  }

  async get(key: string) {
    return (await this.range({ key })).kvs[0];
  }

  async range({ consistency: _, ...request }: Parameters<Store['range']>[0]) {
    this.assertAvailable();
    return replyOrThrow(this.core.range(request));
  }

  async put(request: Parameters<Store['put']>[0]) {
    return this.commit({ type: 'put', ...request });
  }

  async delete(request: Parameters<Store['delete']>[0]) {
    return this.commit({ type: 'delete', ...request });
  }

  async txn(request: Parameters<Store['txn']>[0]) {
    return this.commit({ type: 'txn', compare: [], success: [], failure: [], ...request });
  }

  async grantLease(request: Parameters<Store['grantLease']>[0]) {
    return this.commit({ type: 'grantLease', ...request });
  }

  async keepAlive(lease: string) {
    this.assertAvailable();
    const found = this.core.lease(lease);
    if (found === undefined) throw new SkeinError('lease_not_found', 'Lease not found');
    return { lease, ttlMs: found.ttlMs };
  }

  async revokeLease(lease: string) {
    return this.commit({ type: 'revokeLease', lease });
  }

  async leases() {
    this.assertAvailable();
    const leases = this.core.leases().map((each) => ({ ...each, remainingMs: each.ttlMs }));
    return { leases };
  }

  watch(request: WatchRequest): Watch {
    const watch = new MemoryWatch(request, this.core, () => this.watches.delete(watch));
    this.watches.add(watch);
    watch.schedule();
    return watch;
  }

  expireLease(lease: string): void {
    this.commit({ type: 'expireLease', lease });
  }

  compact(revision: number): void {
    this.commit({ type: 'compact', revision });
  }

  private commit<R extends StoreRequest>(request: R): ReplyByType[R['type']] {
    this.assertAvailable();
    const { appliedIndex } = this.core.status;
    const [outcome] = this.core.apply(appliedIndex + 1, { at: this.now(), requests: [request] });
    for (const watch of this.watches) watch.schedule();
    return replyOrThrow(outcome as Outcome<ReplyByType[R['type']]>);
  }

  private assertAvailable(): void {
    if (this.isUnavailable) throw new SkeinError('unavailable', 'The store does not answer');
  }
}

/** Delivers in a microtask after each commit, since a real watch never delivers during the writer's call either. */
class MemoryWatch implements Watch {
  readonly opened: Promise<number>;
  private isScheduled = false;
  private isClosed = false;
  private next: number;

  constructor(
    private readonly request: WatchRequest,
    private readonly core: StoreCore,
    private readonly onClose: () => void,
  ) {
    this.next = request.fromRevision || core.status.revision + 1;
    this.opened = Promise.resolve(core.status.revision);
  }

  schedule(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    queueMicrotask(() => this.deliver());
  }

  close(): void {
    this.isClosed = true;
    this.onClose();
  }

  private deliver(): void {
    this.isScheduled = false;
    if (this.isClosed) return;
    const { key, prefix, rangeEnd, previous, onEvents, onProgress, onCompacted } = this.request;
    const end = rangeEnd === undefined ? {} : { rangeEnd };
    const span = spanOf(key === undefined ? { key: prefix ?? '', prefix: true } : { key, ...end });
    const outcome = this.core.eventsSince({ from: this.next, span, previous: previous ?? false });
    if (!outcome.ok) {
      this.close();
      onCompacted?.(this.core.status.compactRevision);
      return;
    }
    const { through, revisions } = outcome.reply;
    if (through < this.next) return;
    this.next = through + 1;
    if (revisions.length > 0) onEvents(revisions);
    onProgress?.(through);
  }
}
