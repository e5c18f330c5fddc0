// Connections that enter a network on one host and are served on another keep their client's address. The endpoint's host notes which
// host a connection came from, and sends the replies back there. The gateway's MAC is the same everywhere, so each host has a second one:
//
//   up0 ─► routed ─► vxlan0, from this host's router MAC ══► MAC becomes a mark ─► routed ─► endpoint
//   up0 ◄─ routed ◄══ to that router MAC ◄─ mark becomes a MAC ◄─ table 83 ◄─ endpoint's default route
//
// An endpoint whose default route is elsewhere would reply there. Its own host masquerades such connections to the gateway address.
// entry-zones.ts tells how the connections from different hosts are kept apart.

import { markText, pickUpSetting, type KernelObject, type RoutingRule } from '@skein/kernel';
import { canonicalAddress } from '../address-text';
import { bridgeName, gatewayMac } from '../names';
import { mainDevice, rowTo, vxlanMatch } from '../overlay/paths';
import type { Feature, InNetwork, NetworkPart, OverlayEndpoint, RemoteHost } from '../share';
import { zoneOf } from './entry-zones';
import {
  defaultPrefix,
  familiesOf,
  familyOfAddress,
  hasEntries,
  hostNumber,
  nftNames,
  uplinkName,
} from '../uplink-plan';
import { marks, priorities } from '../marks';
import { remoteRows } from '../overlay/overlay';
import { tableWith } from '../tables';

const purpose = 'return path';
const [frames, packets] = ['bridge skein-return', 'inet skein-return'];

/** A routing table with its one neighbor, which does not exist: a rule replaces its MAC by that of a router. */
const anyRouter = { table: 83, ipv4: '169.254.83.1', ipv6: 'fe80::83', mac: '0a:53:00:00:00:02' };
/** The same for the hosts that a clear network reaches through the tunnel. */
const farRouter = { table: 82, ipv4: '169.254.83.2', ipv6: 'fe80::82', mac: '0a:53:00:00:00:03' };

const markOf = (vtep: string): number =>
  marks.outside | marks.otherHost | (hostNumber(vtep) & marks.hostBits);
/** `0a:53` is locally administered, and the mark follows it. */
const routerMac = (vtep: string): string =>
  `0a:53${markText(markOf(vtep)).slice(2).replace(/../g, ':$&')}`;

export const returnPath: Feature = (part, { vtep }) => {
  if (part.type === 'host' || !hasEntries(part.network)) return [];
  switch (part.type) {
    case 'network':
      return [
        ...routes(part, anyRouter, mainDevice(part.network), { mark: marks.otherHost }),
        ...frameRules(part, vtep),
        ...packetRules(part),
      ];
    case 'member':
      return ofMember(part);
    case 'local':
      return masqueraded(part.netns, part.endpoint);
    default:
      return [];
  }
};

function routes(
  { netns, network }: InNetwork,
  router: typeof anyRouter,
  port: string,
  match: Pick<RoutingRule, 'mark' | 'isExact'>,
): KernelObject[] {
  const own = { netns, purpose };
  const { mac, table: routeTable } = router;
  return [
    // The bridge chooses the port before the MAC is replaced.
    { kind: 'fdb', ...own, mac, port },
    ...familiesOf(network).flatMap((family): KernelObject[] => {
      const [device, gateway] = [bridgeName, router[family]];
      return [
        { kind: 'rule', ...own, family, priority: routeTable, ...match, routeTable },
        { kind: 'route', ...own, device, prefix: defaultPrefix[family], gateway, routeTable },
        { kind: 'neighbor', ...own, device, address: gateway, mac },
      ];
    }),
  ];
}

const isOutside = (mark: string): string => `${mark} & ${markText(marks.outside)} != 0`;

