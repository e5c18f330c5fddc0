// Tells whether the named machines have a cluster, have lost its managers, or have none. Pure.

import { checkFailed } from '../machine/machine-checks';
import type { Machine } from './survey';

export interface LostCluster {
  readonly kind: 'lost';
  readonly clusterId: string;
  /** The ids of its managers, as a worker knows them. */
  readonly managers: readonly string[];
  /** The machines that can become its manager. */
  readonly candidates: readonly Machine[];
}

export type StartingPoint =
  | { readonly kind: 'new' }
  /** The manager has yet to finish its `skein init`. */
  | { readonly kind: 'begun'; readonly manager: Machine }
  | { readonly kind: 'running'; readonly manager: Machine }
  | LostCluster;

export const isManager = ({ host }: Machine): boolean => host?.role === 'manager';

/** `isRestoreAsked`: the user has said that all managers are lost. */
export function startingPoint(machines: readonly Machine[], isRestoreAsked = false): StartingPoint {
  const members = machines.filter(({ host }) => host !== undefined);
  const manager = members.find(isManager);
  const first = manager ?? members[0];
  if (first === undefined) {
    if (!isRestoreAsked) return { kind: 'new' };
    const hint =
      'Name the workers too. If none is left, run on a machine: skein init --restore FILE';
    throw checkFailed('None of these machines is a worker of the lost cluster', hint);
  }
  const foreign = members.find(({ host }) => host!.clusterId !== first.host!.clusterId);
  if (foreign !== undefined) {
    throw checkFailed(
      `${foreign.destination} is a host of another cluster than ${first.destination}`,
      "Nothing was changed. Leave it out, or first run 'skein leave' there.",
    );
  }
  if (manager === undefined) return lostCluster(machines, first, isRestoreAsked);
  return { kind: manager.isUnfinished && members.length === 1 ? 'begun' : 'running', manager };
}

/** A machine that has the name of a manager, but is in no cluster, has been reinstalled. */
function lostCluster(machines: readonly Machine[], worker: Machine, isAsked: boolean): LostCluster {
  const { clusterId, managers: listed } = worker.host!;
  const managers = listed.map(({ id }) => id);
  const bare = machines.filter(({ host }) => host === undefined);
  const reinstalled = bare.filter(({ name }) => managers.includes(name));
  const unnamed = managers.filter((id) => !reinstalled.some(({ name }) => name === id));
  if (unnamed.length > 0 && !isAsked) {
    throw checkFailed(
      `${worker.destination} is a worker of a cluster, and none of its managers is named`,
      `Name one too: ${unnamed.join(', ')}. If all are lost, add --restore. For a new cluster, first run 'skein leave' there.`,
    );
  }
  if (bare.length === 0) {
    const hint = 'Name a new machine too, which all workers reach.';
    throw checkFailed('A restore needs a machine that is in no cluster', hint);
  }
  return { kind: 'lost', clusterId, managers, candidates: reinstalled[0] ? reinstalled : bare };
}
