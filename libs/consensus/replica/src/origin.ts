// Decides whether a replica with an empty directory belongs to a new cluster or has lost its data, based on what the
// voters report.

import type { NodeId, RaftStatus } from '@skein/raft';

/** What a voter reports. `fresh`: it has no data and has not voted. */
export type Origin = 'fresh' | 'begun';

/** How long to wait for all voters before a majority of fresh ones may start without the others. */
export const originTimeoutMs = 2_000;

export function originOf(status: Pick<RaftStatus, 'term' | 'lastIndex' | 'isRecovering'>): Origin {
  const { term, lastIndex, isRecovering } = status;
  return term === 0 && lastIndex === 0 && !isRecovering ? 'fresh' : 'begun';
}

export interface OriginsHeard {
  /** The replica with the empty directory. */
  readonly id: NodeId;
  readonly voters: readonly NodeId[];
  /** The last report of each voter. */
  readonly heard: ReadonlyMap<NodeId, Origin>;
  readonly waitedMs: number;
}

/**
 * `begin`: start as a member of a new cluster. `recover`: start as a member that has lost its data. `wait`: for more
 * reports. Invariant: no replica begins after hearing that the cluster already exists.
 */
export function startAfter(origins: OriginsHeard): 'begin' | 'recover' | 'wait' {
  const { id, voters, heard, waitedMs } = origins;
  if ([...heard.values()].includes('begun')) return 'recover';
  const all = new Set([id, ...voters]);
  const fresh = [...all].filter((voter) => voter === id || heard.has(voter)).length;
  if (fresh === all.size) return 'begin';
  return fresh > all.size / 2 && waitedMs >= originTimeoutMs ? 'begin' : 'wait';
}
