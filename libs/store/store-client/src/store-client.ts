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
import { Batcher, type BatcherPorts } from './batcher';
import { callWithRetry, LeaderSignal, OnceNumbers, type Once } from './retry';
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
  /** False: each call is a message of its own. Default: the calls of one turn share a message. */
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
    return this.batchable('range', request, this.deadlineOf(options), options, false);
  }

  put(request: PutRequest, options?: CallOptions) {
    return this.batchableWrite('put', (once) => ({ ...request, once }), options);
  }

  delete(request: DeleteRequest, options?: CallOptions) {
    return this.batchableWrite('delete', (once) => ({ ...request, once }), options);
  }

  txn(request: TransactionRequest, options?: CallOptions) {
    return this.batchableWrite('txn', (once) => ({ ...request, once }), options);
  }

  grantLease(request: GrantLeaseRequest, options?: CallOptions) {
    const requestFor = (once: Once) => {
      const { lease = ownLeases.client(once.client, once.sequence) } = request;
      return { ...request, lease, once };
    };
    return this.write(grantLeaseContract, requestFor, options);
  }

  keepAlive(lease: string, options?: CallOptions) {
    return this.read(keepAliveContract, { lease }, options);
  }

  revokeLease(lease: string, options?: CallOptions) {
    return this.write(revokeLeaseContract, (once) => ({ lease, once }), options);
  }

  leases(options?: CallOptions) {
    return this.read(leasesContract, {}, options);
  }

  /** A user's write, which the store treats differently from Skein's own. */
  writeForUser<C extends NumberedContract>(
    contract: C,
    request: RequestOf<C>,
    options: RequestOptions,
  ): Promise<ReplyOf<C>> {
    return this.once.run((once) =>
      callWithRetry({
        send: (deadline) =>
          this.messenger.request(
            contract,
            { ...request, once },
            { ...options, timeoutMs: undefined, deadline, forUser: true },
          ),
        deadline: this.deadlineOf(options),
        signal: this.signal,
        isWrite: true,
        time: this.time,
        random: this.random,
      }),
    );
  }

  /** Any other request to the leader that may be repeated. */
  ask<C extends Contract>(
    contract: C,
    request: RequestOf<C>,
    options?: CallOptions,
  ): Promise<ReplyOf<C>> {
    return this.read(contract, request, options);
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
      open: (opening) => this.read(watchContract, opening, { timeoutMs: openTimeoutMs }),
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

  private read<C extends Contract>(
    contract: C,
    request: RequestOf<C>,
    options: CallOptions = {},
  ): Promise<ReplyOf<C>> {
    return this.call(contract, request, this.deadlineOf(options), options, false);
  }

  private write<C extends Contract>(
    contract: C,
    requestFor: (once: Once) => RequestOf<C>,
    options: CallOptions = {},
  ): Promise<ReplyOf<C>> {
    const deadline = this.deadlineOf(options);
    return this.once.run((once) => this.call(contract, requestFor(once), deadline, options, true));
  }

  private batchableWrite<T extends BatchedType>(
    type: T,
    requestFor: (once: Once) => Batched<T>,
    options: CallOptions = {},
  ): Promise<ReplyOf<(typeof batchedContracts)[T]>> {
    const deadline = this.deadlineOf(options);
    return this.once.run((once) => this.batchable(type, requestFor(once), deadline, options, true));
  }

  private batchable<T extends BatchedType>(
    type: T,
    request: Batched<T>,
    deadline: Deadline,
    options: CallOptions,
    isWrite: boolean,
  ): Promise<ReplyOf<(typeof batchedContracts)[T]>> {
    const batcher = isWrite ? this.batchers?.writes : this.batchers?.reads;
    if (batcher === undefined) {
      return this.call(batchedContracts[type], request, deadline, options, isWrite);
    }
    const onBehalf = behalfOf(options);
    return callWithRetry({
      send: (attemptDeadline) => batcher.send(type, request, attemptDeadline, onBehalf),
      deadline,
      signal: this.signal,
      isWrite,
      time: this.time,
      random: this.random,
    });
  }

  private call<C extends Contract>(
    contract: C,
    request: RequestOf<C>,
    deadline: Deadline,
    options: CallOptions,
    isWrite: boolean,
  ): Promise<ReplyOf<C>> {
    const onBehalf = behalfOf(options);
    return callWithRetry({
      send: (attemptDeadline) =>
        this.messenger.request(contract, request, { deadline: attemptDeadline, ...onBehalf }),
      deadline,
      signal: this.signal,
      isWrite,
      time: this.time,
      random: this.random,
    });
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
