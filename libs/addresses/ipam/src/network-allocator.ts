// The actor of one network as a pure state machine that takes inputs and returns effects. Collects
// a batch of commands in one transaction and answers them when it is committed with the actor's
// fence. The driver executes the effects one at a time.

import { keys, type NetworkCommand } from '@skein/contracts';
import { type BeliefEntry } from './belief';
import { NetworkView, type NetworkContent } from './network-view';
import { refuse, type Compare, type KeyValue, type Outcome, type Transaction } from './records';
import { UnattachedEndpoints } from './unattached-endpoints';
import { Batch, type CommandReply, type Compared } from './batch';

export interface Now {
  /** Wall clock, milliseconds since the epoch. Only written to records, never used for decisions. */
  readonly wallMs: number;
  /** Monotonic clock in milliseconds. Deadlines use this clock. */
  readonly monotonicMs: number;
}

export interface SubmittedCommand {
  /** Assigned by the driver. The answer refers to it. */
  readonly id: number;
  readonly command: NetworkCommand;
  readonly deadlineMs: number;
}

export type AllocatorInput =
  /** Commands that arrive together are decided together. */
  | { readonly type: 'submit'; readonly commands: readonly SubmittedCommand[] }
  | { readonly type: 'activated'; readonly fence: Compare; readonly fencing: number }
  /** The actor is active on another replica. */
  | { readonly type: 'heldElsewhere'; readonly holder: string }
  | { readonly type: 'deactivated' }
  /** `isCurrent`: the activation's key was unchanged when the content was read. */
  | {
      readonly type: 'loaded';
      readonly content: NetworkContent | null;
      readonly isCurrent: boolean;
    }
  /** The requested keys that exist, read at one revision after the rejection. */
  | { readonly type: 'reread'; readonly found: readonly KeyValue[] }
  | { readonly type: 'committed'; readonly revision: number }
  /** A comparison failed. */
  | { readonly type: 'rejected' }
  /** The store refuses the transaction for good, because one of its commands is invalid. */
  | { readonly type: 'refused'; readonly failure: unknown }
  /** The commit failed, and the transaction may still take effect. `mayBeDone` is false if the error excludes that. */
  | { readonly type: 'unknownOutcome'; readonly mayBeDone?: boolean }
  /** An activation or a read failed. */
  | { readonly type: 'failed'; readonly failure: unknown }
  /** The activation's lease has expired. */
  | { readonly type: 'lost' }
  /** An audit found a difference between the view and the store. */
  | { readonly type: 'reload' }
  /** The actor was unused for a while. */
  | { readonly type: 'passivate' };

export type AllocatorEffect =
  | { readonly type: 'activate' }
  | { readonly type: 'deactivate' }
  | { readonly type: 'load' }
  | { readonly type: 'reread'; readonly keys: readonly string[] }
  | { readonly type: 'commit'; readonly transaction: Transaction }
  | {
      readonly type: 'answer';
      readonly id: number;
      readonly outcome: Outcome<CommandReply>;
      readonly revision: number;
    }
  | { readonly type: 'elsewhere'; readonly id: number; readonly holder: string }
  | { readonly type: 'fail'; readonly id: number; readonly failure: unknown };

interface Waiting extends SubmittedCommand {
  readonly attempts: number;
  /** Was part of a transaction with an unknown outcome. */
  readonly mayBeDone?: boolean;
  /** Needs its own transaction, because the store refused a transaction with this command and others. */
  readonly isAlone?: boolean;
}
interface Decided {
  readonly waiting: Waiting;
  readonly outcome: Outcome<CommandReply>;
}

type Phase =
  | 'idle'
  | 'activating'
  | 'deactivating'
  | 'loading'
  | 'rereading'
  | 'ready'
  | 'committing';

export interface AllocatorOptions {
  readonly networkId: string;
  /** How long a released address rests. */
  readonly restMs: number;
  /** Most comparisons, and most operations, that the store accepts in a transaction. */
  readonly maxOperations?: number | undefined;
  /** Maximum number of waiting commands. */
  readonly maxWaiting?: number;
}

