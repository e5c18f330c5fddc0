// A network's bridged connections are tracked only while it has a service address or a policy. A
// busy one is picked up at its next packet, and this file sees to the idle ones.

import { beginsTracking, type DesiredState } from '@skein/dataplane';
import type { Change, Connections } from '@skein/kernel';
import { scopeOf } from './forbidden-connections';

/** Call with the changes that were made, by namespace. */
export async function trackOlderConnections(
  connections: Connections | undefined,
  desired: DesiredState,
  made: ReadonlyMap<string, readonly Change[]>,
): Promise<void> {
  for (const [netns, changes] of made) {
    if (!changes.some(beginsTracking)) continue;
    const { subnets = [] } = desired.networks.find((known) => known.netns === netns)?.network ?? {};
    const prefixes = subnets.map(({ cidr }) => cidr);
    await connections?.track(scopeOf(desired, netns), prefixes);
  }
}
