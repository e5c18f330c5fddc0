// Sends the containers' connections to some prefixes through an egress host (ADR 39):
//
//   container ─► the route's mark ─► its transit address ─► vxlan0 ══► the return path's mark ─►
//   up0 of the egress host ─► its address, or the route's source ─► outside
//
// Invariant (P13): the main table of such a network has no default route. Only a mark leads to the
// uplink, so nothing leaves while these rules are missing.
//
// This file has what follows from the share. egress-choice.ts chooses among the hosts of a route.

import { cidr, cidrText, withPrefix } from '@skein/ip';
import { hostLinkPrefix, hostNetns, markText, type KernelObject } from '@skein/kernel';
import { hasEgress, isRouteFor, hostLocalPrefixes } from '@skein/share';
import { marks, priorities } from '../marks';
import { gatewayMac } from '../names';
import { trackingSettings } from '../services/balancer';
import type { Feature, InNetwork, OverlayEndpoint, OverlayHost, OverlaySettings } from '../share';
import {
  chainsIn,
  elementIn,
  familySetsIn,
  filterChain,
  natChain,
  routeChain,
  setsIn,
  tableWith,
} from '../tables';
import {
  familiesOf,
  headerOf,
  hostRoute,
  nftNames,
  uplinkName,
  uplinkRanges,
} from '../uplink-plan';
import { checkedAddress, connectionMark, egressCheckPort, egressPurpose } from './egress-plan';
import { egressTable, exitMark, isFromOtherHost, plannedRoutes } from './egress-plan';
import { uplinkAddresses, type PlannedRoute } from './egress-plan';
import { uplinkTable } from './uplink-host';

/** It has the default route of a network with egress routes. */
export const uplinkRouteTable = 82;
/** The first comes before the rules of the return path, and the second after them. */
const rulePriorities = { marked: 82, own: 87 };

const toUplink = `meta mark set ${markText(marks.outside)} accept`;
const toExit = 'meta mark set ct mark map @sk-exits';
const placeIn = (netns: string) =>
  ({ netns, purpose: egressPurpose, table: egressTable, protects: 'nothing' }) as const;

export const egress: Feature = (item, settings) => {
  if (item.type === 'host' || !hasEgress(item.network)) return [];
  const { self, vtep } = settings;
  switch (item.type) {
    case 'network':
      return [
        ...routingRules(item),
        ...firewall(item, settings),
        ...exits(item, { id: self, vtep }, vtep),
        ...servedRoutes(item, self).flatMap((route) => hostSide(item, route, settings)),
        ...trackingSettings(item.netns),
      ];
    case 'member':
      return exits(item, item.host, vtep);
    case 'local':
      return senders(item, item.endpoint);
    default:
      return [];
  }
};

const servedRoutes = ({ network }: InNetwork, host: string): PlannedRoute[] =>
  plannedRoutes(network).filter(({ hosts }) => hosts.includes(host));

function routingRules({ netns, network }: InNetwork): KernelObject[] {
  const own = { netns, purpose: egressPurpose };
  const rules = familiesOf(network).flatMap((family): KernelObject[] => {
    const rule = { kind: 'rule', ...own, family, routeTable: uplinkRouteTable } as const;
    return [
      { ...rule, priority: rulePriorities.marked, mark: marks.outside },
      // The namespace's own errors need some route before the output hook can mark them.
      { ...rule, priority: rulePriorities.own, mark: 0, mask: marks.otherHost, fromDevice: 'lo' },
    ];
  });
  // The kernel would look for the way back to the outside in the main table.
  const name = `net/ipv4/conf/${uplinkName}/rp_filter`;
  return [...rules, { kind: 'sysctl', ...own, device: uplinkName, name, value: '0' }];
}

function firewall(item: InNetwork, settings: OverlaySettings): KernelObject[] {
  const { netns, network } = item;
  const place = placeIn(netns);
  const routes = plannedRoutes(network);
  const translating = routes.flatMap((route) => {
    const { header: ip, family, transitAddress } = route;
    const snat = `snat ${ip} to ${transitAddress}`;
    return [
      ...route.hosts.map(
        (host) => `meta nfproto ${family} ct mark ${connectionMark(route, host)} ${snat}`,
      ),
      // The egress host keeps the address, and changes the port if two hosts use the same.
      `${ip} saddr ${transitAddress} ${snat}`,
    ];
  });
  const ownErrors = [
    `ct state invalid oifname "${uplinkName}" drop`,
    `ct direction original ${toExit}`,
  ];
  return [
    ...tableWith(place, {
      prerouting: filterChain(priorities.egress, sorting(item, routes)),
      output: routeChain(priorities.egress, ownErrors),
      postrouting: natChain(priorities.egressSourceNat, translating),
      'sk-transit': transitRules(item, settings),
      'sk-send': [toExit],
    }),
    ...setsIn(place, { 'sk-exits': 'mark : mark', 'sk-unnamed': 'ether_addr' }),
    ...familySetsIn(place, familiesOf(network), (family, type) => ({ [`sk-own-${family}`]: type })),
    ...routes.flatMap(({ from, name }) =>
      from ? setsIn(place, { [`sk-from-${name}`]: 'ether_addr' }) : [],
    ),
  ];
}

const destinationIn = (prefix: string): string =>
  `${headerOf(prefix)} daddr ${cidrText(cidr(prefix))}`;

