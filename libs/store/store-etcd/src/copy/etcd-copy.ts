// Copies the state of a cluster into an etcd, and reads it from there. Works without Skein's services, and must be the only writer. Only
// what differs is written, so that an interrupted copy continues, and a repeated one finds nothing left to do.

import { isUtf8 } from 'node:buffer';
import { setTimeout as delay } from 'node:timers/promises';
import {
  KVService,
  LeaseService,
  PutRequest,
  RangeRequest,
  valueBytes,
  type KeyValue as EtcdKeyValue,
  type RequestOp,
  type ResponseHeader,
} from '@skein/etcd-protocol';
import { SkeinError, stateRoot, withRetry, type KeyValue } from '@skein/contracts';
import type { Method } from '../channel';
import { EtcdConnection, type EtcdConnectionOptions } from '../connection';
import { undefinedIfDenied } from '../failures';
import { isOwnLeaseId, leaseNameOf } from '../lease-ids';
import { markerRoot } from '../markers';
import { decodeOrigin, originKey, revisionsOf, type Origin } from '../origin';
import { Wire } from '../wire';
import { isAbandoned } from '../write-slots';
import { isCopied, refuseLarge, type CopiedLease, type StoreContent } from './content';
import { LeaseNames } from './lease-names';

/** etcd's default for a request, less what surrounds a value. */
const maxPutBytes = 1.5 * 1_024 * 1_024 - 1_024;
const batchBytes = 512 * 1_024;
/** Of the 128 that etcd accepts. */
const batchOperations = 120;
const batchesAtOnce = 8;
const pageBytes = 8 * 1_024 * 1_024;
const timeoutMs = 10_000;
/** Requests are repeated for so long, since they may be done twice. */
const retryForMs = 30_000;
/** As when a backup is restored: also above revisions that only a lost manager had. */
const revisionsSkipped = 1_000_000;

export type OnProgress = (done: number, total: number) => void;

/** What an etcd has of a cluster. */
export interface EtcdContent extends StoreContent {
  /** Absent if the cluster was not copied there. */
  readonly origin: Origin | undefined;
  /** Services that use it now. */
  readonly users: number;
  /** Revision of etcd itself. */
  readonly etcdRevision: number;
}

interface Difference {
  readonly put: readonly KeyValue[];
  readonly deleted: readonly string[];
}

export class EtcdCopy {
  readonly #connection: EtcdConnection;
  readonly #wire: Wire;
  private readonly prefix: string;

  constructor({ prefix, ...options }: EtcdConnectionOptions & { readonly prefix: string }) {
    this.#connection = new EtcdConnection(options);
    this.#wire = new Wire(prefix);
    this.prefix = prefix;
  }

  close(): void {
    this.#connection.close();
  }

