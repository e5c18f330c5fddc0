// The Lease service. etcd counts seconds, the store milliseconds.

import {
  leaseTimeToLiveContract,
  undefinedIf,
  type leasesContract,
  type ReplyOf,
} from '@skein/contracts';
import type {
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseLeasesResponse,
  LeaseRevokeRequest,
  LeaseRevokeResponse,
  LeaseTimeToLiveRequest,
  LeaseTimeToLiveResponse,
} from '@skein/etcd-protocol';
import type { CallOptions, StoreClient } from '@skein/store-client';
import { randomBytes } from 'node:crypto';
import { etcdErrors } from './errors';
import type { Headers } from './headers';
import { leaseName, leaseNumber } from './text';

/** Shorter leases are granted for this time, as by etcd with its default settings. */
const minTtlSeconds = 2;
/** The store's maximum. Longer leases get it, and are told so. */
const maxTtlSeconds = 30 * 86_400;
/** etcd refuses more. */
const refusedTtlSeconds = 9_000_000_000n;

export class LeaseHandlers {
  constructor(
    private readonly store: StoreClient,
    private readonly headers: Headers,
  ) {}

  async grant({ ID, TTL }: LeaseGrantRequest, options: CallOptions): Promise<LeaseGrantResponse> {
    if (TTL > refusedTtlSeconds) throw etcdErrors.leaseTtlTooLarge();
    const seconds = Math.min(maxTtlSeconds, Math.max(minTtlSeconds, Number(TTL)));
    const id = ID === 0n ? randomBytes(8).readBigUInt64BE() >> 1n : ID;
    const request = { lease: leaseName(id), ttlMs: seconds * 1_000 };
    const { revision, ttlMs } = await this.store.grantLease(request, options);
    return { header: this.headers.at(revision), ID: id, TTL: secondsOf(ttlMs), error: '' };
  }

  async revoke({ ID }: LeaseRevokeRequest, options: CallOptions): Promise<LeaseRevokeResponse> {
    const { revision } = await this.store.revokeLease(leaseName(ID), options);
    return { header: this.headers.at(revision) };
  }

  /** An unknown lease is no error: its remaining time is 0. */
  async keepAlive(
    { ID }: LeaseKeepAliveRequest,
    options: CallOptions,
  ): Promise<LeaseKeepAliveResponse> {
    const kept = await this.store.keepAlive(leaseName(ID), options).catch(undefinedIfMissing);
    const TTL = kept === undefined ? 0n : secondsOf(kept.ttlMs);
    return { header: this.headers.now(), ID, TTL };
  }

  async timeToLive(
    { ID, keys }: LeaseTimeToLiveRequest,
    options: CallOptions,
  ): Promise<LeaseTimeToLiveResponse> {
    const lease = leaseName(ID);
    const request = { lease, ...(keys ? { keys } : {}) };
    const asked = this.store.ask(leaseTimeToLiveContract, request, options);
    const record = await asked.catch(undefinedIfMissing);
    const header = this.headers.now();
    if (record === undefined) return { header, ID, TTL: -1n, grantedTTL: 0n, keys: [] };
    return {
      header,
      ID,
      TTL: BigInt(Math.floor(record.remainingMs / 1_000)),
      grantedTTL: secondsOf(record.ttlMs),
      keys: (record.attached ?? []).map((key) => Buffer.from(key)),
    };
  }

  /** Those that expire first come first. */
  async list(options: CallOptions): Promise<LeaseLeasesResponse> {
    const { leases }: ReplyOf<typeof leasesContract> = await this.store.leases(options);
    const soonest = [...leases].sort((one, other) => one.remainingMs - other.remainingMs);
    return {
      header: this.headers.now(),
      leases: soonest.map(({ lease }) => ({ ID: leaseNumber(lease) })),
    };
  }
}

const secondsOf = (ms: number): bigint => BigInt(Math.ceil(ms / 1_000));

const undefinedIfMissing = undefinedIf('lease_not_found');
