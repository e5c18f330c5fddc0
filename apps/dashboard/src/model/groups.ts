// Groups the endpoints of each host by their service, so that the topology names a service once instead of each container. Pure.

import { byName, containerName, type Endpoint, type World } from './world';

export interface Group {
  readonly id: string;
  readonly host: string;
  /** The name of the service with the number of its containers, or of a single container without one. */
  readonly name: string;
  readonly endpoints: readonly Endpoint[];
}

/** Sorted by name. A container in two networks has two endpoints in its group. */
export function groupsOf({ endpoints }: World): Group[] {
  const idOf = (endpoint: Endpoint): string => `group ${endpoint.host} ${serviceOf(endpoint)}`;
  const members = Map.groupBy(byName(endpoints.values()), idOf);
  return byName(
    [...members].flatMap(([id, all]) => {
      const [first] = all;
      if (first === undefined) return [];
      const count = new Set(all.map(containerName)).size;
      const single = first.service === undefined ? containerName(first) : serviceOf(first);
      const name = count === 1 ? single : `${serviceOf(first)} ×${count}`;
      return [{ id, host: first.host, name, endpoints: all }];
    }),
  );
}

/** Names that differ only in a final number count as one service. Compose's `shop-web-1` keeps its project: `shop-web`. */
function serviceOf(endpoint: Endpoint): string {
  const { service } = endpoint;
  const stem = containerName(endpoint).replace(/(?<=.)[-_.]\d+$/, '');
  return service === undefined || stem.endsWith(service) ? stem : service;
}
