// The store in a cluster, reached through the current leader. Each write carries a number, so that it can be repeated until it is answered
// and is still executed once. Watches continue after a change of leader.

import {
  batchedContracts,
  type BatchedType,
  closeWatchContract,
  grantLeaseContract,
  keepAliveContract,
  leaderChangedEvent,
  leasesContract,
  maxOperations,
  ownLeases,
  revokeLeaseContract,
  subjectPrefix,
  watchContract,
  watchProgressContract,
  type Contract,
  type transactionContract,
  type KeyValue,
  type ReplyOf,
  type RequestOf,
} from '@skein/contracts';
import {
  Deadline,
  type Messenger,
  type OnBehalfOf,
  type RequestOptions,
  type Subscription,
} from '@skein/messaging';
import { systemTime } from '@skein/machine';
import type { Time } from '@skein/basics';
import type { Once } from '@skein/store';
import { Batcher, type BatcherPorts } from './batcher';
import { callWithRetry, LeaderSignal, OnceNumbers, type RetriedCall } from './retry';
import type {
  CallOptions,
  DeleteRequest,
  GrantLeaseRequest,
  PutRequest,
  RangeRequest,
  Store,
  TransactionRequest,
  Watch,
  WatchRequest,
} from './store';
import { ClientWatch } from './watch-client';

export interface StoreClientOptions {
  /** Default 5 s. */
  readonly timeoutMs?: number;
  /**
   * False: each call is a message of its own. Default: the calls of one iteration share a message.
   */
  readonly batching?: boolean;
  /** Default: the system clock, which batching always uses. */
  readonly time?: Time;
  /** Returns a number in [0, 1). Varies the delays between attempts. Default: `Math.random`. */
  readonly random?: () => number;
  /** Must never be reused, since the store recognizes repeated writes by it. Default: a random id. */
  readonly clientId?: string;
}

export type StoreMessenger = Pick<Messenger, 'request' | 'subscribeEvent' | 'subscribeBytes'>;

const defaultTimeoutMs = 5_000;
/** Opening a watch is a short request, which the watch itself repeats. */
const openTimeoutMs = 1_000;

/** Writes of which the store recognizes repetitions. */
export type NumberedContract =
  | typeof transactionContract
  | typeof grantLeaseContract
  | typeof revokeLeaseContract;

type Batched<T extends BatchedType> = RequestOf<(typeof batchedContracts)[T]>;

export class StoreClient implements Store {
  readonly maxOperations = maxOperations;
  private readonly clientId: string;
  private readonly once: OnceNumbers;
  private readonly time: Time;
  private readonly random: () => number;
  private readonly signal = new LeaderSignal();
  private readonly batchers: { readonly reads: Batcher; readonly writes: Batcher } | null;
  private readonly watches = new Set<ClientWatch>();
  private readonly subscription: Subscription;
  private watchCount = 0;

  constructor(
    private readonly messenger: StoreMessenger,
    private readonly options: StoreClientOptions = {},
  ) {
    this.clientId = options.clientId ?? crypto.randomUUID();
    this.once = new OnceNumbers(this.clientId);
    this.time = options.time ?? systemTime;
    this.random = options.random ?? Math.random;
    const ports: BatcherPorts = {
      request: (contract, body, deadline, onBehalf) =>
        messenger.request(contract, body, { deadline, ...onBehalf }),
    };
    this.batchers =
      options.batching === false
        ? null
        : { reads: new Batcher(ports, false), writes: new Batcher(ports, true) };
    this.subscription = messenger.subscribeEvent(leaderChangedEvent, ({ leaderId }) => {
      if (leaderId === null) return;
      this.batchers?.reads.leaderChanged();
      this.batchers?.writes.leaderChanged();
      this.signal.raise();
    });
  }

  static connect(messenger: StoreMessenger, options: StoreClientOptions = {}): StoreClient {
    return new StoreClient(messenger, options);
  }

  async get(key: string, options?: CallOptions): Promise<KeyValue | undefined> {
    return (await this.range({ key }, options)).kvs[0];
  }

  range(request: RangeRequest, options: CallOptions = {}) {
    return this.batchable('range', request, this.deadlineOf(options), options);
  }

  put(request: PutRequest, options?: CallOptions) {
    return this.batchableWrite('put', request, options);
  }

  delete(request: DeleteRequest, options?: CallOptions) {
    return this.batchableWrite('delete', request, options);
  }

  txn(request: TransactionRequest, options?: CallOptions) {
    return this.batchableWrite('txn', request, options);
  }

  grantLease(request: GrantLeaseRequest, options?: CallOptions) {
    const requestFor = (once: Once) => {
      const { lease = ownLeases.client(once.client, once.sequence) } = request;
      return { ...request, lease, once };
    };
    return this.write(grantLeaseContract, requestFor, options);
  }

