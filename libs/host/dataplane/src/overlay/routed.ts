// The routes of a network as one endpoint sees them: those that it uses, and the outside addresses from which it may send.

import { cidr, formatAddress, lastAddress, type Cidr } from '@skein/ip';
import type { Destination } from '@skein/kernel';
import { floatingAddressesOf, specialPrefixes } from '@skein/share';
import { canonicalAddress, isIpv6 } from '../address-text';
import type { OverlayEndpoint, OverlayNetwork } from '../share';

/** Its own addresses, and the floating ones that it may hold. */
export function sourcesOf(endpoint: OverlayEndpoint): string[] {
  return [...endpoint.addresses.map(canonicalAddress), ...floatingAddressesOf(endpoint)];
}

/** Those through other endpoints, in the families that it has. */
export function routesUsedBy({ routes }: OverlayNetwork, endpoint: OverlayEndpoint): Destination[] {
  if (routes === undefined) return [];
  const own = sourcesOf(endpoint);
  const families = endpoint.addresses.map(isIpv6);
  return routes.filter(
    ({ gateway }) => !own.includes(gateway) && families.includes(isIpv6(gateway)),
  );
}

/**
 * The allowed prefixes and those that are routed through it, as ranges in the syntax of nft. Invariant (P1): no range has an address of the
 * network's subnets.
 */
export function outsideRangesOf(
  { routes = [], subnets }: OverlayNetwork,
  endpoint: OverlayEndpoint,
  anycast: readonly string[] = [],
): string[] {
  const prefixes = new Set([
    ...(endpoint.allowedAddresses ?? []).filter((text) => text.includes('/')),
    ...routes.flatMap(({ prefix, gateway }) =>
      sourcesOf(endpoint).includes(gateway) ? prefix : [],
    ),
  ]);
  if (prefixes.size === 0) return [];
  const holes = [...subnets.map((subnet) => subnet.cidr), ...specialPrefixes, ...anycast]
    .map((text) => cidr(text))
    .sort((one, other) => Number(one.value - other.value));
  return [...prefixes].flatMap((text) => without(cidr(text), holes));
}

/** `holes` are sorted by their first address. */
function without(prefix: Cidr, holes: readonly Cidr[]): string[] {
  const { family } = prefix;
  const { value: last } = lastAddress(prefix);
  const ranges: string[] = [];
  let next = prefix.value;
  const addUpTo = (end: bigint): void => {
    if (next > end) return;
    const ends = new Set([next, end].map((value) => formatAddress({ family, value })));
    ranges.push([...ends].join('-'));
  };
  for (const hole of holes) {
    const { value: end } = lastAddress(hole);
    if (hole.family !== family || end < next || hole.value > last) continue;
    addUpTo(hole.value - 1n);
    next = end + 1n;
  }
  addUpTo(last);
  return ranges;
}
