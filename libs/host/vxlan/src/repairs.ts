// The repairs to count and report when a plan corrects drift: only the causes, not the steps that follow from them.

import { keyOf, type Change, type ChangeKind } from './change';

export interface Repair {
  readonly kind: ChangeKind;
  readonly networkId: string | null;
  /** Reason of the first change of this kind in this network. */
  readonly reason: string;
  readonly count: number;
}

/**
 * `known`: keys of changes that were already pending because a sandbox was missing or a step failed. They are not
 * drift.
 */
export function repairsOf(changes: readonly Change[], known: ReadonlySet<string>): Repair[] {
  const repairs = new Map<string, Repair>();
  for (const change of changes) {
    if (change.follows === true || known.has(keyOf(change))) continue;
    const networkId = change.networkId ?? null;
    const key = `${networkId ?? ''} ${change.kind}`;
    const before = repairs.get(key);
    const reason = before?.reason ?? change.reason;
    repairs.set(key, { kind: change.kind, networkId, reason, count: (before?.count ?? 0) + 1 });
  }
  return [...repairs.values()];
}
