// The uplink: a veth from a network's namespace to the host. Outbound connections are masqueraded twice, here and on the host, so networks
// may overlap. This file has the network's side; uplink-host.ts has the host's. Each side has guards that hold without the other's.

import { cidr, cidrText } from '@skein/ip';
import { hostNetns, type KernelObject } from '@skein/kernel';
import { hasEgress } from '@skein/share';
import type { Feature, InNetwork, OverlayNetwork, OverlaySettings } from '../share';
import {
  defaultPrefix,
  entryRanges,
  familyOfAddress,
  hasOutbound,
  hasUplink,
  hostRoute,
  nftNames,
  uplinkName,
  uplinkOf,
  type Uplink,
} from '../uplink-plan';
import { priorities } from '../marks';
import { clampSegments } from '../segment-size';
import { filterChain, natChain, sysctlsIn, tableWith } from '../tables';
import { uplinkRouteTable } from './egress';
import { uplinkTable } from './uplink-host';

const purpose = 'uplink';
/** Of the host's end. */
const hostMac = '0a:53:00:00:00:01';
/** Added to the VNI. The host's own routes win over those to networks, and among networks the lowest VNI does. */
const accessMetric = 4_096;

export const uplink: Feature = (item, settings) => {
  if (item.type !== 'network' || !hasUplink(item.network)) return [];
  const plan = uplinkOf(item.network, settings);
  return [
    ...link(item, plan, settings),
    ...hostRoutes(item, plan),
    ...firewall(item, plan, settings),
  ];
};

function link(
  { netns, network }: InNetwork,
  { hostDevice, families }: Uplink,
  { gsoMaxBytes, netnsPrefix }: OverlaySettings,
): KernelObject[] {
  const own = { netns, purpose };
  const onLink = { ...own, device: uplinkName };
  const sizes = { mtu: network.mtu, ...(gsoMaxBytes !== undefined && { gsoMaxBytes }) };
  const peer = { netns: hostNetns, name: hostDevice, mac: hostMac };
  const table = hasEgress(network) && { routeTable: uplinkRouteTable };
  const hostSettings = {
    [`ipv4/conf/${hostDevice}/forwarding`]: 1,
    // For ports that are published on 127.0.0.1. The host's guard drops what a network sends to that range.
    [`ipv4/conf/${hostDevice}/route_localnet`]: 1,
    [`ipv6/conf/${hostDevice}/disable_ipv6`]: 0,
    // The host asks for neighbors from its link-local address, which would be usable only after a second.
    [`ipv6/conf/${hostDevice}/accept_dad`]: 0,
  };
  return [
    { kind: 'link', ...own, type: 'veth', name: uplinkName, isUp: true, peer, ...sizes },
    {
      kind: 'interface',
      ...onLink,
      sandbox: hostNetns,
      mac: hostMac,
      isUp: true,
      ...sizes,
      filteredBy: { netns: hostNetns, table: uplinkTable(netnsPrefix) },
      addresses: families.map(({ outer, prefixLength }) => `${outer}/${prefixLength}`),
      routes: families.map(({ outer, prefixLength }) => ({ prefix: `${outer}/${prefixLength}` })),
    },
    ...sysctlsIn({ ...onLink, isOfHostEnd: true }, hostSettings),
    ...families.flatMap(({ family, inner, outer, prefixLength }): KernelObject[] => {
      const address = `${inner}/${prefixLength}`;
      const defaultRoute = { prefix: defaultPrefix[family], gateway: outer, ...table };
      return [
        { kind: 'address', ...onLink, address },
        { kind: 'route', ...onLink, address, prefix: `${outer}/${prefixLength}` },
        { kind: 'route', ...onLink, address, ...defaultRoute },
        { kind: 'neighbor', ...onLink, address: outer, mac: hostMac },
      ];
    }),
  ];
}

function hostRoutes({ netns, network }: InNetwork, { families }: Uplink): KernelObject[] {
  if (network.hostAccess !== true) return [];
  return families.flatMap(({ family, inner }) =>
    network.subnets
      .filter((subnet) => familyOfAddress(subnet.cidr) === family)
      .map((subnet) => ({
        ...hostRoute({ netns, purpose }, cidrText(cidr(subnet.cidr)), inner),
        metric: accessMetric + network.vni,
      })),
  );
}

function firewall(
  { netns, network }: InNetwork,
  plan: Uplink,
  { vxlanPort }: OverlaySettings,
): KernelObject[] {
  const [from, to] = [`iifname "${uplinkName}"`, `oifname "${uplinkName}"`];
  const place = { netns, purpose, table: 'inet skein-uplink', protects: 'uplink' } as const;
  const leaving = [
    'ct direction reply accept',
    // These would not be masqueraded.
    'ct state invalid drop',
    // The host would send it from its VTEP, which other hosts trust.
    `udp dport ${vxlanPort} drop`,
    ...(hasOutbound(network) ? [] : ['reject with icmpx type admin-prohibited']),
  ];
  // The host fits the segments only to the MTU of the uplink.
  const clamps = (network.pathMtu === undefined ? [] : plan.families).map(
    ({ family }) => `${from} meta nfproto ${family} ${clampSegments(network, family)}`,
  );
  return tableWith(place, {
    prerouting: filterChain(priorities.guard, [`${from} goto sk-entering`]),
    forward: filterChain(priorities.filter, [`${to} goto sk-leaving`, ...clamps]),
    postrouting: natChain(priorities.sourceNat, [`${to} masquerade`]),
    'sk-entering': enteringRules(network, plan),
    'sk-leaving': leaving,
  });
}

function enteringRules({ hostAccess }: OverlayNetwork, { families }: Uplink): string[] {
  return [
    'ct direction reply accept',
    'icmpv6 type nd-neighbor-solicit accept',
    ...families.flatMap(({ family, outer }) => {
      const { header } = nftNames[family];
      return [
        `${header} daddr ${entryRanges[family]} accept`,
        ...(hostAccess === true ? [`${header} saddr ${outer} accept`] : []),
      ];
    }),
    'drop',
  ];
}
