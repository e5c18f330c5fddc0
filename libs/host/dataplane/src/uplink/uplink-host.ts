// The host's side of all uplinks: forwarding, masquerading, and the guards between networks, the
// bridges of container runtimes, the LAN and the VXLAN port.

import {
  hostLinkPrefix,
  hostNetns,
  type Family,
  type KernelObject,
  type LanDevice,
} from '@skein/kernel';
import type { Feature, OverlaySettings } from '../share';
import {
  bothFamilies,
  entryRanges,
  familiesOf,
  hasUplink,
  inBothFamilies,
  uplinkRanges,
} from '../uplink-plan';
import { fromLink, isQuotable } from '../link-match';
import { priorities } from '../marks';
import { filterChain, natChain, tableWith, type TablePlace } from '../tables';

export const uplinkTable = (netnsPrefix: string): string => `inet ${netnsPrefix}uplinks`;

const purpose = 'uplink';
const [from, to] = [`iifname "${hostLinkPrefix}*"`, `oifname "${hostLinkPrefix}*"`];
/** Replies, and connections to a port that somebody has published. */
const acceptInvited = ['ct state established,related accept', 'ct status dnat accept'];

/** Every network with an uplink returns the same objects, except for the families that it needs. */
export const uplinkHost: Feature = (item, settings) => {
  if (item.type !== 'network' || !hasUplink(item.network)) return [];
  const { lanDevices = {}, netnsPrefix } = settings;
  const own = { netns: hostNetns, purpose };
  const place = { ...own, table: uplinkTable(netnsPrefix) };
  return [
    ...firewall(place, settings),
    ...familiesOf(item.network).map((family): KernelObject => ({
      kind: 'forwarding',
      ...own,
      family,
      isOn: true,
      devices: lanDevices[family] ?? [],
    })),
    { kind: 'chain', ...place, name: 'sk-invited', rules: [...acceptInvited, 'drop'] },
    { kind: 'chain', ...place, name: 'sk-leaving', rules: leavingRules(settings) },
  ];
};

function firewall(place: TablePlace, settings: OverlaySettings): KernelObject[] {
  const { vxlanPort, lanDevices = {} } = settings;
  const clamp = 'tcp flags & (syn | rst) == syn tcp option maxseg size set rt mtu';
  return tableWith(place, {
    prerouting: filterChain(priorities.raw, [
      `${from} udp dport ${vxlanPort} drop`,
      `${from} ip daddr 127.0.0.0/8 drop`,
      `${from} ip saddr 127.0.0.0/8 drop`,
    ]),
    forward: filterChain(priorities.filter, [
      `${to} ${clamp}`,
      `${to} goto sk-invited`,
      `${from} ${clamp}`,
      `${from} goto sk-leaving`,
      ...bothFamilies.flatMap((family) => lanRules(family, lanDevices[family] ?? [])),
    ]),
    postrouting: natChain(priorities.sourceNat, translatingRules(settings)),
  });
}

/**
 * Matches the bridges of containers. A bridge counts as one until the agent knows better, so a
 * runtime's new network is closed from its first moment.
 */
function containerBridge(side: 'iif' | 'oif', { openBridges = [] }: OverlaySettings): string {
  const others = openBridges.filter(isQuotable).map((name) => ` ${side}name != "${name}"`);
  return `meta ${side}kind "bridge"${others.join('')}`;
}

function leavingRules(settings: OverlaySettings): string[] {
  return [
    ...inBothFamilies(
      (ip, family) =>
        `${ip} saddr != ${uplinkRanges[family]} ${ip} saddr != ${entryRanges[family]} drop`,
    ),
    `${containerBridge('oif', settings)} goto sk-invited`,
  ];
}

/** A policy takes the address of the uplink for `host`, so only the host's programs may get it. */
function translatingRules(settings: OverlaySettings): string[] {
  const inBoth = (rule: (ip: string, uplinks: string) => string): string[] =>
    inBothFamilies((ip, family) => rule(ip, uplinkRanges[family]));
  const asCalled = (ip: string): string => `snat ${ip} to ct original ${ip} daddr`;
  return [
    // A container that calls its own host gets the host's address, as it does at any other host.
    ...inBoth((ip, uplinks) => `${to} ct status dnat ${ip} saddr ${uplinks} ${asCalled(ip)}`),
    ...inBoth((ip) => `${to} ${containerBridge('iif', settings)} ${asCalled(ip)}`),
    ...inBoth((ip, uplinks) => `${ip} saddr ${uplinks} masquerade`),
    // A network could not answer this address of the host.
    `${to} ip saddr 127.0.0.0/8 masquerade`,
    // Host access admits only the address of the uplink.
    `${to} ct status & dnat == 0 masquerade`,
    // Other clients keep their address, also if a later rule of the host would masquerade them.
    ...inBoth((ip) => `${to} snat ${ip} to ${ip} saddr`),
  ];
}

/** The host does not become a router for its neighbors. */
function lanRules(family: Family, devices: readonly LanDevice[]): string[] {
  return devices.map(({ name, isBridge }) => {
    // With `br_netfilter`, frames that only cross a bridge pass this hook too.
    const isRouted = isBridge && isQuotable(name) ? ` oifname != "${name}"` : '';
    return `meta nfproto ${family} ${fromLink(name)}${isRouted} goto sk-invited`;
  });
}
