// The repairs to count and report when changes correct drift: only the causes, not the changes that follow from them.

import type { Change } from '@skein/kernel';

export interface Repair {
  /** The purpose of the repaired objects. */
  readonly kind: string;
  /** Null: it concerns the whole host, or a network that is not here. */
  readonly networkId: string | null;
  /** Reason of the first change of this kind in this network. */
  readonly reason: string;
  readonly count: number;
}

/** `changes`: of one namespace. */
export function repairsOf(changes: readonly Change[], networkId: string | null): Repair[] {
  const repairs = new Map<string, Repair>();
  for (const { object, reason, follows } of changes) {
    if (follows === true) continue;
    const kind = object.purpose ?? object.kind;
    const before = repairs.get(kind) ?? { kind, networkId, reason, count: 0 };
    repairs.set(kind, { ...before, count: before.count + 1 });
  }
  return [...repairs.values()];
}
