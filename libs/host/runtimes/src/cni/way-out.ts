// Reports that a new container has its default route in a Skein network, before it starts. Its first connections then show their clients.
// No bridge of its runtime can publish the ports of such a container, so its host does.

import type { CommittedEndpoint, HostEndpoints } from '@skein/agent';
import { isNamespace } from '@skein/netlink';
import { routesField } from '../containers/sandboxes';
import type { PublishedPort } from '../containers/published-ports';
import { hostPortsOf } from './host-ports';

export async function reportWayOut(
  { hostId: host, endpoints }: { readonly hostId: string; readonly endpoints: HostEndpoints },
  { id: endpointId, networkId: network, mac }: CommittedEndpoint,
  { netns, ports }: { readonly netns: string; readonly ports: readonly PublishedPort[] },
): Promise<void> {
  const known = endpoints.network(network);
  const { defaultRoutes = [] } = await routesField(known, netns, mac, {
    hasHostPorts: ports.length > 0,
  });
  if (defaultRoutes.length === 0) return;
  const { services = [], endpoints: all } = endpoints.side.share();
  const others = all.filter(
    ({ hostPorts, sandbox }) =>
      hostPorts && sandbox?.netns !== netns && isNamespace(sandbox?.netns ?? ''),
  );
  const taken = [
    ...services.flatMap((each) => each.ports ?? []),
    ...others.flatMap((each) => each.hostPorts ?? []),
  ];
  const hostPorts = hostPortsOf(ports, taken);
  await endpoints.describe({ host, network, endpointId, defaultRoutes, hostPorts });
}