  /** Everything below the prefix at one revision, with the revisions that Skein's services see. */
  async read(onProgress: OnProgress = () => undefined): Promise<EtcdContent> {
    const { found, etcdRevision } = await this.#readKeys(onProgress);
    const record = found.find(({ key }) => this.#wire.textOf(key) === originKey);
    const origin = decodeOrigin(record);
    const revisions = revisionsOf(record);
    const header = { revision: BigInt(etcdRevision) } as ResponseHeader;
    revisions.fromEtcd({ header, kvs: found });
    const unreadable = found.find(({ key }) => !isUtf8(key));
    if (unreadable !== undefined) {
      const message = `Key '${unreadable.key.toString('latin1')}' is not valid UTF-8: delete it, then copy again`;
      throw new SkeinError('key_invalid', message, { field: 'from' });
    }
    const kvs = found.map((kv) => this.#wire.keyValue(kv));
    const copied = kvs.filter(({ key }) => isCopied(key));
    const names = new LeaseNames(this.prefix, origin?.leases ?? [], copied, Date.now());
    const nameOf = (lease: string): string => names.nameOf(BigInt(`0x${lease}`));
    return {
      origin,
      settings: origin?.settings,
      etcdRevision,
      revision: Number(header.revision),
      users: await this.#users(kvs),
      kvs: copied.map(({ lease, ...kv }) =>
        lease === undefined ? kv : { ...kv, lease: nameOf(lease) },
      ),
      leases: await this.#leases(copied, nameOf),
    };
  }

  /** Throws unless `found` is the whole state of a cluster, which nothing changes. */
  demandSource({ origin, users, kvs }: EtcdContent): void {
    if (users > 0) throw inUse('from', users);
    const isCluster = kvs.some(({ key }) => key.startsWith(stateRoot));
    if (isCluster && origin?.isComplete !== false) return;
    const message = isCluster
      ? 'The cluster was copied into this etcd only in part: copy it from the complete store'
      : 'The etcd contains no cluster: check the address and the prefix';
    throw new SkeinError('invalid_request', message, { field: 'from' });
  }

  /** Throws if writing there could harm another cluster, or if etcd can't hold the content. Changes nothing. */
  demandRoom(found: EtcdContent, wanted: StoreContent, clusterId: string): void {
    if (found.users > 0) throw inUse('to', found.users);
    if (found.origin?.clusterId !== clusterId) this.#refuseOthers(found, wanted);
    const large = wanted.kvs.filter(({ key, value }) => {
      return this.#wire.keyOf(key).length + valueBytes(value).length > maxPutBytes;
    });
    refuseLarge(large, `${maxPutBytes} bytes for a key with its value`);
  }

  /** Makes the etcd equal to `wanted`. Services can use it only after the last copy, when nothing changes `wanted` any more. */
  async write(
    wanted: StoreContent,
    { clusterId, isLast }: { readonly clusterId: string; readonly isLast: boolean },
    onProgress: OnProgress = () => undefined,
  ): Promise<void> {
    const found = await this.read();
    this.demandRoom(found, wanted, clusterId);
    const origin: Origin = {
      clusterId,
      offset: Math.max(0, wanted.revision + revisionsSkipped - found.etcdRevision),
      isComplete: false,
      settings: wanted.settings,
      leases: wanted.leases
        .map(({ lease }) => lease)
        .filter((name) => !/^[0-9a-f]{16}$/.test(name)),
    };
    await this.#putOrigin(origin);
    for (const lease of wanted.leases) await this.#grant(lease);
    const { put, deleted } = this.#difference(found, wanted);
    const operations = [
      ...deleted.map((key) => ({
        requestDeleteRange: { ...this.#wire.spanOf({ key }), prevKv: false },
      })),
      ...put.map((kv) => this.#wire.operation({ type: 'put', ...putOf(kv) })),
    ];
    await this.#run(operations, onProgress);
    const left = this.#difference(await this.read(), wanted);
    const keys = [...left.put.map(({ key }) => key), ...left.deleted];
    if (keys.length > 0) {
      const facts = { keys: keys.slice(0, 10) };
      const message = 'Something else writes into the new store: stop it, then copy again';
      throw new SkeinError('unavailable', message, { facts });
    }
    if (isLast) await this.#putOrigin({ ...origin, isComplete: true });
  }

  /** Keys of other programs in an etcd without a prefix are left alone. */
  #difference(found: StoreContent, wanted: StoreContent): Difference {
    const stampOf = ({ value, lease = '' }: KeyValue): string =>
      `${lease === '' ? '' : this.#wire.leaseIdOf(lease)} ${value}`;
    const stamps = new Map(found.kvs.map((kv) => [kv.key, stampOf(kv)]));
    const put = wanted.kvs.filter((kv) => stamps.get(kv.key) !== stampOf(kv));
    for (const { key } of wanted.kvs) stamps.delete(key);
    const isOwn = (key: string): boolean => this.prefix !== '' || key.startsWith(stateRoot);
    return { put, deleted: [...stamps.keys()].filter(isOwn) };
  }

  #refuseOthers(found: EtcdContent, wanted: StoreContent): void {
    const values = new Map(wanted.kvs.map(({ key, value }) => [key, value]));
    const other = found.kvs.find(({ key, value }) => {
      return key.startsWith(stateRoot) || (values.get(key) ?? value) !== value;
    });
    if (other === undefined) return;
    const all = JSON.stringify(this.prefix + stateRoot);
    const message = `The etcd contains data of another cluster, such as '${other.key}'. Use another prefix (etcd://HOST:PORT/PREFIX), or delete the old data: etcdctl del --prefix ${all}`;
    throw new SkeinError('invalid_request', message, { field: 'to', facts: { key: other.key } });
  }

  async #readKeys(onProgress: OnProgress) {
    const { key: first, rangeEnd } = this.#wire.spanOf({ key: '', prefix: true });
    const found: EtcdKeyValue[] = [];
    let revision = 0n;
    let limit = 64;
    for (let key = first; ;) {
      const request = RangeRequest.fromPartial({ key, rangeEnd, limit: BigInt(limit), revision });
      const page = await this.#call(KVService.range, request);
      revision ||= page.header?.revision ?? 0n;
      found.push(...page.kvs);
      onProgress(found.length, found.length - page.kvs.length + Number(page.count));
      const last = page.kvs.at(-1);
      if (!page.more || last === undefined) return { found, etcdRevision: Number(revision) };
      key = Buffer.concat([last.key, Buffer.from([0])]);
      const bytes = page.kvs.reduce((sum, kv) => sum + kv.key.length + kv.value.length, 1);
      limit = Math.max(1, Math.min(4_096, Math.floor((pageBytes * page.kvs.length) / bytes)));
    }
  }

  /** Those with copied keys, and those of users without keys, which `skein lease list` shows too. */
  async #leases(
    kvs: readonly KeyValue[],
    nameOf: (lease: string) => string,
  ): Promise<CopiedLease[]> {
    const used = new Set(kvs.flatMap(({ lease }) => lease ?? []));
    const { leaseLeases, leaseTimeToLive } = LeaseService;
    // etcd may refuse the list, or the keys of a lease, if other users have keys with leases.
    const listed = await this.#call(leaseLeases, {}).catch(undefinedIfDenied);
    const ids =
      listed?.leases.map(({ ID }) => ID) ?? [...used].map((each) => this.#wire.leaseIdOf(each));
    const found: CopiedLease[] = [];
    for (const ID of ids) {
      const isUsed = used.has(leaseNameOf(ID));
      if (!isUsed && isOwnLeaseId(ID)) continue;
      const request = { ID, keys: !isUsed };
      const lease = await this.#call(leaseTimeToLive, request).catch(undefinedIfDenied);
      if (lease === undefined || lease.TTL < 0n || lease.keys.length > 0) continue;
      const { TTL, grantedTTL } = lease;
      const seconds = isOwnLeaseId(ID) ? TTL : grantedTTL;
      found.push({ lease: nameOf(leaseNameOf(ID)), ttlMs: Math.max(1, Number(seconds)) * 1_000 });
    }
    return found;
  }

  /** Sessions of services, without those of crashed ones. */
  async #users(kvs: readonly KeyValue[]): Promise<number> {
    const markers = kvs.filter(({ key }) => key.startsWith(markerRoot));
    const sessions = new Set(markers.flatMap(({ lease }) => lease ?? []));
    let users = 0;
    for (const lease of sessions) {
      const request = { ID: this.#wire.leaseIdOf(lease), keys: false };
      const { TTL } = await this.#call(LeaseService.leaseTimeToLive, request);
      if (!isAbandoned(Number(TTL))) users += 1;
    }
    return users;
  }

  async #grant({ lease, ttlMs }: CopiedLease): Promise<void> {
    const request = { ID: this.#wire.leaseIdOf(lease), TTL: BigInt(Math.ceil(ttlMs / 1_000)) };
    try {
      await this.#call(LeaseService.leaseGrant, request);
    } catch (thrown) {
      if (SkeinError.from(thrown).code !== 'lease_exists') throw thrown;
      // An interrupted copy has granted it.
      await repeated(() => this.#connection.keepAlive(request.ID, timeoutMs));
    }
  }

  async #putOrigin(origin: Origin): Promise<void> {
    const key = this.#wire.keyOf(originKey);
    const request = PutRequest.fromPartial({ key, value: Buffer.from(JSON.stringify(origin)) });
    await this.#call(KVService.put, request);
  }

  async #run(operations: readonly RequestOp[], onProgress: OnProgress): Promise<void> {
    const batches = batchesOf(operations);
    let done = 0;
    const work = async (): Promise<void> => {
      for (let success = batches.pop(); success !== undefined; success = batches.pop()) {
        const request = { compare: [], success, failure: [] };
        await this.#call(KVService.txn, request);
        done += success.length;
        onProgress(done, operations.length);
      }
    };
    await Promise.all(Array.from({ length: batchesAtOnce }, work));
  }

