// Connections that enter a network on one host and are served on another keep their client's
// address. The endpoint's host notes which host a connection came from, and sends the replies back
// there. The gateway's MAC is the same everywhere, so the hosts route these packets straight to
// each other's VXLAN devices, whose MACs differ. No rule writes a header for that:
//
//   up0 ─► table 84 ─► vxlan0 ══► the sender's MAC becomes a mark ─► routed ─► endpoint
//   up0 ◄─ routed ◄══ vxlan0 ◄─ the table of that mark ◄─ endpoint's default route
//
// An endpoint whose default route is elsewhere would reply there. Its own host masquerades such
// connections to the gateway address. entry-zones.ts keeps those from different hosts apart.

import { formatAddress, withPrefix } from '@skein/ip';
import { mainTable, markText, pickUpSetting, type Family, type KernelObject } from '@skein/kernel';
import { egressHostsOf } from '@skein/share';
import { canonicalAddress } from '../address-text';
import { rowTo, vxlanMatch } from '../overlay/paths';
import type { Feature, InNetwork, NetworkItem, OverlayEndpoint, ToHost } from '../share';
import { hasEntryAt, zoneOf } from './entry-zones';
import {
  defaultPrefix,
  familiesOf,
  familyOfAddress,
  hasEntries,
  hostMark,
  nftNames,
  routerMac,
  uplinkName,
} from '../uplink-plan';
import { marks, priorities } from '../marks';
import { remoteRows } from '../overlay/overlay';
import { elementIn, familySetsIn, filterChain, natChain, routeChain, tableWith } from '../tables';

const purpose = 'return path';
const [frames, packets] = ['bridge skein-return', 'inet skein-return'];

/** It has a route for each address of an endpoint on another host. */
const remoteTable = 84;
const rulePriorities = { entering: 84, others: 85, replies: 86 };

export const returnPath: Feature = (item, settings) => {
  if (item.type === 'host' || !hasEntries(item.network)) return [];
  switch (item.type) {
    case 'network':
      return [...routingRules(item), ...frameRules(item), ...packetRules(item)];
    case 'member':
      return [...ofMember(item), ...(isRoutedTo(item, settings.self) ? replies(item) : [])];
    case 'local':
      return masqueraded(item.netns, item.endpoint);
    case 'remote': {
      const addresses = hasEntryAt(item.network, settings.self) ? item.endpoint.addresses : [];
      return addresses.flatMap((text) =>
        routeTo(item, withPrefix(canonicalAddress(text)), remoteTable),
      );
    }
    case 'service':
      return [];
  }
};

/** Whether marks lead packets to the host: replies, or the connections of an egress route. */
function isRoutedTo({ network, host }: ToHost, self: string): boolean {
  const egressHosts = egressHostsOf(network);
  return hasEntryAt(network, host.id) || egressHosts.some((id) => id === self || id === host.id);
}

function routingRules({ netns, network }: InNetwork): KernelObject[] {
  return familiesOf(network).flatMap((family): KernelObject[] => {
    const rule = { kind: 'rule', netns, purpose, family } as const;
    const { entering, others } = rulePriorities;
    return [
      { ...rule, priority: entering, fromDevice: uplinkName, routeTable: remoteTable },
      // The kernel tries the rules for replies one by one, so other packets must not get there.
      { ...rule, priority: others, mark: 0, mask: marks.otherHost, routeTable: mainTable },
    ];
  });
}

/** The address of a host as a next hop. It only names a neighbor entry, and is never sent. */
function nextHop(vtep: string, family: Family): string {
  // Without the bit `outside`, a mark is an address in 32.0.0.0/3.
  const number = BigInt(hostMark(vtep) - marks.outside);
  return formatAddress(
    family === 'ipv4'
      ? { family: 4, value: number }
      : { family: 6, value: (0xfe80n << 112n) + number },
  );
}

function routeTo(
  { netns, network, host }: ToHost,
  prefix: string,
  routeTable: number,
): KernelObject[] {
  const device = rowTo(network, host)?.device;
  if (device === undefined) return [];
  const gateway = nextHop(host.vtep, familyOfAddress(prefix));
  const route = { prefix, gateway, routeTable, mtu: network.mtu };
  return [{ kind: 'route', netns, purpose, device, isOnPort: true, ...route }];
}

function replies(item: ToHost): KernelObject[] {
  const mark = hostMark(item.host.vtep);
  const rule = { netns: item.netns, purpose, priority: rulePriorities.replies, mark };
  return familiesOf(item.network).flatMap((family): KernelObject[] => [
    { kind: 'rule', ...rule, family, routeTable: mark },
    ...routeTo(item, defaultPrefix[family], mark),
  ]);
}

