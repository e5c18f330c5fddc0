// The store on an external etcd instead of Skein's managers.

import { KVService, type RangeRequest as EtcdRange } from '@skein/etcd-protocol';
import type { KeyValue, Operation } from '@skein/contracts';
import { requestFault, spanFault, type StoreRequest } from '@skein/store';
import type {
  CallOptions,
  DeleteRequest,
  GrantLeaseRequest,
  PutRequest,
  RangeReply,
  RangeRequest,
  Store,
  TransactionReply,
  TransactionRequest,
  Watch,
  WatchRequest,
} from '@skein/store-client';
import { systemTime } from '@skein/machine';
import type { Time } from '@skein/basics';
import { EtcdConnection, type EtcdConnectionOptions } from './connection';
import { EtcdLeases } from './etcd-leases';
import { EtcdWatch } from './etcd-watch';
import { EtcdWrites } from './etcd-writes';
import { anything } from './etcd-event-stream';
import { hasWrites } from './markers';
import { originKey } from './origin';
import { maxEtcdOperations, refuseFault, refuseLarge } from './request-limits';
import { Retries } from './retries';
import { SharedEvents } from './shared-events';
import { revisionOf, Wire } from './wire';
import { WriteSlots } from './write-slots';

export interface EtcdStoreOptions extends EtcdConnectionOptions {
  /** Put before every key. */
  readonly prefix?: string;
  /** Default 5 s. */
  readonly timeoutMs?: number;
  /** Returns a text that was never returned before, by any process. */
  readonly newId?: () => string;
}

const defaultTimeoutMs = 5_000;

export class EtcdStore implements Store {
  readonly maxOperations = maxEtcdOperations;
  readonly connection: EtcdConnection;
  /** The cheapest read that etcd permits to the user of this cluster. */
  readonly probe: EtcdRange;
  readonly #wire: Wire;
  readonly #time: Time;
  readonly #retries: Retries;
  readonly #slots: WriteSlots;
  readonly #writes: EtcdWrites;
  readonly #leases: EtcdLeases;
  readonly #events: SharedEvents;
  readonly #watches = new Set<EtcdWatch>();
  /** The marker that is being written for watches. */
  #marker: Promise<number> | undefined;

  constructor(options: EtcdStoreOptions) {
    const { time = systemTime, random = Math.random, prefix = '' } = options;
    const { newId = () => crypto.randomUUID(), timeoutMs = defaultTimeoutMs } = options;
    const wire = new Wire(prefix);
    const connection = new EtcdConnection({ ...options, originKey: wire.keyOf(originKey) });
    const retries = new Retries(time, random, timeoutMs);
    const slots = new WriteSlots(connection, time, newId);
    this.connection = connection;
    this.probe = wire.range(anything);
    this.#wire = wire;
    this.#time = time;
    this.#retries = retries;
    this.#slots = slots;
    this.#writes = new EtcdWrites({ connection, wire, time, retries, slots, store: this });
    this.#leases = new EtcdLeases({ connection, wire, retries, newId, store: this });
    this.#events = new SharedEvents({
      connection,
      wire,
      time,
      range: (each) => this.range(each),
      writeMarker: () => this.#writeMarker(),
    });
    connection.onRevision = (revision) => this.#events.expect(Number(revision));
  }

  async get(key: string, options?: CallOptions): Promise<KeyValue | undefined> {
    return (await this.range({ key }, options)).kvs[0];
  }

  async range(request: RangeRequest, options?: CallOptions): Promise<RangeReply> {
    refuseFault(spanFault(request));
    const encoded = this.#wire.range(request);
    const response = await this.#retries.read(options, (timeoutMs) =>
      this.connection.call(KVService.range, encoded, timeoutMs),
    );
    return { revision: revisionOf(response), ...this.#wire.found(response) };
  }

  async put(request: PutRequest, options?: CallOptions) {
    refuseFault(requestFault({ type: 'put', ...request } as StoreRequest));
    const { revision, result } = await this.#single({ type: 'put', ...request }, options);
    const { previous } = result as { previous?: KeyValue };
    return { revision, ...(previous === undefined ? {} : { previous }) };
  }

  async delete(request: DeleteRequest, options?: CallOptions) {
    refuseFault(requestFault({ type: 'delete', ...request } as StoreRequest));
    const { revision, result } = await this.#single({ type: 'delete', ...request }, options);
    const { deleted, previous } = result as { deleted: number; previous?: KeyValue[] };
    return { revision, deleted, ...(previous === undefined ? {} : { previous }) };
  }

  async txn(request: TransactionRequest, options?: CallOptions): Promise<TransactionReply> {
    const { compare = [], success = [], failure = [] } = request;
    const whole = { compare, success, failure };
    refuseFault(requestFault({ type: 'txn', ...whole } as StoreRequest));
    refuseLarge(whole);
    if (hasWrites([...success, ...failure])) return this.#writes.run(whole, options);
    const encoded = this.#wire.transaction(whole);
    const response = await this.#retries.read(options, (timeoutMs) =>
      this.connection.call(KVService.txn, encoded, timeoutMs),
    );
    return this.#wire.reply(response, whole, revisionOf(response));
  }

  grantLease(request: GrantLeaseRequest, options?: CallOptions) {
    return this.#leases.grant(request, options);
  }

  keepAlive(lease: string, options?: CallOptions) {
    return this.#leases.keepAlive(lease, options);
  }

  revokeLease(lease: string, options?: CallOptions) {
    return this.#leases.revoke(lease, options);
  }

  leases(options?: CallOptions) {
    return this.#leases.list(options);
  }

  /** Throws `lease_not_found`. */
  leaseTimeToLive(lease: string, options?: CallOptions) {
    return this.#leases.timeToLive(lease, options);
  }

  watch(request: WatchRequest): Watch {
    const watch: EtcdWatch = new EtcdWatch(request, {
      events: this.#events,
      time: this.#time,
      range: (each) => this.range(each),
      onClosed: () => this.#watches.delete(watch),
    });
    this.#watches.add(watch);
    return watch;
  }

  /** Ends its watches and deletes its markers. */
  async close(): Promise<void> {
    for (const watch of [...this.#watches]) watch.close();
    await this.#slots.close();
    this.connection.close();
  }

  async #single(operation: Operation, options: CallOptions | undefined) {
    const request = { compare: [], success: [operation], failure: [] };
    const { revision, results } = await this.#writes.run(request, options);
    return { revision, result: results[0] };
  }

  /** One marker is enough for all watches. Returns its revision. */
  #writeMarker(): Promise<number> {
    this.#marker ??= this.#writes
      .run({ compare: [], success: [], failure: [] })
      .then(({ revision }) => revision)
      .finally(() => (this.#marker = undefined));
    return this.#marker;
  }
}
