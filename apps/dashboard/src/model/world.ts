// The hosts, networks and endpoints that the page shows, from a snapshot and the events after it. Pure: the same snapshot and events
// give the same world, and a repeated event changes nothing.

import type { BriefEndpoint, HistoryEvent, HostView, NetworkView } from '@skein/contracts';

export type Endpoint = BriefEndpoint;
export type Host = Pick<HostView, 'id' | 'name' | 'state'> & Partial<HostView>;
export type Network = Pick<NetworkView, 'id' | 'name'> & Partial<NetworkView>;

export interface World {
  /** All changes up to this revision are included. */
  readonly revision: number;
  readonly hosts: ReadonlyMap<string, Host>;
  readonly networks: ReadonlyMap<string, Network>;
  readonly endpoints: ReadonlyMap<string, Endpoint>;
  /** Those of stopped containers. */
  readonly kept: readonly Endpoint[];
}

export const emptyWorld: World = worldOf({ revision: 0, hosts: [], networks: [], endpoints: [] });

export interface Snapshot {
  /** The lists are read at different revisions. This is the oldest, so some lists may include later events. */
  readonly revision: number;
  readonly hosts: readonly Host[];
  readonly networks: readonly Network[];
  readonly endpoints: readonly Endpoint[];
}

export function worldOf({ revision, hosts, networks, endpoints }: Snapshot): World {
  const attached = byId(endpoints.filter(({ isKept }) => !isKept));
  const kept = endpoints.filter(({ isKept }) => isKept);
  return { revision, hosts: byId(hosts), networks: byId(networks), endpoints: attached, kept };
}

/** Replaces the hosts and networks by newer lists. Endpoints come and go only through events. */
export function withLists(world: World, lists: Partial<Pick<Snapshot, 'hosts' | 'networks'>>) {
  return {
    ...world,
    ...(lists.hosts === undefined ? {} : { hosts: byId(lists.hosts) }),
    ...(lists.networks === undefined ? {} : { networks: byId(lists.networks) }),
  };
}

/** Takes the details of known endpoints from a list, since events do not have them. */
export function withDetails(world: World, listed: readonly Endpoint[]): World {
  const known = listed.filter(({ id, isKept }) => !isKept && world.endpoints.has(id));
  const kept = listed.filter(({ id, isKept }) => isKept && !world.endpoints.has(id));
  return { ...world, endpoints: new Map([...world.endpoints, ...byId(known)]), kept };
}

/** Containers on several hosts may have the same name, which only one of their endpoints holds. */
export const containerName = ({ sharedName, name }: Endpoint): string => sharedName ?? name;

/** Applies events in their order. Other types of events change nothing. */
export function afterEvents(world: World, events: readonly HistoryEvent[]): World {
  if (events.length === 0) return world;
  const next = {
    revision: world.revision,
    hosts: new Map(world.hosts),
    networks: new Map(world.networks),
    endpoints: new Map(world.endpoints),
  };
  for (const event of events) apply(next, event);
  return { ...next, kept: world.kept.filter(({ id }) => !next.endpoints.has(id)) };
}

interface Draft {
  revision: number;
  readonly hosts: Map<string, Host>;
  readonly networks: Map<string, Network>;
  readonly endpoints: Map<string, Endpoint>;
}

function apply(draft: Draft, { type, subject, body, at, revision }: HistoryEvent): void {
  draft.revision = Math.max(draft.revision, revision);
  switch (type) {
    case 'network.created': {
      const known = draft.networks.get(subject);
      draft.networks.set(subject, { ...known, id: subject, name: text(body['name'], subject) });
      return;
    }
    case 'network.deleted':
      draft.networks.delete(subject);
      for (const [id, endpoint] of draft.endpoints)
        if (endpoint.networkId === subject) draft.endpoints.delete(id);
      return;
    case 'endpoint.attached':
      draft.endpoints.set(subject, {
        ...draft.endpoints.get(subject),
        id: subject,
        networkId: text(body['networkId'], ''),
        host: text(body['host'], ''),
        name: draft.endpoints.get(subject)?.name ?? text(body['name'], subject),
        addresses: texts(body['addresses']),
      });
      return;
    case 'endpoint.detached':
      draft.endpoints.delete(subject);
      return;
    case 'host.up':
    case 'host.down': {
      const known = draft.hosts.get(subject);
      const { reason: _former, ...rest } = known ?? {};
      const reason = body['reason'];
      draft.hosts.set(subject, {
        ...rest,
        id: subject,
        name: known?.name ?? text(body['name'], subject),
        state: type === 'host.up' ? 'up' : 'down',
        since: at,
        ...(typeof reason === 'string' ? { reason } : {}),
      });
      return;
    }
    case 'host.removed':
      draft.hosts.delete(subject);
      return;
  }
}

/** Whether the lists must be read again, since they contain details that these events lack. */
export function needsLists(events: readonly Pick<HistoryEvent, 'type'>[]): boolean {
  return events.some(({ type }) => /^(network|host|endpoint|history)\./.test(type));
}

/** The id stands in for the name of a network that the world lacks. */
export const networkName = ({ networks }: World, id: string): string =>
  networks.get(id)?.name ?? id;

export const hostName = ({ hosts }: World, id: string): string => hosts.get(id)?.name ?? id;

export function isSuspended(world: World, endpoint: Endpoint): boolean {
  return world.hosts.get(endpoint.host)?.state !== 'up';
}

export const nameOrder = new Intl.Collator('en', { numeric: true }).compare;

/** Sorted by name, with the numbers in names in numeric order. */
export function byName<Item extends { readonly name: string }>(items: Iterable<Item>): Item[] {
  return [...items].sort((a, b) => nameOrder(a.name, b.name));
}

function byId<Item extends { readonly id: string }>(items: readonly Item[]): Map<string, Item> {
  return new Map(items.map((item) => [item.id, item]));
}

function text(value: unknown, otherwise: string): string {
  return typeof value === 'string' ? value : otherwise;
}

function texts(value: unknown): string[] {
  return Array.isArray(value) ? value.filter((each) => typeof each === 'string') : [];
}
