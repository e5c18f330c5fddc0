// Finds the endpoints whose clients can go elsewhere when their container cannot serve. Pure.

import type { Share, ShareEndpoint } from '@skein/contracts';
import { givenNames } from '@skein/share';

/**
 * Returns the ids of the endpoints that share a name or a service with another. In a network with
 * discovery that may be any endpoint of root, since a proxy groups the containers by itself.
 */
export function replicaIds({ networks, endpoints, services = [] }: Share): Set<string> {
  const withDiscovery = new Set(networks.flatMap(({ id, discovery }) => (discovery ? id : [])));
  const listed = endpoints.filter(({ networkId, user }) => !user && withDiscovery.has(networkId));
  const byName = Map.groupBy(endpoints.flatMap(namesOf), ({ name }) => name);
  const groups: { endpointId: string }[][] = [
    ...byName.values(),
    ...services.map(({ backends }) => backends),
  ];
  const replicas = groups.flatMap((group) => (group.length > 1 ? group : []));
  return new Set([...listed.map(({ id }) => id), ...replicas.map(({ endpointId }) => endpointId)]);
}

function namesOf(endpoint: ShareEndpoint): { name: string; endpointId: string }[] {
  const { name, aliases, service = name } = givenNames(endpoint);
  return [...new Set([name, service, ...aliases])].map((own) => ({
    name: `${endpoint.networkId}/${own}`,
    endpointId: endpoint.id,
  }));
}
