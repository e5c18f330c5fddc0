// An endpoint can send only from its own MAC and its own and allowed addresses, in IP, ARP and neighbor discovery, and its TCP connections get the maximum
// segment size that fits. Each port has its own chain at its ingress hook, so a frame passes one hook without a lookup.

import { countersIn, type Chain, type KernelObject } from '@skein/kernel';
import { canonical, hexOf, isIpv6 } from '../address-text';
import { vethName, vxlanName } from '../names';
import { hasClearDevice } from './paths';
import { outsideRangesOf, sourcesOf } from './routed';
import { clampSegments } from '../segment-size';
import type { Feature, OverlayNetwork } from '../share';
import { probeOf, probePort } from './probes';
import { tags } from './underlay-rules';
import { chainsIn, type Chains } from '../tables';

const table = 'netdev skein-sources';
const counter = 'sk-spoofed';

export const sourceFilter: Feature = (item, { self, hasProbes, anycast }) => {
  if (item.type === 'local') {
    const { id, mac } = item.endpoint;
    const ranges = outsideRangesOf(item.network, item.endpoint, anycast);
    const rules = portRules(mac, sourcesOf(item.endpoint), ranges);
    return [{ ...chainOf(item.netns, vethName(id), rules), endpointId: id }];
  }
  if (item.type !== 'network') return [];
  const { netns, network } = item;
  const own = { netns, purpose: 'filter', table };
  const probe = probeOf(self);
  return [
    { kind: 'table', ...own },
    { kind: 'counter', ...own, name: counter },
    ...chainsIn(own, sharedRules(network)),
    ...(hasClearDevice(network) ? [{ ...chainOf(netns, vxlanName, clearRules), ...own }] : []),
    ...(hasProbes === true
      ? [chainOf(netns, probePort, portRules(probe.mac, [probe.address]))]
      : []),
  ];
};

/** Frames with a wrong source that the filter among these found objects has dropped since it was created. */
export function spoofedIn(found: readonly KernelObject[]): number {
  return countersIn(found).get(counter)?.packets ?? 0;
}

function chainOf(netns: string, device: string, rules: readonly string[]): Chain {
  const hook = { type: 'filter', name: 'ingress', priority: -200, policy: 'accept', device };
  return { kind: 'chain', netns, purpose: 'source', table, name: `sk-${device}`, hook, rules };
}

/** Drops frames that passed the host's filter as those of another VNI. Without that filter, no frame has a tag. */
const clearRules = [
  `meta priority ${tags.accepted} accept`,
  `meta priority ${tags.direct} drop`,
  `meta priority ${tags.indirect} drop`,
];

/** The chains without a hook that all ports share. */
function sharedRules(network: OverlayNetwork): Chains {
  return {
    'sk-spoofed': [
      // ARP probes (RFC 5227), as Docker 28 sends them, and DHCP requests have no source address,
      // so they are not counted.
      'arp saddr ip 0.0.0.0 drop',
      'ip saddr 0.0.0.0 drop',
      `counter name ${counter} drop`,
    ],
    'sk-version4': [clampSegments(network, 'ipv4')],
    'sk-version6': [
      // Endpoints are neither routers nor may they redirect traffic.
      'icmpv6 type { nd-router-advert, nd-redirect } goto sk-spoofed',
      clampSegments(network, 'ipv6'),
    ],
  };
}

/**
 * Sorted by how frequent the frames are. MAC and protocol are compared as one number at their position in the frame,
 * and so are addresses: with their names, nftables would add a comparison of the protocol to each. No rule has a list in
 * braces: that is a set, and nftables reads all sets before each change, so a new port would cost more the more ports there are.
 */
function portRules(
  mac: string,
  addresses: readonly string[],
  ranges: readonly string[] = [],
): string[] {
  if (!/^[0-9a-f]{2}(:[0-9a-f]{2}){5}$/.test(mac)) throw new Error(`'${mac}' is not a MAC address`);
  const ip4 = addresses.filter((text) => !isIpv6(text));
  const given = addresses.filter(isIpv6);
  const [ranges4, ranges6] = [ranges.filter((text) => !isIpv6(text)), ranges.filter(isIpv6)];
  // An interface without an address sends from `::`, for duplicate address detection and multicast membership (RFC 4862, RFC 3810).
  const ip6 = given.length + ranges6.length === 0 ? [] : [...given, linkLocal(mac), '::'];
  const macBits = `0x${mac.replaceAll(':', '')}`;
  return [
    ...ip4.flatMap((own) => {
      const from = `@ll,48,64 ${macBits}0800 @nh,96,32 0x${hexOf(own)}`;
      // The position of TCP's SYN flag. Only packets with it need the segment size. Other protocols may have that
      // bit set too, and then just take the longer path.
      return [`${from} @th,104,8 & 0x02 == 0x00 accept`, `${from} goto sk-version4`];
    }),
    // The sender in the frame's header and the one in the ARP message can differ, so both are compared.
    ...[...ip4, ...ranges4].map(
      (own) => `ether saddr ${mac} arp saddr ether ${mac} arp saddr ip ${own} accept`,
    ),
    // The kernel also answers for addresses of other interfaces, for example a network's probe for the gateways. That
    // is not spoofing, so it is not counted.
    ...(ip4.length === 0 ? ['ether type arp drop'] : []),
    ...(ip6.length === 0 ? [] : advertisementRules(macBits, ip6)),
    ...ip6.map((own) => `@ll,48,64 ${macBits}86dd @nh,64,128 0x${hexOf(own)} goto sk-version6`),
    ...ranges4.map((range) => `ether saddr ${mac} ip saddr ${range} goto sk-version4`),
    ...ranges6.map((range) => `ether saddr ${mac} ip6 saddr ${range} goto sk-version6`),
    // Every interface with IPv6 enabled sends these. That is not spoofing, so they are not counted.
    'ip6 saddr :: drop',
    'ip6 saddr fe80::/10 drop',
    'goto sk-spoofed',
  ];
}

function advertisementRules(macBits: string, addresses: readonly string[]): string[] {
  const advertisement = 'icmpv6 type nd-neighbor-advert';
  const isOther = addresses.map((text) => `@th,64,128 != 0x${hexOf(text)}`).join(' ');
  return [
    `${advertisement} ${isOther} goto sk-spoofed`,
    // An endpoint that is asked at its own MAC may answer without the MAC option, which changes no neighbor entry. If
    // there is an option, the first one must contain the port's MAC.
    `${advertisement} ip6 length != 24 @th,208,48 != ${macBits} goto sk-spoofed`,
  ];
}

/** The link-local address that the kernel derives from the MAC (RFC 4291, appendix A). */
function linkLocal(mac: string): string {
  const [first = '00', b = '', c = '', d = '', e = '', f = ''] = mac.split(':');
  const flipped = (Number.parseInt(first, 16) ^ 0x02).toString(16).padStart(2, '0');
  return canonical(`fe80::${flipped}${b}:${c}ff:fe${d}:${e}${f}`);
}