const isOutside = (mark: string): string => `${mark} & ${markText(marks.outside)} != 0`;

function frameRules(item: NetworkItem): KernelObject[] {
  const { netns } = item;
  const place = { netns, purpose, table: frames, protects: 'nothing' } as const;
  const rules = [`iifname ${vxlanMatch(item)} meta mark set ether saddr map @sk-marks`];
  return [
    { kind: 'set', ...place, name: 'sk-marks', type: 'ether_addr : mark' },
    ...tableWith(place, { prerouting: filterChain(priorities.bridge, rules) }),
  ];
}

function packetRules(item: NetworkItem): KernelObject[] {
  const { netns, network } = item;
  const place = { netns, purpose, table: packets, protects: 'nothing' } as const;
  const families = familiesOf(network);
  const restore = `${isOutside('ct mark')} meta mark set ct mark`;
  const toZones = ['meta mark != 0 meta mark vmap @sk-zones'];
  const masquerading = families.map(
    (family) =>
      `${isOutside('ct mark')} ${nftNames[family].header} daddr @sk-masqueraded-${family} masquerade`,
  );
  return [
    ...familySetsIn(place, families, (family, type) => ({ [`sk-masqueraded-${family}`]: type })),
    { kind: 'set', ...place, name: 'sk-zones', type: 'mark : verdict' },
    // A connection that moves to another host is new there.
    { kind: 'sysctl', netns, purpose, name: pickUpSetting, value: '1' },
    ...tableWith(place, {
      'sk-zoning': filterChain(priorities.zones, toZones, 'prerouting'),
      prerouting: filterChain(priorities.returnPath, [
        `iifname "${uplinkName}" meta mark set ${markText(marks.outside)}`,
        // The VXLAN device turns a packet that is too big into an error, which keeps its
        // direction. So it would look as if the connection came from the other host.
        'icmp type destination-unreachable meta mark set 0',
        'icmpv6 type packet-too-big meta mark set 0',
        // With each packet, since a host's mark changes with its address.
        `${isOutside('meta mark')} ct direction original ct mark set meta mark`,
        `${isOutside('meta mark')} meta mark set 0`,
        `ct direction reply ${restore}`,
      ]),
      // For the namespace's own errors, such as "packet too big".
      output: routeChain(priorities.returnPath, [`ct direction reply ${restore}`]),
      'sk-masquerading': natChain(priorities.sourceNat, masquerading, 'postrouting'),
      // The host would route the tunnel's packet by the mark.
      postrouting: filterChain(priorities.afterNat, [
        `oifname ${vxlanMatch(item)} meta mark set 0`,
      ]),
    }),
  ];
}

function ofMember(item: ToHost): KernelObject[] {
  const { netns, network, host } = item;
  const device = rowTo(network, host)?.device;
  const own = { netns, purpose };
  const mac = routerMac(host.vtep);
  const mark = markText(hostMark(host.vtep));
  const neighbors = familiesOf(network).flatMap((family): KernelObject[] => {
    if (device === undefined) return [];
    const address = nextHop(host.vtep, family);
    return [{ kind: 'neighbor', ...own, device, isOnPort: true, address, mac }];
  });
  return [
    ...remoteRows(item, mac, []),
    ...neighbors,
    { kind: 'element', ...own, table: frames, set: 'sk-marks', key: mac, value: mark },
    ...zoning(netns, mark, zoneOf(network, host.id)),
  ];
}

/** A chain for each zone, since nftables 0.9.8 swaps the bytes of a zone in a map. */
function zoning(netns: string, mark: string, zone: number): KernelObject[] {
  const own = { netns, purpose, table: packets };
  const name = `sk-zone-${zone}`;
  return [
    { kind: 'chain', ...own, name, rules: [`ct original zone set ${zone}`] },
    { kind: 'element', ...own, set: 'sk-zones', key: mark, value: `goto ${name}`, zone },
  ];
}

function masqueraded(
  netns: string,
  { id, addresses, defaultRoutes = [] }: OverlayEndpoint,
): KernelObject[] {
  const place = { netns, purpose, endpointId: id, table: packets };
  return addresses
    .map(canonicalAddress)
    .filter((address) => !defaultRoutes.includes(familyOfAddress(address)))
    .map((address) => elementIn(place, `sk-masqueraded-${familyOfAddress(address)}`, address));
}
