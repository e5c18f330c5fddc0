// The record of a network as it is stored. Earlier releases stored `encrypted: true` without effect, and would send such a network to hosts
// as a clear one. So an encrypted network has a value there that they can't read: their registry ignores it (P9).

import type { NetworkRecord } from './state';

const storedAs = 'wireguard';

export function storedNetwork(record: NetworkRecord): object {
  return record.encrypted ? { ...record, encrypted: storedAs } : record;
}

/** Does not check the other fields. */
export function fromStoredNetwork(value: unknown): NetworkRecord {
  const stored = value as { readonly encrypted?: unknown };
  return { ...stored, encrypted: stored.encrypted === storedAs } as NetworkRecord;
}
