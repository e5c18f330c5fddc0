// The order in which the changes of one step are applied.

import type { StateChange } from './facts';

/**
 * A container that stops or starts moves between the attached and the kept endpoints. In this order
 * its host stays on the network meanwhile, and is not sent the whole network again.
 */
export function keptFirstAndLast<Change extends StateChange>(changes: Iterable<Change>): Change[] {
  const others: Change[] = [];
  const kept = new Map<string, Change>();
  for (const change of changes) {
    if (change.kind === 'kept') kept.set(change.id, change);
    else others.push(change);
  }
  if (kept.size === 0) return others;
  const added = [...kept.values()].filter(({ record }) => record !== null);
  const deleted = [...kept.values()].filter(({ record }) => record === null);
  return [...added, ...others, ...deleted];
}