/** How many times a command is tried before a failed comparison becomes an error. */
const maxAttempts = 4;
/** After this many failed commits, the whole network is read after the compared keys. */
const attemptsBeforeLoad = 2;
const defaultMaxWaiting = 8_192;
/** To record an endpoint as detached, a batch compares its detachment and the endpoint. */
const comparisonsPerUnattached = 2;

export class NetworkAllocator {
  private phase: Phase = 'idle';
  private waiting: Waiting[] = [];
  private decided: Decided[] = [];
  private view: NetworkView | null = null;
  /** True if no decision was made on the view since it was read. */
  private isFresh = false;
  /** The batch whose transaction is in progress. */
  private batch: Batch | null = null;
  /** The keys that the rejected transaction compared. */
  private compared: readonly Compared[] = [];
  private readonly unattached = new UnattachedEndpoints();
  private isLost = false;
  private fence: Compare | null = null;
  private fencing = 0;
  private effects: AllocatorEffect[] = [];

  constructor(private readonly options: AllocatorOptions) {}

  /** True without waiting commands and without an activation. The actor can then be removed. */
  get isIdle(): boolean {
    return this.phase === 'idle' && this.waiting.length === 0;
  }

  /** The addresses with their revisions, or null while a transaction or read is in progress. */
  get beliefs(): Iterable<BeliefEntry> | null {
    return this.phase === 'ready' && this.view !== null ? this.view.beliefs() : null;
  }

  step(input: AllocatorInput, now: Now): AllocatorEffect[] {
    this.effects = [];
    this.take(input, now);
    this.advance(now);
    // A view is fresh only during the batch that starts with reading it.
    if (this.phase === 'ready') this.isFresh = false;
    return this.effects;
  }

  private take(input: AllocatorInput, now: Now): void {
    switch (input.type) {
      case 'submit':
        for (const command of input.commands) this.submit(command);
        return;
      case 'activated':
        this.enter('activating', 'loading');
        this.fence = input.fence;
        this.fencing = input.fencing;
        this.isLost = false;
        this.effects.push({ type: 'load' });
        return;
      case 'heldElsewhere':
        this.enter('activating', 'idle');
        for (const { id } of this.waiting.splice(0)) {
          this.effects.push({ type: 'elsewhere', id, holder: input.holder });
        }
        return;
      case 'deactivated':
        return this.enter('deactivating', 'idle');
      case 'loaded':
        return this.loaded(input.content, input.isCurrent, now);
      case 'reread':
        return this.reread(input.found, now);
      case 'committed':
        return this.committed(input.revision, now);
      case 'rejected':
        return this.rejected();
      case 'refused':
        return this.refused(input.failure);
      case 'unknownOutcome':
        // The transaction may still take effect with this fence. Only a new activation prevents that.
        this.enter('committing', 'ready');
        this.waiting.unshift(
          ...this.decided.splice(0).map(({ waiting }) => ({
            ...waiting,
            mayBeDone: waiting.mayBeDone === true || input.mayBeDone !== false,
          })),
        );
        return this.deactivate();
      case 'failed':
        return this.failed(input.failure);
      case 'lost':
        this.isLost = this.phase !== 'idle' && this.phase !== 'activating';
        if (this.phase === 'ready') this.forget();
        return;
      case 'reload':
        if (this.phase === 'ready') this.reload();
        return;
      case 'passivate':
        if (this.phase === 'ready' && this.waiting.length === 0) this.deactivate();
        return;
    }
  }

  private submit(command: SubmittedCommand): void {
    const limit = this.options.maxWaiting ?? defaultMaxWaiting;
    if (this.waiting.length < limit) {
      this.waiting.push({ ...command, attempts: 0 });
      return;
    }
    const facts = { waiting: limit };
    const message = 'too many pending requests for this network';
    this.answer(command.id, refuse('overloaded', message, { facts }), 0);
  }

