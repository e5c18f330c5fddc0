// A client may connect to several hosts from one port, as Linux does by itself. These connections can reach a backend's host with the same
// addresses and ports. So it tracks what each other host sends in a zone of its own. Replies have no zone: if those of a new connection
// would look like another's, the kernel gives it a new source port.
//
// A TCP connection that moves to another host gets a new port in the same way, and so a reset from its backend.

import { hash32 } from '../names';
import type { OverlayNetwork } from '../share';

/** Zones have 16 bits, and 0 is that of all other connections. */
const zoneCount = 0xffff;
const preferredZone = (host: string): number => (hash32(host) % zoneCount) + 1;

const known = new WeakMap<OverlayNetwork, ReadonlyMap<string, number>>();

/**
 * Each entry host has its own, which rarely changes when others come or go. Other hosts may share one, since they send only from their own
 * addresses.
 */
export function zoneOf(network: OverlayNetwork, host: string): number {
  return zonesIn(network).get(host) ?? preferredZone(host);
}

/** Whether connections may come into the network from this host's uplink. */
export function hasEntryAt(network: OverlayNetwork, host: string): boolean {
  return network.hostAccess === true || zonesIn(network).has(host);
}

function zonesIn(network: OverlayNetwork): ReadonlyMap<string, number> {
  return known.getOrInsertComputed(network, () => zonesOf(network.entryHosts ?? []));
}

function zonesOf(hosts: readonly string[]): Map<string, number> {
  const zones = new Map<string, number>();
  const taken = new Set<number>();
  for (const host of hosts.slice(0, zoneCount)) {
    let zone = preferredZone(host);
    while (taken.has(zone)) zone = (zone % zoneCount) + 1;
    taken.add(zone);
    zones.set(host, zone);
  }
  return zones;
}
