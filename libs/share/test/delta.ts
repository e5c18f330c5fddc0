// Deltas between whole shares, for tests. The product computes deltas from the changed keys instead.

import {
  addChange,
  canonicalJson,
  emptyDelta,
  KeptShare,
  shareKinds,
  type Share,
  type ShareDelta,
} from '../src';

export function diff(before: Share, after: Share): ShareDelta {
  const known = new KeptShare(before);
  const wanted = new KeptShare(after);
  const delta = emptyDelta();
  for (const kind of shareKinds) {
    const ids = [...(before[kind] ?? []), ...(after[kind] ?? [])].map(({ id }) => id);
    for (const id of new Set(ids)) {
      const item = wanted.get(kind, id);
      if (canonicalJson(item) !== canonicalJson(known.get(kind, id)))
        addChange(delta, kind, id, item);
    }
  }
  return delta;
}

/** Applies the delta as an agent does. */
export function applyDelta(share: Share, delta: ShareDelta): Share {
  const kept = new KeptShare(share);
  kept.apply(delta);
  return kept.toShare();
}
