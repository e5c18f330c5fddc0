// Finds the addresses that changes make reachable. Pure.

import type { Change } from '@skein/kernel';
import { canonicalAddress, bridgeName } from '@skein/dataplane';

export interface Announcement {
  readonly netns: string;
  readonly address: string;
  readonly mac: string;
}

/** Leaves out networks without a bridge: no container is connected to them yet. */
export function announcementsOf(changes: readonly Change[]): Announcement[] {
  const withoutBridge = new Set(changes.filter(createsBridge).map(({ object }) => object.netns));
  return changes.flatMap(announcedBy).filter(({ netns }) => !withoutBridge.has(netns));
}

export function createsBridge({ object, found, replaces }: Change): boolean {
  return (
    object.kind === 'link' &&
    object.name === bridgeName &&
    (found === undefined || replaces === true)
  );
}

function announcedBy({ action, object, follows }: Change): Announcement[] {
  if (action !== 'put') return [];
  const { netns } = object;
  // An endpoint of another host.
  if (object.kind === 'neighbor' && object.endpointId === undefined && !object.isOnPort)
    return [{ netns, address: object.address, mac: object.mac }];
  // The interface of an endpoint whose veth is created.
  if (object.kind !== 'interface' || object.endpointId === undefined || follows !== true) return [];
  return object.addresses.map((text) => ({
    netns,
    address: canonicalAddress(text),
    mac: object.mac,
  }));
}
