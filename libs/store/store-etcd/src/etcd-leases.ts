// The leases of one cluster on an external etcd. Leases have no prefix, so those of other users of the etcd are told apart by their keys.

import { LeaseService, type LeaseTimeToLiveResponse } from '@skein/etcd-protocol';
import { leavesOpen, SkeinError } from '@skein/contracts';
import { readAll, type CallOptions, type GrantLeaseRequest, type Store } from '@skein/store-client';
import type { EtcdConnection } from './connection';
import { undefinedIfDenied } from './failures';
import { isOwnLeaseId, leaseNameOf, ownLeaseIdOf } from './lease-ids';
import { outcomeUnknown, type Retries } from './retries';
import { revisionOf, type Wire } from './wire';

export interface EtcdLeasesPorts {
  readonly connection: EtcdConnection;
  readonly wire: Wire;
  readonly retries: Retries;
  readonly newId: () => string;
  readonly store: Pick<Store, 'range'>;
}

export class EtcdLeases {
  constructor(private readonly ports: EtcdLeasesPorts) {}

  async grant({ ttlMs, lease }: GrantLeaseRequest, options?: CallOptions) {
    const { connection, wire, retries, newId } = this.ports;
    const ID = lease === undefined ? ownLeaseIdOf(newId()) : wire.leaseIdOf(lease);
    const request = { ID, TTL: BigInt(Math.ceil(ttlMs / 1_000)) };
    let isOpen = false;
    const granted = await retries.write(retries.deadlineOf(options), async (timeoutMs) => {
      try {
        return await connection.call(LeaseService.leaseGrant, request, timeoutMs);
      } catch (thrown) {
        const error = SkeinError.from(thrown);
        // etcd also answers `no space` after it has granted the lease that filled it.
        const mayBeGranted =
          error.code === 'no_space'
            ? await this.#exists(ID, timeoutMs)
            : error.code === 'lease_exists' && isOpen;
        isOpen ||= leavesOpen(error);
        if (!mayBeGranted) throw error;
        // A name may have been used before; an id that was just drawn can only be ours.
        if (lease === undefined) return { ...request, header: undefined };
        throw outcomeUnknown(error);
      }
    });
    const revision = revisionOf(granted);
    return { lease: lease ?? leaseNameOf(ID), ttlMs: Number(granted.TTL) * 1_000, revision };
  }

  async keepAlive(lease: string, options?: CallOptions) {
    const { connection, wire, retries } = this.ports;
    const seconds = await retries.read(options, (timeoutMs) =>
      connection.keepAlive(wire.leaseIdOf(lease), timeoutMs),
    );
    if (seconds <= 0) throw noLease(lease);
    return { lease, ttlMs: seconds * 1_000 };
  }

  async revoke(lease: string, options?: CallOptions) {
    const { connection, wire, retries } = this.ports;
    const ID = wire.leaseIdOf(lease);
    const { attached } = await this.timeToLive(lease, options);
    let isOpen = false;
    const revision = await retries.write(retries.deadlineOf(options), async (timeoutMs) => {
      try {
        return revisionOf(await connection.call(LeaseService.leaseRevoke, { ID }, timeoutMs));
      } catch (thrown) {
        const error = SkeinError.from(thrown);
        if (error.code === 'lease_not_found' && isOpen) return 0;
        isOpen ||= leavesOpen(error);
        throw error;
      }
    });
    return { revision, deleted: attached.length };
  }

  async list(options?: CallOptions) {
    const ids = await this.#ids(options);
    const found = await Promise.all(
      ids.map((ID) => this.#read(ID, options).catch(undefinedIfDenied)),
    );
    const isHere = ({ TTL, keys }: LeaseTimeToLiveResponse): boolean =>
      TTL >= 0n && (keys.length === 0 || keys.some((key) => this.ports.wire.isOwn(key)));
    return {
      leases: found.flatMap((each) => {
        if (each === undefined || !isHere(each)) return [];
        const { attached: _, ...lease } = this.#view(each);
        return lease;
      }),
    };
  }

  /** Throws `lease_not_found`. */
  async timeToLive(lease: string, options?: CallOptions) {
    const found = await this.#read(this.ports.wire.leaseIdOf(lease), options);
    if (found.TTL < 0n) throw noLease(lease);
    return { ...this.#view(found), lease };
  }

  /** etcd may refuse its list if any lease has a key that the user may not read. Then only leases with keys can be found. */
  async #ids(options: CallOptions | undefined): Promise<bigint[]> {
    const { connection, wire, retries, store } = this.ports;
    const listed = await retries
      .read(options, (timeoutMs) => connection.call(LeaseService.leaseLeases, {}, timeoutMs))
      .catch(undefinedIfDenied);
    if (listed !== undefined) return listed.leases.map(({ ID }) => ID);
    const { kvs } = await readAll(store, { prefix: '' }, options);
    const names = new Set(kvs.flatMap(({ lease }) => lease ?? []));
    return [...names].map((name) => wire.leaseIdOf(name));
  }

  async #exists(ID: bigint, timeoutMs: number): Promise<boolean> {
    const { TTL } = await this.#read(ID, { timeoutMs }).catch((thrown: unknown) => {
      throw outcomeUnknown(thrown);
    });
    return TTL >= 0n;
  }

  #read(ID: bigint, options: CallOptions | undefined): Promise<LeaseTimeToLiveResponse> {
    const { connection, retries } = this.ports;
    return retries.read(options, (timeoutMs) =>
      connection.call(LeaseService.leaseTimeToLive, { ID, keys: true }, timeoutMs),
    );
  }

  #view({ ID, TTL, grantedTTL, keys }: LeaseTimeToLiveResponse) {
    const { wire } = this.ports;
    const attached = keys.filter((key) => wire.isOwn(key)).map((key) => wire.textOf(key));
    return {
      lease: leaseNameOf(ID),
      ttlMs: Number(grantedTTL) * 1_000,
      // etcd does not number leases.
      grant: 0,
      remainingMs: Number(TTL) * 1_000,
      keys: attached.length,
      attached,
      ...(isOwnLeaseId(ID) ? { owner: 'skein' as const } : {}),
    };
  }
}

function noLease(lease: string): SkeinError {
  return new SkeinError('lease_not_found', 'Lease not found', { field: 'lease', facts: { lease } });
}
