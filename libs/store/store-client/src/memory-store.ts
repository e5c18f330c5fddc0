// The store in memory, for rehearsals of plans: the same state machine, with immediate commits. It
// has no clock, so no lease expires.

import { maxOperations, SkeinError } from '@skein/contracts';
import {
  createStore,
  newestProtocol,
  replyOrThrow,
  spanOf,
  type Outcome,
  type ReplyByType,
  type Store as StoreCore,
  type StoreRequest,
} from '@skein/store';
import type { Store, Watch, WatchRequest } from './store';

export class InMemoryStore implements Store {
  readonly maxOperations = maxOperations;
  protected readonly core: StoreCore = createStore({ protocolVersion: newestProtocol });
  private readonly watches = new Set<MemoryWatch>();

  /** `now` returns the time of each commit. Default: the number of commits. */
  constructor(private readonly now: () => number = () => this.core.status.appliedIndex) {}

  async get(key: string) {
    return (await this.range({ key })).kvs[0];
  }

  async range({ consistency: _, ...request }: Parameters<Store['range']>[0]) {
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
    const found = this.core.lease(lease);
    if (found === undefined) throw new SkeinError('lease_not_found', 'Lease not found');
    return { lease, ttlMs: found.ttlMs };
  }

  async revokeLease(lease: string) {
    return this.commit({ type: 'revokeLease', lease });
  }

  async leases() {
    const leases = this.core.leases().map((each) => ({ ...each, remainingMs: each.ttlMs }));
    return { leases };
  }

  watch(request: WatchRequest): Watch {
    const watch = new MemoryWatch(request, this.core, () => this.watches.delete(watch));
    this.watches.add(watch);
    watch.schedule();
    return watch;
  }

  protected commit<R extends StoreRequest>(request: R): ReplyByType[R['type']] {
    const { appliedIndex } = this.core.status;
    const [outcome] = this.core.apply(appliedIndex + 1, { at: this.now(), requests: [request] });
    for (const watch of this.watches) watch.schedule();
    return replyOrThrow(outcome as Outcome<ReplyByType[R['type']]>);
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
