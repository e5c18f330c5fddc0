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

/** Returns the routes in the order in which they are tried: the longest prefix first. */
export function orderedEgressRoutes({ egressRoutes = {} }: WithEgress): [string, EgressRoute][] {
  return Object.entries(egressRoutes).sort(
    ([one], [other]) =>
      cidr(other).prefixLength - cidr(one).prefixLength || one.localeCompare(other),
  );
}

export function isRouteFor({ from }: EgressRoute, selectors: readonly string[] = []): boolean {
  return from?.some((key) => selectors.includes(key)) ?? true;
}

const special = specialPrefixes.map((text) => cidr(text));
export const isSpecialAddress = (text: string): boolean =>
  special.some((own) => contains(own, address(text)));

/** Returns the route that a container with these selectors takes to an outside address. */
export function egressRouteTo(
  network: WithEgress,
  destination: string,
  selectors: readonly string[] | undefined,
): [prefix: string, route: EgressRoute] | undefined {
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
