// How many failures a cluster tolerates, calculated from the leader's status of the members. Pure.

import type { ClusterConfiguration, MemberStatus } from '@skein/contracts';

export interface Margin {
  readonly voters: number;
  readonly needed: number;
  readonly alive: number;
  /** Number of further failures that are tolerated. If negative, the number of missing voters. */
  readonly spare: number;
}

/** While one set of voters replaces another, both need a majority, so the smaller margin counts. */
export function quorumMargin(
  members: readonly MemberStatus[],
  configuration: Pick<ClusterConfiguration, 'voters' | 'outgoing'> | undefined,
): Margin {
  const known =
    configuration?.voters ?? members.filter((each) => !isLearner(each)).map(({ id }) => id);
  const sets = [known, configuration?.outgoing ?? []].filter((set) => set.length > 0);
  const alive = new Set(members.filter(counts).map(({ id }) => id));
  const margins = sets.map((set) => marginOf(set, alive));
  const none: Margin = { voters: 0, needed: 0, alive: 0, spare: Infinity };
  return margins.reduce((least, margin) => (margin.spare < least.spare ? margin : least), none);
}

export function marginText({ voters, needed, alive, spare }: Margin): string {
  const state = `${alive} of ${voters} voters alive, ${needed} needed`;
  if (voters === 0) return 'no voters';
  if (spare < 0) return `${state}: quorum lost`;
  return `${state}: tolerates ${spare === 0 ? 'no more failures' : `${spare} more ${spare === 1 ? 'failure' : 'failures'}`}`;
}

function marginOf(voters: readonly string[], alive: ReadonlySet<string>): Margin {
  const needed = Math.floor(voters.length / 2) + 1;
  const living = voters.filter((id) => alive.has(id)).length;
  return { voters: voters.length, needed, alive: living, spare: living - needed };
}

function isLearner(member: MemberStatus): boolean {
  return member.isLearner ?? member.role === 'learner';
}

/** A replica with an incomplete or locked log can't vote. */
function counts(member: MemberStatus): boolean {
  const isOut = member.isRecovering === true || member.isLocked === true;
  return member.healthy && member.role !== 'unreachable' && !isOut;
}
