// Finds the addresses that a plan makes reachable. Pure.

import { bareAddress, type Change } from '@skein/vxlan';

export interface Announcement {
  readonly netns: string;
  readonly address: string;
  readonly mac: string;
}

/** Leaves out networks without a bridge: no container is connected to them yet. */
export function announcementsOf(changes: readonly Change[]): Announcement[] {
  const withoutBridge = new Set(
    changes.flatMap((change) => (change.kind === 'bridge' && change.isMissing ? change.netns : [])),
  );
  return changes.flatMap(announcedBy).filter(({ netns }) => !withoutBridge.has(netns));
}

function announcedBy(change: Change): Announcement[] {
  if (change.kind === 'neighbor' && change.action === 'put') {
    const { netns, address, mac } = change;
    return [{ netns, address, mac }];
  }
  if (change.kind !== 'veth' || change.action !== 'put') return [];
  const { netns, addresses, mac } = change;
  return addresses.map((text) => ({ netns, address: bareAddress(text), mac }));
}
