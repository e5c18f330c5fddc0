// A statement: what one host tells the other hosts of a network about its own addresses while the store cannot. Pure.

import { shareEndpointSchema, type Share, type ShareEndpoint } from '@skein/contracts';
import { floatingAddressesOf, type BackendState } from '@skein/share';
import * as z from 'zod';
import { bare, type BackendStates } from '../current-share';
import type { OwnEndpoint } from '../own/own-endpoint';

const entrySchema = z.object({
  /** The first address, without prefix length. */
  address: z.string(),
  /** The ids that the store may have for it. Any other id in the receiver's share is newer than this entry, unless `reportedAt` says otherwise. */
  storedIds: z.array(z.string()),
  /** The sender's committed share says something else. */
  isAhead: z.boolean(),
  /** The store had the sender's last report at this revision. The entry is newer than any share from before it. */
  reportedAt: z.int().optional(),
  /** Absent: no container runs there. */
  endpoint: shareEndpointSchema.optional(),
  backendOf: z.record(z.string(), z.enum(['serving', 'draining', 'gone'])).optional(),
});
export type Entry = z.output<typeof entrySchema>;

export const statementSchema = z.object({
  host: z.string(),
  networkId: z.string(),
  entries: z.array(entrySchema),
  /** The sender takes the receiver for a host that only publishes ports, and tells it only of their backends. */
  isPartial: z.boolean().optional(),
});
export type Statement = z.output<typeof statementSchema>;

/** One address of the sender. */
export interface OwnAddress {
  readonly own: OwnEndpoint | undefined;
  readonly stored: ShareEndpoint;
  /** As the sender has programmed it. */
  readonly endpoint: ShareEndpoint | undefined;
  readonly isAhead: boolean;
  readonly reportedAt: number | undefined;
}

/** By the id of each backend in this network. */
export function backendStatesIn(
  { services = [] }: Share,
  networkId: string,
): Map<string, BackendStates> {
  const states = new Map<string, Record<string, BackendState>>();
  for (const { name, backends } of services.filter((each) => each.networkId === networkId)) {
    for (const { endpointId: id, state } of backends)
      states.set(id, { ...states.get(id), [name]: state });
  }
  return states;
}

/** For the hosts with endpoints in the network. */
export function entriesOf(
  addresses: readonly OwnAddress[],
  current: Share,
  networkId: string,
): Entry[] {
  const states = backendStatesIn(current, networkId);
  return addresses.map(({ own, stored, endpoint, isAhead, reportedAt }) => ({
    address: bare(stored.addresses[0] ?? ''),
    storedIds: own?.storedIds ?? [stored.id],
    isAhead,
    reportedAt,
    ...(endpoint && { endpoint: forOthers(endpoint), backendOf: states.get(endpoint.id) ?? {} }),
  }));
}

/** Invariant (P5): a host that only publishes ports is told no more than the backends of published services. */
export function publishedEntries(
  entries: readonly Entry[],
  committed: Share,
  networkId: string,
): Entry[] {
  const published = (committed.services ?? []).filter(
    (service) => service.networkId === networkId && service.backendHosts !== undefined,
  );
  const names = new Set(published.map(({ name }) => name));
  const known = new Set(
    published.flatMap(({ backends }) => backends.map((each) => each.endpointId)),
  );
  return entries.flatMap(({ endpoint, backendOf = {}, ...entry }): Entry[] => {
    const states = Object.entries(backendOf).filter(([name]) => names.has(name));
    if (endpoint === undefined || states.length === 0)
      return entry.storedIds.some((id) => known.has(id)) ? [entry] : [];
    return [{ ...entry, endpoint: backendItem(endpoint), backendOf: Object.fromEntries(states) }];
  });
}

/** An endpoint with only the fields of a backend. */
export function backendItem(
  endpoint: Pick<ShareEndpoint, 'id' | 'networkId' | 'host' | 'mac' | 'addresses' | 'selectors'>,
): ShareEndpoint {
  const { id, networkId, host, mac, selectors } = endpoint;
  const addresses = endpoint.addresses.map(bare);
  return {
    id,
    networkId,
    host,
    name: 'backend',
    aliases: [],
    addresses,
    mac,
    ...(selectors && { selectors }),
  };
}

function forOthers(endpoint: ShareEndpoint): ShareEndpoint {
  const { sandbox: _, engine: __, defaultRoutes: ___, hostPorts: ____, ...shared } = endpoint;
  const { allowedAddresses: _allowed, ...item } = shared;
  const floating = floatingAddressesOf(endpoint);
  return floating.length === 0 ? item : { ...item, allowedAddresses: [...floating] };
}
