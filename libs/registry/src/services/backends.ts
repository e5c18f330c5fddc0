// The backends of a network's services, and why one is left out. The resolvers follow the same rules (libs/host/names/src/zone.ts).

import type { Backend } from '@skein/contracts';
import { sharedNamesOf, usedAddressesOf } from '@skein/share';
import type { EndpointEntry } from '../state/entries';
import type { FreshView } from '../state/fresh-view';

/** By the name of the service. A name that several endpoints have counts as a service, and an alias joins the service of that name. */
export function backendsByService(
  view: FreshView,
  networkId: string,
): Map<string, EndpointEntry[]> {
  const services = new Map<string, Set<EndpointEntry>>();
  const shared = new Set<string>();
  const add = (name: string, endpoint: EndpointEntry): void => {
    services.set(name, (services.get(name) ?? new Set()).add(endpoint));
  };
  for (const endpoint of view.state.endpointsOf(networkId).values()) {
    if (endpoint.service !== undefined) add(endpoint.service, endpoint);
    for (const name of sharedNamesOf(endpoint)) {
      add(name, endpoint);
      shared.add(name);
    }
  }
  for (const name of services.keys()) {
    const holder = view.endpointNamed(networkId, name);
    if (holder !== undefined && (shared.has(name) || holder.name !== name)) add(name, holder);
  }
  return new Map([...services].map(([name, endpoints]) => [name, [...endpoints]]));
}

export function backendOf({ state }: FreshView, endpoint: EndpointEntry): Backend {
  const { id: endpointId, name, host, unready } = endpoint;
  const reason = state.host(host)?.state === 'up' ? unready : 'host_down';
  const backend = { endpointId, name, host, addresses: usedAddressesOf(endpoint) };
  return reason === undefined
    ? { ...backend, state: 'live' }
    : { ...backend, state: 'suspended', reason };
}
