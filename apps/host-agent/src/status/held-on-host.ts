// Counts the holders of this host's addresses for `skein status`, which also works without a
// manager.

import type { Share } from '@skein/contracts';
import { idleHolder, nothingHeld, type Held } from '@skein/share';
import { keptAs } from '@skein/uses';
import type { OwnEndpoint } from '@skein/agent';

/** Returns the counts by the name of the network. `share` has the newer uses of this host. */
export function heldOnHost(
  hostId: string,
  share: Share,
  stopped: readonly OwnEndpoint[],
): Record<string, Held> {
  const running = share.endpoints.filter(({ host, isKept }) => host === hostId && !isKept);
  const counts = share.networks.map(({ id, name }): [string, Held] => {
    const held = {
      ...nothingHeld,
      containers: running.filter(({ networkId }) => networkId === id).length,
    };
    for (const use of stopped) if (use.networkId === id) held[idleHolder(keptAs(use))] += 1;
    return [name, held];
  });
  return Object.fromEntries(counts);
}
