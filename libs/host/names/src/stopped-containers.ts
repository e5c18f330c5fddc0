// Finds in a share the containers whose names lead nowhere now, and stay reserved for them (P16).

import { append } from '@skein/basics';
import type { Share, SharedEndpoint } from '@skein/share';
import { ownedNamesOf } from './zone-index';
import type { OwnedNames } from './stopped-names';

/** By network. Without a manager, the committed share still has a stopped container as running. */
export function stoppedContainers(
  { hosts, endpoints }: Share,
  current: { endpoint(id: string): unknown; readonly newlyKept: readonly SharedEndpoint[] },
): Map<string, OwnedNames[]> {
  const down = new Set(hosts.flatMap(({ id, live }) => (live ? [] : id)));
  const stopped = new Map<string, OwnedNames[]>();
  for (const endpoint of [...endpoints, ...current.newlyKept]) {
    const { id, networkId, host, use, isSpare, lastNames: given = endpoint.given } = endpoint;
    // Only the endpoints of containers have a use.
    if (use === undefined || isSpare || (current.endpoint(id) && !down.has(host))) continue;
    append(stopped, networkId, ownedNamesOf({ ...endpoint, given }));
  }
  return stopped;
}
