// Which networks have a link to their host, and its names and addresses. They are derived from the share, so nothing allocates them.

import {
  address,
  addressBytes,
  addressFromBytes,
  cidr,
  contains,
  formatAddress,
  parseAddress,
  withoutPrefix,
} from '@skein/ip';
import { hostLinkPrefix, markText, type Family, type Route } from '@skein/kernel';
import { hasEgress, hasPolicy, type DeviceHost } from '@skein/share';
import { isIpv6 } from './address-text';
import { marks } from './marks';
import { hash32 } from './names';
import type { OverlayNetwork, OverlaySettings } from './share';

/** The end in the network's namespace. */
export const uplinkName = 'up0';
export const hostLinkName = (vni: number): string => `${hostLinkPrefix}${vni}`;

/** Hosts masquerade these addresses, so no other machine routes them. The first is reserved, and has a /31 for each VNI. */
export const uplinkRanges = { ipv4: '246.0.0.0/7', ipv6: 'fd53:6b65:6970:2::/64' } as const;

/** The host translates each published port to an address in these. */
export const entryRanges = { ipv4: '240.0.0.0/6', ipv6: 'fd53:6b65:6970:e::/64' } as const;

/** These contain the addresses of all uplinks and published ports. */
export const hostRanges = { ipv4: '240.0.0.0/5', ipv6: 'fd53:6b65:6970::/48' } as const;

export const hasOutbound = ({ outbound, internal }: OverlayNetwork): boolean =>
  outbound === true && internal !== true;

/** Connections may enter or leave the network on another host than that of their container. */
export const hasEntries = (network: OverlayNetwork): boolean =>
  network.hostAccess === true || (network.entryHosts ?? []).length > 0 || hasEgress(network);

export const hasUplink = (network: OverlayNetwork): boolean =>
  hasOutbound(network) || hasEntries(network);

/** Returns the key and the port of this host, if devices enter the network here. */
export const deviceHostOf = (
  { deviceHosts }: OverlayNetwork,
  self: string,
): DeviceHost | undefined => deviceHosts?.find(({ host }) => host === self);

/** Whether bridged frames must pass the IP firewall for the network's policy or flows. */
export const isWatched = (network: OverlayNetwork): boolean =>
  hasPolicy(network) || network.flows === true;

/** Whether the network's firewall counts each new connection that it allows. */
export const countsAllowedFlows = ({ policy, flows }: OverlayNetwork): boolean =>
  policy === 'audit' || flows === true;

export const familyOfAddress = (text: string): Family => (isIpv6(text) ? 'ipv6' : 'ipv4');

export function familiesOf({ subnets }: OverlayNetwork): Family[] {
  return [...new Set(subnets.map(({ cidr }) => familyOfAddress(cidr)))];
}

export const defaultPrefix = { ipv4: '0.0.0.0/0', ipv6: '::/0' } as const;
/** The names of a family's header and addresses in nftables. */
export const nftNames = {
  ipv4: { header: 'ip', type: 'ipv4_addr' },
  ipv6: { header: 'ip6', type: 'ipv6_addr' },
} as const;

export const bothFamilies = ['ipv4', 'ipv6'] as const;

/** Returns `ip` or `ip6` for an address or a prefix. */
export const headerOf = (text: string): string => nftNames[familyOfAddress(text)].header;

/** Returns the rules for IPv4, and then those for IPv6. `ip` is the name of the family's header. */
export function inBothFamilies(
  rulesOf: (ip: string, family: Family) => string | string[],
): string[] {
  return bothFamilies.flatMap((family) => rulesOf(nftNames[family].header, family));
}

export interface UplinkAddresses {
  readonly family: Family;
  /** Of the end in the network's namespace, and of the host's end. */
  readonly inner: string;
  readonly outer: string;
  readonly prefixLength: number;
}

export interface Uplink {
  readonly hostDevice: string;
  /** For each family of the network. */
  readonly families: readonly UplinkAddresses[];
}

/** 32 bits that tell a host from the others. Of an IPv4 address, the last bits do that best. */
function hostNumber(vtep: string): number {
  if (isIpv6(vtep)) return hash32(vtep);
  return addressBytes(address(vtep)).reduce((sum, byte) => sum * 256 + byte, 0);
}

/** The mark of the connections that have entered a network on this host, as the others see it. */
export const hostMark = (vtep: string): number =>
  marks.outside | marks.otherHost | (hostNumber(vtep) & marks.hostBits);

/** The MAC of a host's VXLAN devices. `0a:53` is locally administered, and the mark follows it. */
export const routerMac = (vtep: string): string =>
  `0a:53${markText(hostMark(vtep)).slice(2).replace(/../g, ':$&')}`;

export function uplinkOf(network: OverlayNetwork, { vtep }: Pick<OverlaySettings, 'vtep'>): Uplink {
  // Containers see `outer` as the address of the host, so it differs between hosts.
  const first = ((network.vni + hostNumber(vtep)) % 2 ** 24) * 2;
  const addressAt = (family: Family, offset: number): string => {
    const bytes = Uint8Array.from(addressBytes(address(withoutPrefix(uplinkRanges[family]))));
    const view = new DataView(bytes.buffer, bytes.length - 4);
    view.setUint32(0, view.getUint32(0) + offset);
    return formatAddress(addressFromBytes(bytes));
  };
  return {
    hostDevice: hostLinkName(network.vni),
    families: familiesOf(network).map((family) => ({
      family,
      inner: addressAt(family, first + 1),
      outer: addressAt(family, first),
      prefixLength: family === 'ipv4' ? 31 : 127,
    })),
  };
}

const ranges = Object.values(uplinkRanges).map((range) => cidr(range));

export function isUplinkAddress(text: string): boolean {
  const parsed = parseAddress(text);
  return parsed.ok && ranges.some((range) => contains(range, parsed.value));
}

/** Returns a route of the host into a network's namespace. `gateway` is the uplink's inner end. */
export function hostRoute(
  own: Pick<Route, 'netns' | 'purpose'>,
  prefix: string,
  gateway: string,
): Route {
  return { kind: 'route', ...own, device: uplinkName, isOfHostEnd: true, prefix, gateway };
}