  private loaded(content: NetworkContent | null, isCurrent: boolean, now: Now): void {
    this.enter('loading', 'ready');
    if (!isCurrent || this.isLost) return this.forget();
    if (content === null) {
      for (const { id } of this.waiting.splice(0)) {
        const facts = { network: this.options.networkId };
        const message = 'the network has been deleted';
        this.answer(id, refuse('network_not_found', message, { field: 'network', facts }), 0);
      }
      return this.deactivate();
    }
    // How long an address has already rested is unknown without trusting clocks, so its rest starts again.
    this.view = new NetworkView(content, now.monotonicMs + this.options.restMs);
    this.unattached.reset(this.view.unattached(), now.monotonicMs);
    this.isFresh = true;
  }

  private committed(revision: number, { monotonicMs }: Now): void {
    this.enter('committing', 'ready');
    this.view?.settle(revision, monotonicMs + this.options.restMs);
    const undecided: Waiting[] = [];
    for (const { waiting, outcome } of this.decided.splice(0)) {
      // The commit has verified the keys that an answer depends on, but not that no address is free: others may have released some since
      // the view was read.
      if (outcome.ok || this.isFresh || outcome.refusal.code !== 'pool_exhausted')
        this.answer(waiting.id, outcome, revision);
      else undecided.push(waiting);
      if (outcome.ok && waiting.command.kind === 'allocate') {
        for (const { endpointId } of waiting.command.requests)
          this.unattached.add(endpointId, monotonicMs);
      }
    }
    this.waiting.unshift(...undecided);
    this.isFresh = false;
    if (this.isLost) this.forget();
    else if (undecided.length > 0) this.reload();
  }

  private rejected(): void {
    this.enter('committing', 'ready');
    this.unattached.restore();
    const again = this.decided.splice(0).map(({ waiting }) => waiting);
    this.waiting.unshift(...again.map((one) => ({ ...one, attempts: one.attempts + 1 })));
    this.compared = this.batch?.compared() ?? [];
    this.view?.rollBack(0);
    this.isFresh = false;
    if (this.isLost) this.forget();
    else this.rereadCompared();
  }

  /** Commits each command separately, to find the invalid one. */
  private refused(failure: unknown): void {
    this.enter('committing', 'ready');
    this.unattached.restore();
    const decided = this.decided.splice(0).map(({ waiting }) => waiting);
    const [only] = decided;
    if (decided.length === 1 && only !== undefined) {
      this.effects.push({ type: 'fail', id: only.id, failure });
    } else this.waiting.unshift(...decided.map((waiting) => ({ ...waiting, isAlone: true })));
    this.view?.rollBack(0);
    this.isFresh = false;
    if (this.isLost) this.forget();
  }

  /** Reads the compared keys, since at least one of them has changed. */
  private rereadCompared(): void {
    const { fence, options } = this;
    if (fence === null) throw new Error('a batch needs a fence');
    this.phase = 'rereading';
    const own = [fence.key, keys.network(options.networkId)];
    this.effects.push({ type: 'reread', keys: [...own, ...this.compared.map(({ key }) => key)] });
  }

  private reread(found: readonly KeyValue[], now: Now): void {
    this.enter('rereading', 'ready');
    const { view, fence, options } = this;
    if (this.isLost || view === null || fence === null) return this.forget();
    const byKey = new Map(found.map((kv) => [kv.key, kv]));
    if ((byKey.get(fence.key)?.createRevision ?? 0) !== fence.value) return this.forget();
    // An outdated condition explains the rejection, which then does not count against the others.
    if (this.refuseOutdated(byKey))
      this.waiting = this.waiting.map((one) => ({ ...one, attempts: 0 }));
    this.refuseOftenRejected();
    if (this.waiting.some(({ attempts }) => attempts >= attemptsBeforeLoad)) return this.reload();
    const network = byKey.get(keys.network(options.networkId));
    if (network?.modRevision !== view.networkRevision) return this.reload();
    for (const { kind, id, key } of this.compared) {
      const kv = byKey.get(key);
      if (kind === 'address') view.refreshAddress(id, kv, now.monotonicMs + options.restMs);
      else if (kind === 'mac') view.refreshMac(id, kv);
      else if (kind !== 'condition') view.endpoints.refresh(kind, id, kv);
    }
  }

  private refuseOftenRejected(): void {
    for (const { id } of this.waiting.filter(({ attempts }) => attempts >= maxAttempts))
      this.answer(id, refuse('fenced', 'too many concurrent changes: try again'), 0);
    this.waiting = this.waiting.filter(({ attempts }) => attempts < maxAttempts);
  }

