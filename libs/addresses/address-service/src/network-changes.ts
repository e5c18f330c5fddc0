// Changes of a network's record that its actor must follow.

import type { addSubnetContract, changeNetworkContract, ParsedRequestOf } from '@skein/contracts';
import type { RequestContext } from '@skein/messaging';
import { hasServiceAddresses } from '@skein/share';
import type { AddressRouter } from './address-router';
import type { NetworkCatalog, NetworkReply } from './network-catalog';

interface Ipam {
  readonly catalog: NetworkCatalog;
  readonly router: AddressRouter;
}

export async function changeNetwork(
  { catalog, router }: Ipam,
  request: ParsedRequestOf<typeof changeNetworkContract>,
  context: RequestContext,
): Promise<NetworkReply> {
  const changed = await catalog.update(request, context);
  await router.renew(changed.network.id);
  if (request.change.services !== undefined)
    await router.settleServices(changed.network.id, context);
  return changed;
}

export async function addSubnet(
  { catalog, router }: Ipam,
  request: ParsedRequestOf<typeof addSubnetContract>,
  context: RequestContext,
): Promise<NetworkReply> {
  const added = await catalog.addSubnet(request, context);
  await router.renew(added.network.id);
  if (hasServiceAddresses(added.network)) await router.settleServices(added.network.id, context);
  return added;
}
