// Which containers a connection may reach, and so which hosts must trace it. Pure.

import { attemptLimits } from '@skein/contracts';
import { withoutPrefix } from '@skein/ip';
import { runtimePortsOf } from '@skein/share';
import type { EndpointEntry, EntryState, HostEntry } from '../state/entries';
import { publishedAt } from './policy-step';

type Service = ReturnType<EntryState['services']>[number];

export interface TracePlan {
  /** The source comes first, and with it the other endpoints of its container. */
  readonly endpoints: readonly EndpointEntry[];
  /** The hosts that are known to be on the path. */
  readonly hosts: readonly HostEntry[];
  /** The hosts that may have the address, since the registry knows only one address of each. */
  readonly others: readonly HostEntry[];
}

/** The addresses of an endpoint have a prefix length, and those of a service have none. */
export function hasAddress(addresses: readonly string[], address: string): boolean {
  return addresses.some((text) => withoutPrefix(text) === address);
}

export function backendsOf(service: Service | undefined): EndpointEntry[] {
  return service?.describe().backends.map(({ endpoint }) => endpoint) ?? [];
}

export function isSameContainer(one: EndpointEntry, other: EndpointEntry): boolean {
  const netns = one.sandbox?.netns;
  return (
    one.id === other.id || (one.host === other.host && !!netns && netns === other.sandbox?.netns)
  );
}

/** Returns the endpoints that have the address in the source's networks, or serve it there. */
export function endpointsAt(state: EntryState, source: EndpointEntry, address: string) {
  return endpointsOfContainer(state, source).flatMap(({ networkId }) => [
    ...[...state.endpointsOf(networkId).values()].filter(({ addresses }) =>
      hasAddress(addresses, address),
    ),
    ...[...state.servicesOf(networkId).values()]
      .filter(({ record }) => hasAddress(record?.addresses ?? [], address))
      .flatMap(backendsOf),
  ]);
}

export function tracePlan(
  state: EntryState,
  source: EndpointEntry,
  { address, port }: { readonly address: string; readonly port: number },
): TracePlan {
  const inside = endpointsAt(state, source, address);
  const targets = inside.length > 0 ? inside : endpointsOutside(state, address, port);
  const all = [source, ...endpointsOfContainer(state, source), ...targets];
  const endpoints = [...new Set(all)].slice(0, attemptLimits.places);
  const isOnPath = ({ id, vtep }: HostEntry): boolean =>
    vtep === address || endpoints.some(({ host }) => host === id);
  const hosts = state.hosts().filter(isOnPath);
  const others = state.hosts().filter((host) => host.state === 'up' && !isOnPath(host));
  const room = inside.length > 0 ? 0 : Math.max(0, attemptLimits.places - hosts.length);
  return { endpoints, hosts, others: others.slice(0, room) };
}

function endpointsOfContainer(state: EntryState, endpoint: EndpointEntry): EndpointEntry[] {
  return [...state.endpoints()].filter((other) => isSameContainer(endpoint, other));
}

/** Returns the endpoints of other networks with the address, and those behind a host's port. */
function endpointsOutside(state: EntryState, address: string, port: number): EndpointEntry[] {
  const asked = { protocol: 'tcp', port } as const;
  const isTarget = ({ addresses, labels }: EndpointEntry): boolean =>
    hasAddress(addresses, address) || publishedAt(runtimePortsOf(labels), asked) !== undefined;
  return [
    ...[...state.endpoints()].filter(isTarget),
    ...[...state.publishedServices()]
      .filter(({ published }) => publishedAt(published?.ports ?? [], asked) !== undefined)
      .flatMap(backendsOf),
  ];
}
