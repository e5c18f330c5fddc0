// Applies the rule of placement to what this host knows, for the uses that the store lacks (P16).
// Pure.

import type { Share, ShareEndpoint } from '@skein/contracts';
import { claimOf, place, placementOfItem } from '@skein/share';
import type { Claim, Placed, Placement, PlacementFacts } from '@skein/share';
import type { NewerUse } from './newer-uses';
import type { OwnEndpoint } from './own-endpoint';

export interface PlacedItem extends Placed {
  readonly item: ShareEndpoint;
}

const indexes = new WeakMap<Share, ReadonlyMap<string, PlacedItem[]>>();

/** Returns the containers of a network whose services have this name. */
export function namesakesIn(share: Share, networkId: string, name: string): PlacedItem[] {
  const index = indexes.getOrInsertComputed(share, ({ endpoints }) =>
    Map.groupBy(endpoints.flatMap(placed), ({ item, placement }) =>
      keyOf(item.networkId, placement.name),
    ),
  );
  return index.get(keyOf(networkId, name)) ?? [];
}

/** `more` are containers that the share lacks. */
export function placementFacts(
  share: Share,
  networkId: string,
  { name }: Claim,
  more: readonly Placed[] = [],
): PlacementFacts {
  const others = more.filter(({ placement }) => placement.name === name);
  return {
    namesakes: [...namesakesIn(share, networkId, name), ...others],
    isSpread: share.networks.some(({ id, spread }) => id === networkId && spread),
  };
}

/** Returns the claim of a use, if its runtime has named its container. */
export function claimOfUse({
  engine,
  description: said = {},
}: Pick<OwnEndpoint, 'engine' | 'description'>): Claim | undefined {
  return said.name === undefined ? undefined : claimOf({ ...said, name: said.name, engine });
}

/** Returns the placement that the registry would give to a use. `stored` has its addresses. */
export function placementOfUse(
  use: OwnEndpoint,
  stored: ShareEndpoint,
  share: Share,
): Placement | undefined {
  const claim = claimOfUse(use);
  const before = placementOfItem(stored);
  const isUnnamed = use.description?.name === undefined || use.description.labels === undefined;
  // Only the attach of a container has told its runtime, if that is not Docker.
  const isOfOtherRuntime = (use.engine ?? use.description?.container) === undefined;
  if (isUnnamed || isOfOtherRuntime) return before;
  if (claim === undefined) return undefined;
  const self = stored.id === use.id ? placedByEarlierRegistry(stored, claim, share) : [];
  return place(claim, stored.host, placementFacts(share, use.networkId, claim, self));
}

/** Whether the share has this name's containers from a registry of 0.8.0. */
export function isOfEarlierRegistry(share: Share, networkId: string, name: string): boolean {
  return namesakesIn(share, networkId, name).some(({ item }) => item.placement === undefined);
}

/**
 * A registry of 0.8.0 hides a container's name if another holds it. The container runs all the
 * same.
 */
export function placedByEarlierRegistry(item: ShareEndpoint, claim: Claim, share: Share): Placed[] {
  const placement = item.placement === undefined && item.sandbox && placementOfItem(item);
  if (!placement || !isOfEarlierRegistry(share, item.networkId, claim.name)) return [];
  return [{ host: item.host, placement: { ...placement, ...claim } }];
}

/**
 * Marks the uses that are second copies, although their hosts do not know that. If the store has
 * neither of two copies, this host stays with the one that it has known first.
 */
export function withSecondCopies(newerUses: readonly NewerUse[], share: Share): NewerUse[] {
  const accepted = new Map<string, Placed[]>();
  return newerUses.map((newer) => {
    const { networkId, endpoint } = newer;
    const placement = endpoint?.placement;
    if (endpoint === undefined || placement === undefined || placement.belongsTo) return newer;
    if (placement.isOneOff || isOfEarlierRegistry(share, networkId, placement.name)) return newer;
    const earlier = accepted.getOrInsert(keyOf(networkId, placement.name), []);
    const facts = placementFacts(share, networkId, placement, earlier);
    const { belongsTo } = place(placement, endpoint.host, facts);
    if (belongsTo === undefined) {
      earlier.push({ host: endpoint.host, placement });
      return newer;
    }
    const second = { ...endpoint, placement: { ...placement, belongsTo } };
    return { ...newer, endpoint: second, services: [] };
  });
}

export function placed(item: ShareEndpoint): PlacedItem[] {
  const placement = placementOfItem(item);
  return placement && !placement.isOneOff ? [{ item, host: item.host, placement }] : [];
}

const keyOf = (networkId: string, name: string): string => `${networkId} ${name}`;
