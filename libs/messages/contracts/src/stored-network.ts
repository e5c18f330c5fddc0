// The record of a network as it is stored. Earlier releases stored `encrypted: true` without effect, and would send such a network to hosts
// as a clear one. So an encrypted network has a value there that they can't read: their registry ignores it (P9).
// So has a network with the policy `deny`, which they would send without its rules (P10).

import { autoServiceFields } from '@skein/share';
import type { NetworkRecord } from './state';

const storedAs = 'wireguard';

export function storedNetwork(network: NetworkRecord): object {
  const record = { ...network, ...autoServiceFields(network) };
  if (record.encrypted) return { ...record, encrypted: storedAs };
  return record.policy === 'deny' ? { ...record, encrypted: 'no' } : record;
}

/** Does not check the other fields. */
export function fromStoredNetwork(value: unknown): NetworkRecord {
  const { hasAutoServices, ...stored } = value as {
    readonly encrypted?: unknown;
    readonly services?: unknown;
    readonly hasAutoServices?: true;
  };
  // An earlier release keeps the mark when it changes the option to `dns`.
  const auto = hasAutoServices && stored.services === 'vip' && { services: 'auto' };
  return { ...stored, ...auto, encrypted: stored.encrypted === storedAs } as NetworkRecord;
}
