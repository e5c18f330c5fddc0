// Names of leases as etcd's 64-bit ids. Hexadecimal names, as etcdctl shows them, are the ids themselves; others are hashed. Leases that
// Skein uses itself start with the same two bytes, so that lists can show it.

import { createHash } from 'node:crypto';
import { isOwnLeaseName } from '@skein/contracts';

const ownMark = 0x5ce1n;
const markShift = 48n;
const unmarkedBits = (1n << markShift) - 1n;
const positive = (1n << 63n) - 1n;
const hexadecimal = /^[0-9a-f]{1,16}$/;

/** `prefix`: that of the cluster's keys, so that clusters on one etcd can use the same names. */
export function leaseIdOf(name: string, prefix: string): bigint {
  if (hexadecimal.test(name)) return BigInt.asIntN(64, BigInt(`0x${name}`));
  const hash = hashOf(prefix + name);
  if (isOwnLeaseName(name)) return marked(hash);
  return isOwnLeaseId(hash & positive) ? hash & unmarkedBits : hash & positive;
}

export function leaseNameOf(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16);
}

/** For a lease of a service that has no name. `unique`: was never used for another. */
export function ownLeaseIdOf(unique: string): bigint {
  return marked(hashOf(unique));
}

export function isOwnLease(name: string): boolean {
  return isOwnLeaseId(leaseIdOf(name, ''));
}

export function isOwnLeaseId(id: bigint): boolean {
  return id >> markShift === ownMark;
}

function hashOf(text: string): bigint {
  return createHash('sha256').update(text).digest().readBigUInt64BE();
}

function marked(bits: bigint): bigint {
  return (ownMark << markShift) | (bits & unmarkedBits);
}
