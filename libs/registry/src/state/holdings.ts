// The endpoints of one host, with full counts and a limited list.

import { maxListedHoldings, type HostHoldings } from '@skein/contracts';
import type { FreshView } from './fresh-view';
import type { EndpointEntry, HostEntry } from './entries';
import { namesOf } from './name-index';

export function holdingsOf(
  view: FreshView,
  host: Pick<HostEntry, 'id' | 'name' | 'state'>,
): HostHoldings {
  const { state, revision } = view;
  const networks: HostHoldings['networks'] = [];
  const endpoints: EndpointEntry[] = [];
  for (const networkId of state.networksWith(host.id)) {
    const own = [...state.endpointsOf(networkId).values()].filter((each) => each.host === host.id);
    const reason = own.length === 0 ? state.hostsOf(networkId).reasonOf(host.id) : undefined;
    const { name = networkId, onHostLoss = 'keep' as const } = state.network(networkId) ?? {};
    networks.push({ id: networkId, name, onHostLoss, endpoints: own.length, reason });
    endpoints.push(...own);
  }
  networks.sort((a, b) => (a.name < b.name ? -1 : 1));
  const nameOf = new Map(networks.map(({ id, name }) => [id, name]));
  const sum = (count: (endpoint: EndpointEntry) => number): number =>
    endpoints.reduce((total, endpoint) => total + count(endpoint), 0);
  const devices = endpoints
    .flatMap(({ networkId, name, device }) => (device ? `${nameOf.get(networkId)}/${name}` : []))
    .sort();
  return {
    ...(devices.length > 0 && { devices: devices.slice(0, maxListedHoldings) }),
    host: host.id,
    name: host.name,
    state: host.state,
    revision,
    counts: {
      networks: new Set(endpoints.map(({ networkId }) => networkId)).size,
      endpoints: endpoints.length,
      addresses: sum(({ addresses }) => addresses.length),
      names: sum((endpoint) => namesOf(endpoint).length),
    },
    networks,
    endpoints: endpoints
      .map((endpoint) => ({
        id: endpoint.id,
        network: nameOf.get(endpoint.networkId) ?? endpoint.networkId,
        name: endpoint.name,
        addresses: endpoint.addresses,
        names: [...namesOf(endpoint)],
      }))
      .sort((a, b) => (`${a.network}/${a.name}` < `${b.network}/${b.name}` ? -1 : 1))
      .slice(0, maxListedHoldings),
  };
}