  #call<Request, Response>(method: Method<Request, Response>, request: Request): Promise<Response> {
    return repeated(() => this.#connection.call(method, request, timeoutMs));
  }
}

function inUse(field: 'from' | 'to', users: number): SkeinError {
  const message = `${users} of Skein's services still use the etcd: stop ipam, registry and gateway, then copy again`;
  return new SkeinError('invalid_request', message, { field, facts: { services: users } });
}

function putOf({ key, value, lease }: KeyValue) {
  return lease === undefined ? { key, value } : { key, value, lease };
}

function batchesOf(operations: readonly RequestOp[]): RequestOp[][] {
  const batches: RequestOp[][] = [];
  let batch: RequestOp[] = [];
  let bytes = 0;
  for (const operation of operations) {
    const { key, value } = { value: Buffer.alloc(0), ...operation.requestPut };
    const size = (key?.length ?? 0) + value.length;
    if (batch.length === batchOperations || (batch.length > 0 && bytes + size > batchBytes)) {
      batches.push(batch);
      batch = [];
      bytes = 0;
    }
    batch.push(operation);
    bytes += size;
  }
  if (batch.length > 0) batches.push(batch);
  return batches;
}

function repeated<Reply>(send: () => Promise<Reply>): Promise<Reply> {
  const until = performance.now() + retryForMs;
  return withRetry(send, {
    mayRepeat: ({ code }) => code === 'unavailable' || code === 'overloaded',
    pause: (ms) => delay(ms),
    remainingMs: () => until - performance.now(),
  });
}
