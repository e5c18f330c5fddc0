// Finds endpoints that no container uses: a call of the engine or its answer was lost, or the
// engine or the agent has lost its state. Only the engine's lists decide that, never a timer (P14).
// Pure.

import type { ShareEndpoint } from '@skein/contracts';
import type { Hold } from './plugin-state';

export interface Inventory {
  readonly holds: ReadonlyMap<string, Hold>;
  /** The endpoints of this host's engine in the share. */
  readonly committed: readonly Pick<ShareEndpoint, 'id' | 'networkId' | 'mac'>[];
  /** The engine's own ids of its endpoints, with those of containers that are still starting. */
  readonly engineIds: ReadonlySet<string>;
  /** The MAC addresses of the running containers that have no hold. */
  readonly unknownMacs: ReadonlySet<string>;
}

export interface Orphan {
  readonly id: string;
  readonly network: string;
  readonly hold?: Hold;
  /** The engine has had the endpoint. Otherwise it may be between two calls of a start. */
  readonly hasEnded: boolean;
}

export function findOrphans({ holds, committed, engineIds, unknownMacs }: Inventory): Orphan[] {
  const unheld = committed.filter(({ id, mac }) => !holds.has(id) && !unknownMacs.has(mac));
  const unused = [...holds.values()].filter(
    ({ engineId }) => engineId === undefined || !engineIds.has(engineId),
  );
  return [
    ...unheld.map(({ id, networkId }) => ({ id, network: networkId, hasEnded: false })),
    ...unused.map((hold) => ({
      id: hold.id,
      network: hold.network,
      hold,
      hasEnded: hold.isPlugged,
    })),
  ];
}
