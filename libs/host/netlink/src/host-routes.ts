// The routes of the host, as its kernel uses them. A VPN keeps its routes in a table of its own,
// and a rule puts that table before the main one.

import {
  cidr,
  containsCidr,
  formatAddress,
  isCatchAll,
  lastAddress,
  networkAddress,
} from '@skein/ip';
import { inspect } from './inspect';
import { ownNamespace } from './libc';
import type { OpenNamespace } from './open-namespace';
import {
  getRoutes,
  getRouteTo,
  parseRouteOfAnyTable,
  parseRouteTo,
  RT_TABLE_MAIN,
  type FoundRoute,
} from './route-messages';

/**
 * A host with more, for example a full internet routing table, has a route to everything anyway.
 */
export const maxHostRoutes = 256;

/**
 * Loopback, link-local, multicast and the ranges of uplinks, which networks can't use in any case.
 */
const ofEveryHost = [
  '127.0.0.0/8',
  '169.254.0.0/16',
  '224.0.0.0/4',
  'fe80::/10',
  'ff00::/8',
  '240.0.0.0/5',
  'fd53:6b65:6970::/48',
];

/** The table with the host's own addresses. */
const RT_TABLE_LOCAL = 255;

/** The prefixes that the host routes without Skein. Null if they could not be read. */
export function hostRoutes(): Promise<string[] | null> {
  return inspect(ownNamespace, async (host) => {
    const routes = (await host.socket.list(getRoutes, parseRouteOfAnyTable)).filter(
      ({ isOwn }) => !isOwn,
    );
    const main = routes.filter(({ table }) => table === RT_TABLE_MAIN);
    const others = routes.filter(({ table }) => table !== RT_TABLE_MAIN);
    // Each one costs a request, and a table can hold the whole internet.
    const asked = new Set(reservedPrefixes(others.map(({ route }) => route.prefix)));
    const used = others.filter((found) => asked.has(found.route.prefix) && isUsed(host, found));
    return reservedPrefixes([...main, ...used].map(({ route }) => route.prefix));
  }).catch(() => null);
}

/** Whether the rules lead to the route's table. Another route may cover one end of its prefix. */
function isUsed({ socket }: OpenNamespace, { route, table }: FoundRoute): boolean {
  const prefix = cidr(route.prefix);
  return [networkAddress(prefix), lastAddress(prefix)].some(
    (end) => socket.get(getRouteTo(formatAddress(end)), parseRouteTo)?.table === table,
  );
}

/**
 * Each once, without default routes and those that every host has. If they are too many, the
 * largest stay: a VPN may have a route for each of its machines.
 */
export function reservedPrefixes(prefixes: readonly string[]): string[] {
  const common = ofEveryHost.map(cidr);
  return [...new Set(prefixes)]
    .sort()
    .map((text) => ({ text, prefix: cidr(text) }))
    .filter(({ prefix }) => !isCatchAll(prefix) && !common.some((one) => containsCidr(one, prefix)))
    .map(({ text, prefix }) => ({
      text,
      fixed: prefix.prefixLength / (prefix.family === 4 ? 32 : 128),
    }))
    .sort((one, other) => one.fixed - other.fixed)
    .slice(0, maxHostRoutes)
    .map(({ text }) => text)
    .sort();
}

export interface Detour {
  readonly table: number;
  readonly device: string;
}

/**
 * By address: where the host sends those for which a rule chooses another table than the main one.
 */
export async function detoursOf(addresses: readonly string[]): Promise<Map<string, Detour>> {
  const detours = new Map<string, Detour>();
  await inspect(ownNamespace, async (host) => {
    for (const address of addresses) {
      const found = host.socket.get(getRouteTo(address), parseRouteTo);
      if (found === undefined || [RT_TABLE_MAIN, RT_TABLE_LOCAL].includes(found.table)) continue;
      detours.set(address, { table: found.table, device: host.link(found.index)?.name ?? '' });
    }
  });
  return detours;
}
