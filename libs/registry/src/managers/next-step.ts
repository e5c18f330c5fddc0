// Decides the next step that brings consensus and the list of managers into line. Pure.

import type { ClusterStatus, ManagerEntry } from '@skein/contracts';

/** Undefined: the store is an external etcd, so managers have no part in consensus. */
export type Consensus = Pick<ClusterStatus, 'leaderId' | 'members'> | undefined;

export interface Progress {
  /** The host's files and services match the list. */
  readonly isCurrent: boolean;
  /** Agents have had the time to move to the other NATS servers. */
  readonly haveAgentsMoved: boolean;
  /** The only manager so far, while it may still run consensus in one process with its other services. */
  readonly combinedManager?: string | undefined;
}

export type Step =
  | { readonly kind: 'member'; readonly action: 'add' | 'promote' | 'remove' }
  | { readonly kind: 'transfer' }
  | { readonly kind: 'state'; readonly state: ManagerEntry['state'] | 'gone' }
  | { readonly kind: 'wait'; readonly reason: string };

const wait = (reason: string): Step => ({ kind: 'wait', reason });

export const votersOf = (consensus: Consensus) =>
  consensus?.members.filter(({ isLearner }) => isLearner !== true) ?? [];

export function hasQuorumWithout(consensus: Consensus, id: string): boolean {
  const rest = votersOf(consensus).filter((each) => each.id !== id);
  const counting = rest.filter((each) => each.healthy && !each.isRecovering && !each.isLocked);
  return consensus === undefined || counting.length > rest.length / 2;
}

/** Undefined: nothing is left to do. */
export function nextStep(
  { id, state }: ManagerEntry,
  consensus: Consensus,
  { isCurrent, haveAgentsMoved, combinedManager }: Progress,
): Step | undefined {
  const member = consensus?.members.find((each) => each.id === id);
  if (state === 'joining' || state === 'active') {
    if (consensus !== undefined && member === undefined) return { kind: 'member', action: 'add' };
    // With a voter whose services do not run, a cluster of one manager would lose its quorum.
    if (state === 'joining' && !isCurrent) return wait('its services to start');
    if (state === 'joining' && combinedManager !== undefined)
      return wait(`${combinedManager} to restart its services`);
    if (member?.isLearner === true) {
      return member.healthy ? { kind: 'member', action: 'promote' } : wait('its copy of the store');
    }
    return state === 'joining' ? { kind: 'state', state: 'active' } : undefined;
  }
  // A restored list can name the only manager that has the store as a former one.
  if (member !== undefined && votersOf(consensus).every((each) => each.id === id)) {
    return { kind: 'state', state: 'active' };
  }
  if (state === 'left') {
    if (member !== undefined) return { kind: 'state', state: 'leaving' };
    return isCurrent ? { kind: 'state', state: 'gone' } : wait('its services to stop');
  }
  if (!haveAgentsMoved) return wait('agents to move to other managers');
  if (member === undefined) return { kind: 'state', state: 'left' };
  if (!hasQuorumWithout(consensus, id)) return wait('a majority of the other managers');
  return consensus?.leaderId === id ? { kind: 'transfer' } : { kind: 'member', action: 'remove' };
}