  /**
   * Refuses commands whose conditions no longer hold, since only their caller can decide again.
   * Returns whether there was one.
   */
  private refuseOutdated(found: ReadonlyMap<string, KeyValue>): boolean {
    const countBefore = this.waiting.length;
    const isMet = ({ key, revision }: { key: string; revision: number }): boolean =>
      (found.get(key)?.modRevision ?? 0) === revision;
    const read = new Set(this.compared.map(({ key }) => key));
    this.waiting = this.waiting.filter(({ id, command }) => {
      const failed = command.conditions?.find((one) => read.has(one.key) && !isMet(one));
      if (failed === undefined) return true;
      const message = 'A record that the request depends on has changed';
      this.answer(id, refuse('precondition_failed', message, { facts: { key: failed.key } }), 0);
      return false;
    });
    return this.waiting.length < countBefore;
  }

  private failed(failure: unknown): void {
    const wasLoading = this.phase === 'loading' || this.phase === 'rereading';
    if (!wasLoading) this.enter('activating', 'idle');
    for (const { id, mayBeDone } of this.waiting.splice(0)) {
      const message = 'The outcome of the request is unknown';
      if (mayBeDone === true) this.answer(id, refuse('unknown_outcome', message), 0);
      else this.effects.push({ type: 'fail', id, failure });
    }
    if (wasLoading) this.deactivate();
  }

  private advance(now: Now): void {
    if (this.waiting.length === 0) return;
    if (this.phase === 'idle') {
      this.phase = 'activating';
      this.effects.push({ type: 'activate' });
    } else if (this.phase === 'ready') this.beginBatch(now);
  }

  private beginBatch(now: Now): void {
    const { view, fence, fencing } = this;
    if (view === null || fence === null) throw new Error('a batch needs a view and a fence');
    const { restMs, maxOperations } = this.options;
    const { wallMs, monotonicMs } = now;
    const clock = { now: wallMs, monotonicMs, restMs };
    const batch = new Batch(view, { fence, fencing, maxOperations, ...clock });
    let next = this.waiting[0];
    for (; next !== undefined; next = this.waiting[0]) {
      if (next.deadlineMs <= now.monotonicMs) {
        const message = 'The request timed out before it was processed';
        // An earlier attempt may have been committed. For address requests this does not matter, since repeating them gives the same
        // addresses.
        const { kind } = next.command;
        const isAddressRequest = kind === 'allocate' || kind === 'release';
        const isOutcomeKnown = isAddressRequest && next.mayBeDone !== true;
        const code = isOutcomeKnown ? 'deadline_exceeded' : 'unknown_outcome';
        this.answer(next.id, refuse(code, message), 0);
      } else {
        if (next.isAlone === true && this.decided.length > 0) break;
        const outcome = batch.run(next.command);
        if (outcome === null) break;
        this.decided.push({ waiting: next, outcome });
      }
      this.waiting.shift();
      if (next.isAlone === true) break;
    }
    if (this.decided.length === 0) return;
    batch.recordUnattached(
      this.unattached.takeDue(now.monotonicMs, batch.room / comparisonsPerUnattached),
    );
    batch.sweep();
    this.phase = 'committing';
    this.batch = batch;
    this.effects.push({ type: 'commit', transaction: batch.transaction() });
  }

  private reload(): void {
    this.phase = 'loading';
    this.view = null;
    this.effects.push({ type: 'load' });
  }

  private deactivate(): void {
    this.forget();
    this.phase = 'deactivating';
    this.effects.push({ type: 'deactivate' });
  }

  private forget(): void {
    this.phase = 'idle';
    this.view = null;
    this.fence = null;
    this.fencing = 0;
    this.isLost = false;
    this.isFresh = false;
  }

  private answer(id: number, outcome: Outcome<CommandReply>, revision: number): void {
    this.effects.push({ type: 'answer', id, outcome, revision });
  }

  private enter(from: Phase, to: Phase): void {
    if (this.phase !== from) throw new Error(`expected to be ${from}, not ${this.phase}`);
    this.phase = to;
  }
}
