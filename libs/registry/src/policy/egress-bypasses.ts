// Finds the containers that leave past the egress hosts of their network, because their route to a
// prefix uses another of their networks.

import { append } from '@skein/basics';
import { hostNames, type InspectedContainer } from '@skein/contracts';
import { cidr, formatAddress, lastAddress } from '@skein/ip';
import { containerNameOf, isRouteFor, orderedEgressRoutes } from '@skein/share';
import type { EndpointEntry, EntryState, NetworkEntry } from '../state/entries';

type Inspect = (
  containers: readonly EndpointEntry[],
  target: string,
) => Promise<ReadonlyMap<string, InspectedContainer>>;

/** No container has a route of its own to these addresses for documentation. */
const anywhere: Readonly<Record<string, string>> = {
  '0.0.0.0/0': '198.51.100.254',
  '::/0': '2001:db8:ffff::1',
};

export async function egressBypasses(
  state: EntryState,
  network: NetworkEntry,
  containers: readonly EndpointEntry[],
  inspect: Inspect,
): Promise<string[]> {
  const ofRoutes = orderedEgressRoutes(network).map(async ([prefix, route]) => {
    const users = containers.filter((endpoint) => isRouteFor(route, state.selectorsOf(endpoint)));
    const target = anywhere[prefix] ?? formatAddress(lastAddress(cidr(prefix)));
    const inspections = await inspect(users, target);
    const byWay = new Map<string, { name: string }[]>();
    for (const endpoint of users) {
      const [{ link, egress } = {}] = inspections.get(endpoint.id)?.routes ?? [];
      if (!link || link.isClosed || link.endpointId === endpoint.id || egress) continue;
      const other = state.network(state.endpoint(link.endpointId ?? '')?.networkId ?? '');
      const way = other
        ? `network ${other.name}. Give that network the same route, or disconnect them from it`
        : `${link.bridge ?? link.interface}, which is not Skein's. Disconnect them from that network`;
      const host = state.host(endpoint.host)?.name ?? endpoint.host;
      append(byWay, way, { name: `${containerNameOf(endpoint)} on ${host}` });
    }
    return [...byWay].map(
      ([way, who]) =>
        `${hostNames(who)} can reach ${prefix} without an egress host, through ${way}`,
    );
  });
  return (await Promise.all(ofRoutes)).flat();
}