/** Asked for each packet, so a new route also holds for the connections that are open. */
function sorting({ network }: InNetwork, routes: readonly PlannedRoute[]): string[] {
  return [
    ...network.subnets.map((subnet) => `${destinationIn(subnet.cidr)} accept`),
    'ct direction reply accept',
    `ct mark & ${markText(marks.outside)} != 0 goto sk-transit`,
    // The frame goes to a container that routes.
    `ether daddr != ${gatewayMac(network.id)} accept`,
    ...hostLocalPrefixes.map((prefix) => `${destinationIn(prefix)} ${toUplink}`),
    ...familiesOf(network).map(
      (family) => `${nftNames[family].header} daddr @sk-own-${family} ${toUplink}`,
    ),
    // These would not be translated.
    'ct state invalid drop',
    ...routes.flatMap(({ prefix, from, name }) =>
      from === undefined
        ? `${destinationIn(prefix)} goto sk-route-${name}`
        : [
            `${destinationIn(prefix)} ether saddr @sk-from-${name} goto sk-route-${name}`,
            // The client tries again, and by then its host knows whether the route is for it.
            `${destinationIn(prefix)} ether saddr @sk-unnamed drop`,
          ],
    ),
    toUplink,
  ];
}

/** An egress host passes on only what the network's hosts send for its own routes. */
function transitRules(item: InNetwork, { self, vtep, arePortsClosed }: OverlaySettings): string[] {
  const served = servedRoutes(item, self);
  const checks = served.map((route) => {
    const { header: ip, family } = route;
    const to = checkedAddress(item.network, route, vtep);
    const answer = arePortsClosed ? 'reject with icmpx type admin-prohibited' : toUplink;
    return `${ip} saddr ${uplinkRanges[family]} ${ip} daddr ${to} tcp dport ${egressCheckPort} ${answer}`;
  });
  return [
    // It is for a published port without a backend, and the balancer refuses it.
    `iifname "${uplinkName}" ${toUplink}`,
    ...new Set(checks),
    ...hostLocalPrefixes.map((prefix) => `${destinationIn(prefix)} drop`),
    ...served.map(
      ({ header, transitAddress, prefix }) =>
        `${header} saddr ${transitAddress} ${destinationIn(prefix)} ${toUplink}`,
    ),
    'drop',
  ];
}

/** The container's host has checked these packets, as it does with all outbound traffic. */
export function transitExemptions(item: InNetwork, self: string): string[] {
  if (servedRoutes(item, self).length === 0) return [];
  return [
    `${isFromOtherHost} ct direction original oifname "${uplinkName}" accept`,
    `${isFromOtherHost} ct direction reply iifname "${uplinkName}" accept`,
  ];
}

function exits(item: InNetwork, host: OverlayHost, ownVtep: string): KernelObject[] {
  const mark = markText(exitMark(host.vtep, ownVtep));
  return servedRoutes(item, host.id).map((route) =>
    elementIn(placeIn(item.netns), 'sk-exits', connectionMark(route, host.id), mark),
  );
}

/** A container is known by its MAC, which also covers the addresses that it routes. */
function senders({ netns, network }: InNetwork, endpoint: OverlayEndpoint): KernelObject[] {
  const { id: endpointId, mac: key, sandbox, selectors } = endpoint;
  const selective = plannedRoutes(network).filter(({ from }) => from !== undefined);
  const sets = selective
    .filter((route) => isRouteFor(route, selectors))
    .map(({ name }) => `sk-from-${name}`);
  // Docker tells the sandbox together with the names, after the container has started.
  if (selective.length > 0 && sandbox === undefined) sets.push('sk-unnamed');
  return sets.map((set) => ({ kind: 'element', ...placeIn(netns), endpointId, set, key }));
}

/** The host masquerades a transit address like that of an uplink, unless the route has a source. */
function hostSide(
  { netns, network }: InNetwork,
  route: PlannedRoute,
  { vtep, netnsPrefix }: OverlaySettings,
): KernelObject[] {
  const { family, transitAddress, source } = route;
  const place = { netns: hostNetns, purpose: egressPurpose, table: uplinkTable(netnsPrefix) };
  const { header: ip, type } = nftNames[family];
  const checks = `sk-checks-${family}`;
  const sources = `sk-sources-${family}`;
  const isCheck = `iifname "${hostLinkPrefix}*" tcp dport ${egressCheckPort} ${ip} daddr @${checks}`;
  const snat = `oifname != "${hostLinkPrefix}*" snat ${ip} to ${ip} saddr map @${sources}`;
  const answer = `${isCheck} reject with tcp reset`;
  const { inner } = uplinkAddresses(network, vtep, family);
  return [
    ...chainsIn(place, {
      [`sk-check-${family}`]: filterChain(priorities.raw, [answer], 'input'),
      // The source address is on another machine.
      [`sk-absent-${family}`]: filterChain(priorities.raw, [`${isCheck} drop`], 'forward'),
      [`sk-source-${family}`]: natChain(priorities.egressSourceNat, [snat], 'postrouting'),
    }),
    ...setsIn(place, { [checks]: type, [sources]: `${type} : ${type}` }),
    elementIn(place, checks, checkedAddress(network, route, vtep)),
    ...(source === undefined ? [] : [elementIn(place, sources, transitAddress, source)]),
    hostRoute({ netns, purpose: egressPurpose }, withPrefix(transitAddress), inner),
  ];
}
