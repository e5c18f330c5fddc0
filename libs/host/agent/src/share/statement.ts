// A statement: the uses that one host tells another host of a network while the store cannot. An
// entry has facts and no conclusions. So the receiver's share decides which backends serve. Pure.

import { checksSchema, shareEndpointSchema, type ShareEndpoint } from '@skein/contracts';
import { withoutPrefix } from '@skein/ip';
import { stampSchema } from '@skein/share';
import { stampUnder } from '@skein/uses';
import * as z from 'zod';
import { keyOf } from './current-share';
import { newerUseOf } from './own-items';
import type { OwnUses } from './own-uses';
import type { ShareIntake } from './share-intake';

export const entrySchema = z.object({
  /** The first address, without prefix length. */
  address: z.string(),
  /** Absent: the store has this use, but its registry is too old to show that by a stamp. */
  stamp: stampSchema.optional(),
  /** Absent: no container runs there. */
  endpoint: shareEndpointSchema.optional(),
  /** The names of the services whose backend it is. */
  services: z.array(z.string()).optional(),
  checks: checksSchema.optional(),
  /** Only those that set options of services. */
  labels: z.record(z.string(), z.string()).optional(),
});
export type Entry = z.output<typeof entrySchema>;

/** A stamp that a host knows for another host's address, and that this other host must outbid. */
const objectionSchema = z.object({
  address: z.string().max(49),
  // Half of the numbers are left for outbidding.
  stamp: stampSchema.extend({
    version: z
      .int()
      .min(0)
      .max(2 ** 52),
  }),
});
export type Objection = z.output<typeof objectionSchema>;

export const statementSchema = z.object({
  host: z.string(),
  networkId: z.string(),
  entries: z.array(entrySchema),
  objections: z.array(objectionSchema),
  /** The sender takes the receiver for a host that only publishes ports. */
  isPartial: z.boolean(),
});
export type Statement = z.output<typeof statementSchema>;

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
    if (own.at(key)?.accepted !== undefined && !own.aheadKeys.has(key)) return [{ address }];
    const stamp = stampUnder(grants.get(address), use.stamp);
    const { endpoint, services, checks, labels } =
      (stored && newerUseOf(use, stored, committed)) ?? {};
    return [
      { address, stamp, endpoint: endpoint && forOthers(endpoint), services, checks, labels },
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
    ({ address, stamp, endpoint, services: all = [], checks, labels }): Entry[] => {
      const services = all.filter((name) => names.has(name));
      if (endpoint === undefined || services.length === 0)
        return known.has(address) ? [{ address, stamp }] : [];
      const { id, host, mac, addresses, selectors, unready } = endpoint;
      const backend = { id, networkId, host, mac, addresses, selectors, unready };
      return [
        {
          address,
          stamp,
          services,
          checks,
          labels,
          endpoint: { ...backend, name: 'backend', aliases: [] },
        },
      ];
    },
  );
}

/** Returns the endpoint without the fields that only its own host gets. */
export function forOthers(endpoint: ShareEndpoint): ShareEndpoint {
  const { sandbox: _, engine: __, defaultRoutes: ___, hostPorts: ____, ...shared } = endpoint;
  return shared;
}
