// Finds endpoints that no container uses: the answer to the engine's call was lost, or the engine or the agent has lost its state. The
// engine must not have it, and no call may be working on it. A grace period covers the time between two calls. Pure, except that it remembers when each endpoint was first found.

import type { PluginState } from './plugin-state';

export interface Inventory {
  readonly pluginState: PluginState;
  /** Committed endpoints of this host's engine: the network of each, by the endpoint's id. */
  readonly committed: ReadonlyMap<string, string>;
  /** The engine's own ids of all its endpoints, with those of containers that are still starting; null if it does not answer. */
  readonly engineIds: ReadonlySet<string> | null;
  /** Those of containers that have ended and never start again. They have no grace period. */
  readonly endedIds?: ReadonlySet<string>;
  /** Whether the endpoint is being attached now. */
  readonly isAttaching?: (id: string) => boolean;
  readonly nowMs: number;
}

export interface Orphans {
  /** To be released at the registry. */
  readonly release: readonly { readonly id: string; readonly network: string }[];
  /** To be removed from the plugin's state only, because the registry does not have them. */
  readonly forget: readonly string[];
}

export class OrphanWatch {
  readonly #graceMs: number;
  #seenAt = new Map<string, number>();

  constructor(graceMs: number) {
    this.#graceMs = graceMs;
  }

  /** Whether an endpoint may be released or forgotten when its time is over. */
  get hasSuspects(): boolean {
    return this.#seenAt.size > 0;
  }

  find({ pluginState, committed, engineIds, endedIds, isAttaching, nowMs }: Inventory): Orphans {
    const suspects = new Map<string, { readonly network: string; readonly isCommitted: boolean }>();
    const release: { id: string; network: string }[] = [];
    for (const [id, network] of committed) {
      if (!pluginState.holds.has(id)) suspects.set(id, { network, isCommitted: true });
    }
    for (const { id, network, engineId, isPlugged } of pluginState.holds.values()) {
      if (isAttaching?.(id) === true) continue;
      const isCommitted = committed.has(id);
      const hasEnded = engineId !== undefined && endedIds?.has(engineId) === true;
      const isUsed = engineId !== undefined && (engineIds === null || engineIds.has(engineId));
      if (hasEnded && isCommitted) release.push({ id, network });
      // Until it is plugged, the share of a slow host may still lack it.
      else if (!isUsed || (!isCommitted && isPlugged)) suspects.set(id, { network, isCommitted });
    }
    const seenAt = new Map<string, number>();
    const forget: string[] = [];
    for (const [id, { network, isCommitted }] of suspects) {
      const since = this.#seenAt.get(id) ?? nowMs;
      seenAt.set(id, since);
      if (nowMs - since < this.#graceMs) continue;
      if (isCommitted) release.push({ id, network });
      else forget.push(id);
    }
    this.#seenAt = seenAt;
    return { release, forget };
  }
}
