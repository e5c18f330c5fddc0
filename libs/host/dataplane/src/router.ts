// What a network's namespace needs to forward packets: for services, the uplink, mapped ports and
// devices.

import { bridgeName } from './names';
import type { Feature, OverlayNetwork } from './share';
import { deviceHostOf, hasUplink } from './uplink-plan';
import { sysctlsIn } from './tables';

const isRouted = (network: OverlayNetwork, self: string): boolean =>
  network.services === 'vip' ||
  hasUplink(network) ||
  (network.confined === true && network.internal !== true) ||
  deviceHostOf(network, self) !== undefined;

export const router: Feature = (item, { self }) => {
  if (item.type !== 'network' || !isRouted(item.network, self)) return [];
  const own = { netns: item.netns, purpose: 'router' };
  return [
    ...sysctlsIn(own, { 'ipv4/ip_forward': 1, 'ipv6/conf/all/forwarding': 1 }),
    // Packets leave by the bridge on which they came, and have sources that it has no route to. A new namespace copies the host's settings.
    ...['rp_filter', 'send_redirects'].flatMap((setting) => [
      ...sysctlsIn(own, { [`ipv4/conf/all/${setting}`]: 0 }),
      ...sysctlsIn({ ...own, device: bridgeName }, { [`ipv4/conf/${bridgeName}/${setting}`]: 0 }),
    ]),
  ];
};
