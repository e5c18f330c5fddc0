// Deltas between whole shares, for tests. The product computes deltas from the changed keys instead.

import { canonicalJson, KeptShare, type Share, type ShareDelta } from '../src';

export function diff(before: Share, after: Share): ShareDelta {
  const changed = <Item>(old: readonly Item[], items: readonly Item[]): Item[] => {
    const known = new Set(old.map((item) => canonicalJson(item)));
    return items.filter((item) => !known.has(canonicalJson(item)));
  };
  const removed = (kind: keyof Share): string[] => {
    const kept = new Set(after[kind]?.map(({ id }) => id));
    return (before[kind] ?? []).map(({ id }) => id).filter((id) => !kept.has(id));
  };
  const hasPeers = (before.peers ?? after.peers) !== undefined;
  const hasServices = (before.services ?? after.services) !== undefined;
  const hasRules = (before.rules ?? after.rules) !== undefined;
  return {
    put: {
      hosts: changed(before.hosts, after.hosts),
      ...(hasPeers && { peers: changed(before.peers ?? [], after.peers ?? []) }),
      networks: changed(before.networks, after.networks),
      endpoints: changed(before.endpoints, after.endpoints),
      ...(hasServices && { services: changed(before.services ?? [], after.services ?? []) }),
      ...(hasRules && { rules: changed(before.rules ?? [], after.rules ?? []) }),
    },
    removed: {
      hosts: removed('hosts'),
      ...(hasPeers && { peers: removed('peers') }),
      networks: removed('networks'),
      endpoints: removed('endpoints'),
      ...(hasServices && { services: removed('services') }),
      ...(hasRules && { rules: removed('rules') }),
    },
  };
}

/** Applies the delta as an agent does. */
export function applyDelta(share: Share, delta: ShareDelta): Share {
  const kept = new KeptShare(share);
  kept.apply(delta);
  return kept.toShare();
}
