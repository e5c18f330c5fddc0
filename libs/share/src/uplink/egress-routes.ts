// The routes of a network that lead to egress hosts, and which of them a connection takes.

import { address, cidr, contains } from '@skein/ip';
import * as z from 'zod';
import { specialPrefixes } from '../overlay/allowed-addresses';

/** Each host of the network checks each egress host once a second. */
export const maxEgressHosts = 8;
const maxSelectors = 16;

export const egressRouteSchema = z.object({
  /** The ids of the egress hosts, in the order in which they are chosen. */
  hosts: z.array(z.string().max(253)).max(maxEgressHosts),
  /** The containers that use the route, as `service=NAME` or `name=NAME`. Absent: all. */
  from: z.array(z.string().max(2_048)).max(maxSelectors).optional(),
  /** The address with which the traffic leaves. Absent: that of the egress host. */
  source: z.string().max(64).optional(),
});
export type EgressRoute = z.output<typeof egressRouteSchema>;

/** By prefix. */
export type EgressRoutes = Record<string, EgressRoute>;

export interface WithEgress {
  readonly egressRoutes?: EgressRoutes | undefined;
}

export const hasEgress = ({ egressRoutes }: WithEgress): boolean => egressRoutes !== undefined;

/** Whether a route is only for some containers. */
export const hasSelectiveEgress = ({ egressRoutes = {} }: WithEgress): boolean =>
  Object.values(egressRoutes).some(({ from }) => from !== undefined);

/** Returns the ids of the hosts that the network's routes name, each once. */
export function egressHostsOf({ egressRoutes = {} }: WithEgress): string[] {
  return [...new Set(Object.values(egressRoutes).flatMap(({ hosts }) => hosts))];
}

/** `isClosing`: it only refuses, because the other family has a default route. */
export type OrderedRoute = [prefix: string, route: EgressRoute & { readonly isClosing?: true }];

const otherDefaults = { '0.0.0.0/0': '::/0', '::/0': '0.0.0.0/0' };

/**
 * Returns the routes in the order in which they are tried: the longest prefix first. Invariant
 * (P13): the containers of a default route do not leave through their own host in the other family.
 */
export function orderedEgressRoutes({ egressRoutes = {} }: WithEgress): OrderedRoute[] {
  const given = Object.entries(egressRoutes).sort(
    ([one], [other]) =>
      cidr(other).prefixLength - cidr(one).prefixLength || one.localeCompare(other),
  );
  const closing = Object.entries(otherDefaults).flatMap(([own, other]): OrderedRoute[] => {
    const route = egressRoutes[own];
    if (route === undefined || !leavesOutSenders(route, egressRoutes[other])) return [];
    return [[other, { hosts: [], from: route.from, isClosing: true }]];
  });
  return [...given, ...closing];
}

export function isRouteFor({ from }: EgressRoute, selectors: readonly string[] = []): boolean {
  return from?.some((key) => selectors.includes(key)) ?? true;
}

/** The metadata services of Alibaba, Azure, Oracle, AWS, Google and Scaleway that are not link-local. */
const metadataServices = [
  ...['100.100.100.200/32', '168.63.129.16/32', '192.0.0.192/32'],
  ...['fd00:ec2::254/128', 'fd20:ce::254/128', 'fd00:42::42/128'],
];

/** These mean something else on each host, so no route leads them to another. */
export const hostLocalPrefixes = [...specialPrefixes, ...metadataServices];

const special = hostLocalPrefixes.map((text) => cidr(text));
export const isSpecialAddress = (text: string): boolean =>
  special.some((own) => contains(own, address(text)));

/** Returns the route that a container with these selectors takes to an outside address. */
export function egressRouteTo(
  network: WithEgress,
  destination: string,
  selectors: readonly string[] | undefined,
): OrderedRoute | undefined {
  if (isSpecialAddress(destination)) return undefined;
  return orderedEgressRoutes(network).find(
    ([prefix, route]) =>
      contains(cidr(prefix), address(destination)) && isRouteFor(route, selectors),
  );
}

/** Whether some containers that use the route `before` may not use the one that replaces it. */
export function leavesOutSenders(before: EgressRoute, after: EgressRoute | undefined): boolean {
  if (after?.from === undefined) return after === undefined;
  return before.from?.some((key) => !isRouteFor(after, [key])) ?? true;
}

/** Returns the routes with only some of their hosts. A route without a host refuses its traffic. */
export function withEgressHosts(routes: EgressRoutes, usable: ReadonlySet<string>): EgressRoutes {
  const entries = Object.entries(routes).map(([prefix, route]) => {
    return [prefix, { ...route, hosts: route.hosts.filter((id) => usable.has(id)) }] as const;
  });
  return Object.fromEntries(entries);
}
