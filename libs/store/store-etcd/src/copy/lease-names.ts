// The names of leases that were copied into etcd, which keeps only a hash of them.

import { keys, ownLeases, type KeyValue } from '@skein/contracts';
import { leaseIdOf } from '../lease-ids';

const hourMs = 3_600_000;
/** Idempotency keys live for a day. */
const hours = 72;

export class LeaseNames {
  readonly #names = new Map<bigint, string>();

  /** `users`: as the copy into etcd has noted them. */
  constructor(
    private readonly prefix: string,
    users: readonly string[],
    kvs: readonly Pick<KeyValue, 'key'>[],
    wallMs: number,
  ) {
    for (const name of users) this.#add(name);
    const hour = Math.floor(wallMs / hourMs);
    for (let at = hour - hours; at <= hour + hours; at += 1) this.#add(ownLeases.idempotency(at));
    for (const { key } of kvs) {
      if (!key.startsWith(keys.joinTokens)) continue;
      this.#add(ownLeases.joinToken(key.slice(keys.joinTokens.length)));
    }
  }

  /** Others get etcd's id as 16 digits: by that, clients of the managers' etcd API find them. */
  nameOf(id: bigint): string {
    return this.#names.get(id) ?? BigInt.asUintN(64, id).toString(16).padStart(16, '0');
  }

  #add(name: string): void {
    this.#names.set(leaseIdOf(name, this.prefix), name);
  }
}
