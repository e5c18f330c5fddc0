// Finds the uplinks whose packets the host sends elsewhere. Skein's routes are in the main table,
// and a VPN with a default route may put its own table first. Skein changes no routing rule of the
// host.

import type { ShareNetwork } from '@skein/contracts';
import { hostRanges, plannedRoutes, uplinkOf } from '@skein/dataplane';
import { detoursOf } from '@skein/netlink';
import { fault, type Fault } from '@skein/problems';

export async function divertedUplinks(
  networks: readonly ShareNetwork[],
  { hostId, vtep }: { readonly hostId: string; readonly vtep: string },
): Promise<Fault[]> {
  const targets = networks.flatMap((network) => {
    const { hostDevice, families } = uplinkOf(network, { vtep });
    // A VPN may spare the uplink's own prefix as a LAN. Transit addresses are outside of it.
    const transit = plannedRoutes(network)
      .filter(({ hosts }) => hosts.includes(hostId))
      .map(({ family, transitAddress }) => ({ family, inner: transitAddress }));
    return [
      ...[...families, ...transit].map(({ family, inner }) => ({
        hostDevice,
        address: inner,
        prefix: hostRanges[family],
        traffic: 'the replies to containers, and connections to published ports,',
      })),
      ...(network.hostAccess === true ? network.subnets : []).map(({ cidr, gateway }) => ({
        hostDevice,
        address: gateway,
        prefix: cidr,
        traffic: `the host's packets for network ${network.name}`,
      })),
    ];
  });
  const detours = await detoursOf(targets.map(({ address }) => address));
  const faults = targets.flatMap(({ hostDevice, address, prefix, traffic }) => {
    const detour = detours.get(address);
    if (detour === undefined || detour.device === hostDevice) return [];
    const ipRule = prefix.includes(':') ? 'ip -6 rule' : 'ip rule';
    const { table, device } = detour;
    return fault('uplink_diverted', { table, traffic, device, ipRule, prefix });
  });
  return [...new Map(faults.map((found) => [found.message, found])).values()];
}