  keepAlive(lease: string, options?: CallOptions) {
    return this.ask(keepAliveContract, { lease }, options);
  }

  revokeLease(lease: string, options?: CallOptions) {
    return this.write(revokeLeaseContract, (once) => ({ lease, once }), options);
  }

  leases(options?: CallOptions) {
    return this.ask(leasesContract, {}, options);
  }

  /** A user's write, which the store treats differently from Skein's own. */
  writeForUser<C extends NumberedContract>(
    contract: C,
    request: RequestOf<C>,
    options: RequestOptions,
  ): Promise<ReplyOf<C>> {
    const sent = { ...options, timeoutMs: undefined, forUser: true };
    return this.once.run((once) => {
      const send = (deadline: Deadline) =>
        this.messenger.request(contract, { ...request, once }, { ...sent, deadline });
      return this.retry(send, this.deadlineOf(options), true);
    });
  }

  /** Any other request to the leader that may be repeated. */
  ask<C extends Contract>(
    contract: C,
    request: RequestOf<C>,
    options: CallOptions = {},
  ): Promise<ReplyOf<C>> {
    return this.retry(this.sender(contract, request, options), this.deadlineOf(options), false);
  }

  watch(request: WatchRequest): Watch {
    this.watchCount += 1;
    const id = `${this.clientId}-${this.watchCount}`;
    const watch: ClientWatch = new ClientWatch(request, {
      messenger: this.messenger,
      time: this.time,
      signal: this.signal,
      id,
      deliver: `${subjectPrefix}.watch.${this.clientId}.${this.watchCount}`,
      open: (opening) => this.ask(watchContract, opening, { timeoutMs: openTimeoutMs }),
      askProgress: (open) => this.tell(watchProgressContract, open),
      close: (open) => this.tell(closeWatchContract, open),
      onClosed: () => this.watches.delete(watch),
    });
    this.watches.add(watch);
    return watch;
  }

  /** Closes all watches. Calls in progress continue. */
  close(): void {
    for (const watch of [...this.watches]) watch.close();
    this.subscription.unsubscribe();
  }

  /** Best effort: a watch that is not renewed expires, and progress is also sent without being asked for. */
  private tell(
    contract: typeof closeWatchContract | typeof watchProgressContract,
    watch: string,
  ): void {
    this.messenger.request(contract, { watch }, { timeoutMs: 500 }).catch(() => undefined);
  }

  private write<C extends Contract>(
    contract: C,
    requestFor: (once: Once) => RequestOf<C>,
    options: CallOptions = {},
  ): Promise<ReplyOf<C>> {
    const deadline = this.deadlineOf(options);
    return this.once.run((once) =>
      this.retry(this.sender(contract, requestFor(once), options), deadline, true),
    );
  }

  private batchableWrite<T extends BatchedType>(
    type: T,
    request: Batched<T>,
    options: CallOptions = {},
  ) {
    const deadline = this.deadlineOf(options);
    return this.once.run((once) => this.batchable(type, { ...request, once }, deadline, options));
  }

  private batchable<T extends BatchedType>(
    type: T,
    request: Batched<T>,
    deadline: Deadline,
    options: CallOptions,
  ): Promise<ReplyOf<(typeof batchedContracts)[T]>> {
    const isWrite = type !== 'range';
    const batcher = isWrite ? this.batchers?.writes : this.batchers?.reads;
    if (batcher === undefined)
      return this.retry(this.sender(batchedContracts[type], request, options), deadline, isWrite);
    const onBehalf = behalfOf(options);
    return this.retry((limit) => batcher.send(type, request, limit, onBehalf), deadline, isWrite);
  }

  /** Returns a function that sends the request as a message of its own. */
  private sender<C extends Contract>(contract: C, request: RequestOf<C>, options: CallOptions) {
    const onBehalf = behalfOf(options);
    return (deadline: Deadline) =>
      this.messenger.request(contract, request, { deadline, ...onBehalf });
  }

  private retry<Reply>(send: RetriedCall<Reply>['send'], deadline: Deadline, isWrite: boolean) {
    const { signal, time, random } = this;
    return callWithRetry({ send, deadline, isWrite, signal, time, random });
  }

  private deadlineOf({ timeoutMs, context }: CallOptions): Deadline {
    const ms = timeoutMs ?? this.options.timeoutMs ?? defaultTimeoutMs;
    const own = Deadline.after(ms, () => this.time.monotonicMs());
    return context === undefined ? own : Deadline.earlier(own, context.deadline);
  }
}

function behalfOf({ context, onBehalf }: CallOptions): OnBehalfOf {
  if (onBehalf !== undefined || context === undefined) return onBehalf ?? {};
  return { requestId: context.requestId, alsoFor: context.alsoFor };
}
