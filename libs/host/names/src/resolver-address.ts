// The resolver's address, the same in each network's namespace and on the host. An engine has one setting for all
// containers, so the address can't depend on the network.

import { address, cidrAround, cidrText } from '@skein/ip';
import { maxNameservers } from './nameservers';

/** Link-local, so that it can't conflict with a user's route. The last two bytes spell "Sk". */
export const resolverAddress = '169.254.83.107';

/**
 * The resolvers for containers of a network. A container on several networks keeps using this address when it leaves
 * one.
 */
export function resolverOf(subnets: readonly { readonly gateway: string }[]): string {
  const [first] = subnets;
  const isOnlyVersion6 = subnets.every(({ gateway }) => gateway.includes(':'));
  return first !== undefined && isOnlyVersion6 ? first.gateway : resolverAddress;
}

/**
 * The name servers for a runtime that writes resolv.conf. Podman appends those of the host, and musl asks the first three at once and
 * takes the first "no such name". So Skein fills all three places. It does that with the network's gateway, since Podman removes all
 * addresses of a network that the container leaves, also the common one.
 */
export function nameserversFor(gateway: string): string[] {
  const own = Array.from({ length: maxNameservers }, () => gateway);
  return gateway.includes(':') ? own : [resolverAddress, ...own];
}

/** A /32 on the interface: no other address is on this link. */
export const resolverPrefix = `${resolverAddress}/32`;

const longestPrefix = 32;
/** Shorter prefixes would include other link-local addresses. */
const shortestPrefix = 24;
export const maxResolverRoutes = longestPrefix - shortestPrefix + 1;

/**
 * The route to the resolver through the `nth` network of a container (from 0). Each prefix is one bit shorter than
 * the previous one, because a container can't have two routes to the same destination. If one network is removed, the
 * next route takes over. Null if no prefix is left.
 */
export function resolverRoute(nth: number): string | null {
  if (nth < 0 || nth >= maxResolverRoutes) return null;
  return cidrText(cidrAround(address(resolverAddress), longestPrefix - nth));
}
