// What a network's namespace needs to forward packets, for service addresses and for the uplink.

import type { KernelObject } from '@skein/kernel';
import { bareAddress, isIpv6 } from './address-text';
import { bridgeName } from './names';
import type { Feature, OverlayNetwork } from './share';
import { hasUplink } from './uplink-plan';

const isRouted = (network: OverlayNetwork): boolean =>
  network.services === 'vip' || hasUplink(network);

export const router: Feature = (part) => {
  if (part.type === 'local' && (isRouted(part.network) || part.network.policy === 'deny')) {
    // Without a link-local address, the bridge can't ask for a neighbor on behalf of a packet with another source.
    const { netns } = part;
    const { id, mac, addresses } = part.endpoint;
    const own = { kind: 'neighbor', netns, endpointId: id, device: bridgeName, mac } as const;
    return addresses.filter(isIpv6).map((each) => ({ ...own, address: bareAddress(each) }));
  }
  if (part.type !== 'network' || !isRouted(part.network)) return [];
  const { netns } = part;
  const sysctl = (name: string, value: string, device?: string): KernelObject => ({
    kind: 'sysctl',
    netns,
    purpose: 'router',
    name: `net/${name}`,
    value,
    ...(device !== undefined && { device }),
  });
  return [
    sysctl('ipv4/ip_forward', '1'),
    sysctl('ipv6/conf/all/forwarding', '1'),
    // Packets leave by the bridge on which they came, and have sources that it has no route to. A new namespace copies the host's settings.
    ...['rp_filter', 'send_redirects'].flatMap((setting) => [
      sysctl(`ipv4/conf/all/${setting}`, '0'),
      sysctl(`ipv4/conf/${bridgeName}/${setting}`, '0', bridgeName),
    ]),
  ];
};
