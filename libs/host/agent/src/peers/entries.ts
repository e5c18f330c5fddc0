// What this host's statement tells one other host. Pure.

import { withoutPrefix } from '@skein/ip';
import { stampsToTell } from '@skein/uses';
import { keyOf } from '../share/current-share';
import { newerUseOf } from '../share/own-items';
import type { OwnUses } from '../share/own-uses';
import type { ShareIntake } from '../share/share-intake';
import { forOthers, type Entry } from '../share/statement';

export interface Receiver {
  readonly networkId: string;
  /** It has no endpoints in the network, and only publishes ports. */
  readonly isEntry: boolean;
  /** By address: the grants that it has named in objections. One of the two shares may be old. */
  readonly grants: ReadonlyMap<string, string>;
}

/** Returns this host's entries. An ended use is told only to a host that has objected. */
export function entriesFor(receiver: Receiver, own: OwnUses, committed: ShareIntake): Entry[] {
  const { networkId, isEntry, grants } = receiver;
  const entries = own.records.flatMap((use): Entry[] => {
    const key = keyOf(use);
    const address = withoutPrefix(use.addresses[0] ?? '');
    const stored = own.stored(key);
    if (use.networkId !== networkId || (stored === undefined && !grants.has(address))) return [];
    const stamps = stampsToTell(grants.get(address), use.stamp);
    const { endpoint, kept, services, checks, labels } =
      (stored && newerUseOf(use, stored, committed)) ?? {};
    return [
      {
        address,
        ...stamps,
        endpoint: endpoint && forOthers(endpoint),
        kept,
        services,
        checks,
        labels,
      },
    ];
  });
  return isEntry ? publishedEntries(entries, receiver, committed) : entries;
}

/** Invariant (P5): a host that only publishes ports is told only of their backends. */
function publishedEntries(
  entries: readonly Entry[],
  { networkId, grants }: Receiver,
  { share }: ShareIntake,
): Entry[] {
  const published = (share.services ?? []).filter(
    (service) => service.networkId === networkId && service.backendHosts !== undefined,
  );
  const names = new Set(published.map(({ name }) => name));
  const backends = published.flatMap((service) => service.backends);
  const known = new Set([...grants.keys(), ...backends.map(({ addresses }) => addresses[0])]);
  return entries.flatMap(
    ({ address, stamp, ownStamp, endpoint, services: all = [], checks, labels }): Entry[] => {
      const services = all.filter((name) => names.has(name));
      if (endpoint === undefined || services.length === 0)
        return known.has(address) ? [{ address, stamp, ownStamp }] : [];
      const { id, host, mac, addresses, selectors, unready } = endpoint;
      const backend = { id, networkId, host, mac, addresses, selectors, unready };
      const nameless = { ...backend, name: 'backend', aliases: [] };
      return [{ address, stamp, ownStamp, services, checks, labels, endpoint: nameless }];
    },
  );
}
