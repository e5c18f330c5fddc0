// The record of a network as it is stored. Earlier releases stored `encrypted: true` without effect, and would send such a network to hosts
// as a clear one. So an encrypted network has a value there that they can't read: their registry ignores it (P9).
// So has a network with the policy `deny`, which they would send without its rules (P10).

import type { NetworkRecord } from './state';

const storedAs = 'wireguard';

export function storedNetwork(record: NetworkRecord): object {
  if (record.encrypted) return { ...record, encrypted: storedAs };
  return record.policy === 'deny' ? { ...record, encrypted: 'no' } : record;
}

/** Does not check the other fields. */
export function fromStoredNetwork(value: unknown): NetworkRecord {
  const stored = value as { readonly encrypted?: unknown };
  return { ...stored, encrypted: stored.encrypted === storedAs } as NetworkRecord;
}