function frameRules(part: NetworkPart, vtep: string): KernelObject[] {
  const { netns, network, hasTunnel } = part;
  const routers = hasTunnel ? [anyRouter, farRouter] : [anyRouter];
  const place = { netns, purpose, table: frames, protects: 'nothing' } as const;
  const gateway = gatewayMac(network.id);
  const toGateway = `ether daddr set ${gateway} meta pkttype set host`;
  return [
    { kind: 'set', ...place, name: 'sk-marks', type: 'ether_addr : mark' },
    { kind: 'set', ...place, name: 'sk-routers', type: 'mark : ether_addr' },
    ...tableWith(place, {
      prerouting: [
        'filter',
        'prerouting',
        priorities.bridge,
        [
          `iifname ${vxlanMatch(part)} meta mark set ether saddr map @sk-marks ${toGateway}`,
          // The kernel sends a policy's reset straight out of the port, so it keeps the gateway's MAC as its source.
          `iifname ${vxlanMatch(part)} ether daddr ${routerMac(vtep)} ether saddr ${gateway} ${toGateway}`,
        ],
      ],
      // Not the output hook: `br_netfilter` forwards a translated reply as if it had been bridged.
      postrouting: [
        'filter',
        'postrouting',
        priorities.bridge,
        [
          ...routers.map(
            ({ mac }) => `ether daddr ${mac} ether daddr set meta mark map @sk-routers`,
          ),
          // The host would route the tunnel's packet by the mark.
          `oifname ${vxlanMatch(part)} ${isOutside('meta mark')} ether saddr set ${routerMac(vtep)} meta mark set 0`,
        ],
      ],
    }),
  ];
}

function packetRules({ netns, network }: InNetwork): KernelObject[] {
  const place = { netns, purpose, table: packets, protects: 'nothing' } as const;
  const families = familiesOf(network);
  const restore = `${isOutside('ct mark')} meta mark set ct mark`;
  return [
    ...families.map((family): KernelObject => ({
      kind: 'set',
      ...place,
      name: `sk-masqueraded-${family}`,
      type: nftNames[family].type,
    })),
    { kind: 'set', ...place, name: 'sk-zones', type: 'mark : verdict' },
    // A connection that moves to another host is new there.
    { kind: 'sysctl', netns, purpose, name: pickUpSetting, value: '1' },
    ...tableWith(place, {
      'sk-zoning': [
        'filter',
        'prerouting',
        priorities.zones,
        ['meta mark != 0 meta mark vmap @sk-zones'],
      ],
      prerouting: [
        'filter',
        'prerouting',
        priorities.returnPath,
        [
          `iifname "${uplinkName}" meta mark set ${markText(marks.outside)}`,
          // With each packet, since a host's mark changes with its address.
          `${isOutside('meta mark')} ct direction original ct mark set meta mark`,
          `${isOutside('meta mark')} meta mark set 0`,
          `ct direction reply ${restore}`,
        ],
      ],
      // For the namespace's own errors, such as "packet too big".
      output: ['route', 'output', priorities.returnPath, [`ct direction reply ${restore}`]],
      'sk-masquerading': [
        'nat',
        'postrouting',
        priorities.sourceNat,
        families.map(
          (family) =>
            `${isOutside('ct mark')} ${nftNames[family].header} daddr @sk-masqueraded-${family} masquerade`,
        ),
      ],
      // After all translations, which use the mark themselves.
      postrouting: [
        'filter',
        'postrouting',
        priorities.afterNat,
        [`ct direction original ${restore}`],
      ],
    }),
  ];
}

function ofMember(part: InNetwork & { readonly host: RemoteHost }): KernelObject[] {
  const { netns, network, host } = part;
  const { vtep } = host;
  const port = rowTo(network, host)?.device ?? mainDevice(network);
  const isFar = port !== mainDevice(network);
  const own = { kind: 'element', netns, purpose, table: frames } as const;
  const [mac, mark] = [routerMac(vtep), markText(markOf(vtep))];
  return [
    ...remoteRows(part, mac, []),
    ...(isFar ? routes(part, farRouter, port, { mark: markOf(vtep), isExact: true }) : []),
    { ...own, set: 'sk-marks', key: mac, value: mark },
    { ...own, set: 'sk-routers', key: mark, value: mac },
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
  return addresses
    .filter((address) => !defaultRoutes.includes(familyOfAddress(address)))
    .map((address) => ({
      kind: 'element',
      netns,
      purpose,
      endpointId: id,
      table: packets,
      set: `sk-masqueraded-${familyOfAddress(address)}`,
      key: canonicalAddress(address),
    }));
}
