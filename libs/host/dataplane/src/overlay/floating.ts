// Floating addresses have no neighbor rows: their endpoints find the holder as on a LAN, so an address moves without any agent (P4). For
// that, hosts copy to each other the broadcasts about these addresses, and VRRP.

import { address, addressBytes, addressFromBytes, formatAddress } from '@skein/ip';
import type { KernelObject } from '@skein/kernel';
import { floatingAddressesOf } from '@skein/share';
import { isIpv6 } from '../address-text';
import { vxlanMatch } from './paths';
import type { Feature, KernelLimits, NetworkItem } from '../share';
import { floodRows } from './overlay';
import { chainsIn, elementIn, filterChain, setsIn } from '../tables';

const own = { purpose: 'floating', table: 'bridge skein-floating', protects: 'nothing' } as const;

export const floating: Feature = (item, settings) => {
  if (item.type === 'host' || item.network.hasFloatingAddresses !== true) return [];
  const place = { netns: item.netns, ...own };
  if (item.type === 'network') return ofNetwork(item, settings);
  if (item.type === 'member') return floodRows(item);
  if (item.type !== 'local' && item.type !== 'remote') return [];
  return floatingAddressesOf(item.endpoint).map((text) =>
    isIpv6(text)
      ? elementIn(place, 'sk-solicited', solicitedNode(text))
      : elementIn(place, 'sk-ipv4', text),
  );
};

const gratuitous = 'arp saddr ip @sk-ipv4 arp daddr ip @sk-ipv4';
const advertisement = 'ip6 daddr ff02::1 icmpv6 type nd-neighbor-advert';

/**
 * Before Linux 7.2, neighbor suppression always keeps gratuitous ARP and unsolicited advertisements
 * from other hosts. It decides between `prerouting` and the next hook, and ignores RARP operations
 * and other ICMP codes. So these frames have one of those for that time.
 */
const disguise = [
  `${gratuitous} arp operation request arp operation set rrequest`,
  `${gratuitous} arp operation reply arp operation set rreply`,
  `${advertisement} icmpv6 code 0 icmpv6 code set 1`,
];
const restore = [
  `${gratuitous} arp operation rrequest arp operation set request`,
  `${gratuitous} arp operation rreply arp operation set reply`,
  `${advertisement} icmpv6 code 1 icmpv6 code set 0`,
];

function ofNetwork(item: NetworkItem, { lacksHeaderWrites }: KernelLimits): KernelObject[] {
  const { netns, network } = item;
  const toOtherHosts = `oifname ${vxlanMatch(item)} ether daddr & 01:00:00:00:00:00 == 01:00:00:00:00:00`;
  const place = { netns, ...own };
  const copied = [
    'arp daddr ip @sk-ipv4 accept',
    'ip6 daddr @sk-solicited accept',
    `${advertisement} accept`,
    'meta l4proto 112 accept',
    'drop',
  ];
  const isLimited = network.multicast !== true;
  // If such a kernel refuses the disguise, remote endpoints notice a move when they ask again.
  const restoring = lacksHeaderWrites ? [] : restore;
  return [
    { kind: 'table', ...place },
    ...setsIn(place, { 'sk-ipv4': 'ipv4_addr', 'sk-solicited': 'ipv6_addr' }),
    ...chainsIn(place, {
      prerouting: filterChain(200, lacksHeaderWrites ? [] : disguise),
      input: filterChain(-250, restoring),
      forward: filterChain(
        -250,
        isLimited ? [...restoring, `${toOtherHosts} goto sk-copied`] : restoring,
      ),
      ...(isLimited && { 'sk-copied': copied, output: filterChain(0, [`${toOtherHosts} drop`]) }),
    }),
  ];
}

/** The group to which neighbor solicitations for the address go (RFC 4291, section 2.7.1). */
function solicitedNode(text: string): string {
  const group = Uint8Array.from(addressBytes(address('ff02::1:ff00:0')));
  group.set(addressBytes(address(text)).slice(13), 13);
  return formatAddress(addressFromBytes(group));
}
