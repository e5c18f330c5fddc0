// A packet between a container and the outside is routed twice: by the network's namespace, and by
// the host. With a runtime's bridge, only the host routes it. So the namespace gives its hop back.
// Clouds use the hop limit to decide whether containers get the credentials of their machine.
//
// Packets from other hosts get no hop back. So each round of a routing loop still costs one.

import type { Family } from '@skein/kernel';
import { priorities } from '../marks';
import { gatewayMac } from '../names';
import type { Feature } from '../share';
import { filterChain, tableWith, type TablePlace } from '../tables';
import { familiesOf, hasUplink, uplinkName } from '../uplink-plan';

const table = 'inet skein-hops';
/**
 * nftables cannot add, so each value needs a rule. This one is beyond the 30 hops of traceroute. A
 * packet with more hops left does not miss one, and costs only a comparison.
 */
const largestLimit = 32;
const limits = Array.from({ length: largestLimit }, (_, index) => index + 1);
const fields: Readonly<Record<Family, string>> = { ipv4: 'ip ttl', ipv6: 'ip6 hoplimit' };

export const hopLimit: Feature = (item, { lacksHeaderWrites }) => {
  // The namespace then costs a hop, which lets no packet get further than it should.
  if (lacksHeaderWrites) return [];
  if (item.type !== 'network' || !hasUplink(item.network)) return [];
  const { netns, network } = item;
  const place: TablePlace = { netns, purpose: 'uplink', table, protects: 'nothing' };
  const used = familiesOf(network).map((family) => fields[family]);
  const low = used.map((field) => `${field} <= ${largestLimit} goto sk-low`);
  return tableWith(place, {
    prerouting: filterChain(priorities.guard, low),
    'sk-low': [
      `iifname "${uplinkName}" goto sk-raise`,
      // The return path has marked the frames of other hosts.
      `meta mark 0 ether daddr ${gatewayMac(network.id)} goto sk-raise`,
    ],
    'sk-raise': used.flatMap((field) =>
      limits.map((limit) => `${field} ${limit} ${field} set ${limit + 1} accept`),
    ),
  });
};
