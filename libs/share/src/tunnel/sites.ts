// Which hosts reach each other directly, and how the others find each other. The hosts behind one public address are a site, and so is a host
// whose own address is public. All other hosts are one more. Between sites, everything goes through the tunnel.

import { cidr, containsCidr, withPrefix } from '@skein/ip';
import type { HostFact } from '../facts';
import { sharedPeer, tunnelEndpoint, type TunnelPeer } from './tunnel';

export type Placed = Pick<HostFact, 'vtep' | 'publicAddress' | 'publicPaths'>;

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
export const siteOf = ({ vtep, publicAddress, publicPaths }: Placed): string | undefined =>
  publicAddress ?? (publicPaths === 'encrypted' ? `host ${vtep}` : undefined);

/** Whether the two have no direct clear path. */
export const isIndirect = (one: Placed, other: Placed): boolean => siteOf(one) !== siteOf(other);

/** The fields in which the item of `peer` differs for this viewer because of their sites. `relay`: that of the cluster. */
export function siteFields(
  viewer: HostFact,
  peer: HostFact,
  relay: string | undefined,
): Partial<TunnelPeer> | undefined {
  const isOwnItem = viewer.id === peer.id;
  if (isOwnItem) return peer.isRelay ? { isRelay: true } : undefined;
  if (!isIndirect(viewer, peer)) return undefined;
  return {
    isIndirect: true,
    keys: sharedPeer(peer).keys.map((key) => ({
      ...key,
      endpoints: candidates(viewer, peer, key),
    })),
    ...(peer.gossip !== undefined && { gossip: peer.gossip }),
    ...(relay !== undefined && relay !== viewer.id && relay !== peer.id && { relay }),
  };
}

function candidates(viewer: HostFact, peer: HostFact, key: TunnelPeer['keys'][number]): string[] {
  const { publicAddress, publicPorts, tunnel } = peer;
  if (publicAddress === undefined || tunnel === undefined) return key.endpoints;
  // The second is for forwarded ports.
  const ports = new Set([publicPorts?.[key.slot] ?? [], tunnel.port + key.slot].flat());
  const outside = [...ports].map((port) => tunnelEndpoint(publicAddress, port));
  // Each candidate costs seconds, and hosts in different ranges seldom share a private path.
  const isNear = rangeOf(viewer.vtep) === rangeOf(peer.vtep);
  return isNear ? [...key.endpoints, ...outside] : [...outside, ...key.endpoints];
}

const rangeOf = (address: string): string => address.split(/[.:]/, 1)[0] ?? '';

/** One that is up, if there is one. The kernel of a relay forwards without its agent too (P4). */
export function chooseRelay(relays: readonly HostFact[]): string | undefined {
  const up = relays.filter(({ state }) => state === 'up');
  return (up.length > 0 ? up : relays).map(({ id }) => id).sort()[0];
}
