// Which hosts talk in clear, and where the others look for each other. Hosts talk in clear only
// within a site. The hosts that the managers see at private addresses of their own are one site.
// Any other host starts as a site of its own, and joins one whose hosts have answered it there.

import { cidr, containsCidr, withPrefix } from '@skein/ip';
import { hashText } from '../digest';
import type { HostFact } from '../facts';
import { relayFor } from './relays';
import { sharedPeer, tunnelEndpoint, type TunnelPeer } from './tunnel';

export type Placed = Pick<
  HostFact,
  'vtep' | 'publicAddress' | 'publicPaths' | 'site' | 'standIn' | 'isTunnelOnly'
>;

const notOnInternet = [
  ...['10.0.0.0/8', '100.64.0.0/10', '127.0.0.0/8', '169.254.0.0/16', '172.16.0.0/12'],
  ...['192.168.0.0/16', '198.18.0.0/15', 'fc00::/7', 'fe80::/10', '::1/128'],
  // For documentation.
  ...['192.0.2.0/24', '198.51.100.0/24', '203.0.113.0/24', '2001:db8::/32'],
].map((prefix) => cidr(prefix));

/** Whether packets to this address may cross the internet. */
export function crossesInternet(address: string): boolean {
  const own = cidr(withPrefix(address));
  return !notOnInternet.some((prefix) => containsCidr(prefix, own));
}

/** Undefined for the site of the private hosts that are not behind NAT. */
export function siteOf(host: Placed): string | undefined {
  const { vtep, publicAddress, publicPaths, site, standIn, isTunnelOnly } = host;
  if (standIn !== undefined || isTunnelOnly) return `host ${standIn ?? vtep}`;
  if (publicAddress !== undefined) return `${publicAddress} ${site}`;
  return publicPaths === 'encrypted' ? `host ${vtep}` : undefined;
}

/** Whether the two have no direct clear path. */
export const isIndirect = (one: Placed, other: Placed): boolean => siteOf(one) !== siteOf(other);

/** No underlay has this range, and the tunnel's own ranges end before it. */
const standInPrefix = '252.';

/**
 * Returns an address for a host whose own another host has too. Hosts tell each other apart by
 * their addresses, in marks, MACs and gossip. No packet is sent to it.
 */
export function standInFor(hostId: string, isTaken: (address: string) => boolean): string {
  for (let attempt = 0; ; attempt += 1) {
    const { low } = hashText(`${hostId} ${attempt}`);
    const address = standInPrefix + [16, 8, 0].map((shift) => (low >>> shift) & 255).join('.');
    if (!isTaken(address)) return address;
  }
}

/** Returns the stand-in of a host, from the hosts of its share. Undefined if it needs none. */
export function standInOf(
  hostId: string,
  hosts: readonly { readonly id: string; readonly vtep: string }[],
): string | undefined {
  const own = hosts.find(({ id }) => id === hostId);
  return own?.vtep.startsWith(standInPrefix) ? own.vtep : undefined;
}

/**
 * Returns the fields in which the item of `peer` differs for this viewer because of their sites.
 */
export function siteFields(
  viewer: HostFact,
  peer: HostFact,
  relays: readonly HostFact[],
): Partial<TunnelPeer> | undefined {
  const ofRelay = peer.isRelay && { isRelay: peer.isRelay };
  if (viewer.id === peer.id) return ofRelay;
  if (!isIndirect(viewer, peer)) return undefined;
  const relay = relayFor(viewer, peer, relays);
  const { gossip, standIn } = peer;
  return {
    ...ofRelay,
    isIndirect: true,
    keys: sharedPeer(peer).keys.map((key) => ({
      ...key,
      endpoints: candidates(viewer, peer, key.slot),
    })),
    ...(gossip && { gossip: standIn ? gossip.replace(/^.*:/, `${standIn}:`) : gossip }),
    ...(relay !== undefined && { relay }),
  };
}

const addressesOf = ({ vtep, paths }: HostFact): string[] => [vtep, ...(paths?.addresses ?? [])];
const isIpv6 = (address: string): boolean => address.includes(':');
const rangeOf = (address: string): string => address.split(/[.:]/, 1)[0] ?? '';

/** Returns the places at which the viewer tries a key of the peer, the likeliest first. */
function candidates(viewer: HostFact, peer: HostFact, slot: 0 | 1): string[] {
  const { publicAddress, publicPorts, tunnel } = peer;
  const port = (tunnel?.port ?? 0) + slot;
  const own = addressesOf(viewer);
  const isUsable = (address: string): boolean =>
    !own.includes(address) && own.some((ownAddress) => isIpv6(ownAddress) === isIpv6(address));
  const at = (addresses: readonly string[]): string[] =>
    addresses.filter(isUsable).map((address) => tunnelEndpoint(address, port));
  const inside = at([peer.vtep]);
  const others = at(addressesOf(peer).slice(1));
  if (publicAddress === undefined) return [...inside, ...others];
  // The second port is for routers that forward it.
  const outside = (isUsable(publicAddress) ? [publicPorts?.[slot] ?? port, port] : []).map(
    (outer) => tunnelEndpoint(publicAddress, outer),
  );
  const far = [...new Set([...outside, ...others])];
  // A first private address gets only a second. Behind one NAT, it deserves a whole turn too.
  if (publicAddress === viewer.publicAddress) return [...inside, ...inside, ...far];
  // Each candidate costs seconds, and hosts in different ranges seldom share a private path.
  return rangeOf(viewer.vtep) === rangeOf(peer.vtep) ? [...inside, ...far] : [...far, ...inside];
}
