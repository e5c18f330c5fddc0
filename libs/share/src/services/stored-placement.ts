// Returns the placement of a stored endpoint. 0.8.0 had none: it kept the same facts in two labels
// of a record, and in the fields `copy` and `plainName` of a share's item.

import type { EndpointFact } from '../facts';
import type { SharedEndpoint } from '../item-schemas';
import { givenNames } from '../overlay/given-names';
import { claimOf, type Claimant } from './claims';
import { claimedName } from './placement';
import type { Claim, Placement } from './placement-schema';
import { earlierApartLabel, earlierCopyLabel } from './service-labels';

/** The fields of a record that tell its placement. */
export type PlacedRecord = Claimant & Pick<EndpointFact, 'placement' | 'use'>;

export function placementOf(endpoint: PlacedRecord): Placement | undefined {
  if (endpoint.placement !== undefined) return endpoint.placement;
  const { use, container, labels = {} } = endpoint;
  // Without a use, its host has not reported the container yet.
  const claim = use && container && claimOf(endpoint);
  return claim && earlierPlacement(claim, earlierApartLabel in labels, earlierTurnOf(endpoint));
}

/** The fields of a share's item that tell its placement. */
export type PlacedItem = Pick<SharedEndpoint, 'name'> &
  Partial<Pick<SharedEndpoint, 'placement' | 'copy' | 'use' | 'isSpare' | 'oneOffOf' | 'user'>> &
  Partial<Pick<SharedEndpoint, 'project' | 'plainName' | 'service'>> & {
    readonly given?: Pick<SharedEndpoint, 'name' | 'service'> | undefined;
    readonly lastNames?: Pick<SharedEndpoint, 'name' | 'service'> | undefined;
  };

export function placementOfItem(item: PlacedItem): Placement | undefined {
  if (item.placement !== undefined) return item.placement;
  if (item.use === undefined || item.isSpare || item.oneOffOf !== undefined) return undefined;
  const { name, service } = item.lastNames ?? givenNames(item);
  const { project, plainName, user } = item;
  const claim =
    project === undefined || service === undefined
      ? { name }
      : { name: plainName ?? service, ...(user === undefined && { project }) };
  return earlierPlacement(claim, service === `${plainName}.${project}`, item.copy?.turn);
}

export function isSecondCopy(endpoint: Pick<EndpointFact, 'placement' | 'labels'>): boolean {
  const { placement } = endpoint;
  return placement ? placement.belongsTo !== undefined : earlierTurnOf(endpoint) === 0;
}

export function isSecondCopyItem({ placement, copy }: Pick<PlacedItem, 'placement' | 'copy'>) {
  return placement ? placement.belongsTo !== undefined : copy?.turn === 0;
}

/** Returns the rank that 0.8.0 gave to a copy. The highest served, and 0 never did. */
export function earlierTurnOf({ labels }: Pick<EndpointFact, 'labels'>): number | undefined {
  const turn = /:(\d{1,15})$/.exec(labels?.[earlierCopyLabel] ?? '')?.[1];
  return turn === undefined ? undefined : Number(turn);
}

/** Returns the labels from which a registry of 0.8.0 reads a placement. */
export function earlierLabelsOf(placement: Placement): Record<string, string> {
  const turn = placement.belongsTo ? 0 : placement.moves || undefined;
  return {
    ...(placement.isQualified && { [earlierApartLabel]: 'true' }),
    ...(turn !== undefined && { [earlierCopyLabel]: `${claimedName(placement)}:${turn}` }),
  };
}

/** A service that had the plain name counts as older than one that was apart. */
function earlierPlacement(claim: Claim, isApart: boolean, turn: number | undefined): Placement {
  return {
    ...claim,
    since: Number(isApart),
    ...(turn !== undefined && { moves: turn }),
    ...(isApart && { isQualified: true }),
    ...(turn === 0 && { belongsTo: [] }),
  };
}
