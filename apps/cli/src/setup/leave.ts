// skein leave: removes this host from its cluster, and from the machine all that `join` or `init` has put there.

import type { Output } from '@skein/cli-output';
import { SkeinError } from '@skein/errors';
import {
  leaveHost,
  readSetup,
  removeUnfinished,
  thisMachine,
  type HostDescription,
} from '@skein/install';
import { managerGateway } from '../client/address';
import { Api } from '../client/api';
import { demandConsent } from '../framework/session';
import { hostNeeds } from './host-needs';
import { isCopyOfManager } from './move';
import { demandRootAndSystemd } from '../machine/machine-checks';
import { Steps } from '../output/steps';

const answerMs = 5_000;

export async function leave(
  out: Output,
  options: { force?: boolean; yes?: boolean },
): Promise<void> {
  const { force = false, yes } = options;
  const steps = new Steps(out);
  demandRootAndSystemd();
  const needs = hostNeeds(steps);
  const unfinished = await thisMachine.locked(() => removeUnfinished(needs));
  if (unfinished !== undefined) {
    const { hostId } = unfinished.setup.host;
    const result = { hostId, isRemoved: false, left: unfinished.left, warnings: steps.warnings };
    const text = `\nAn earlier command was interrupted, and its files are removed now. If the cluster still lists this host: skein host remove ${hostId}`;
    return steps.out.show(result, () => text);
  }
  const setup = readSetup();
  if (setup === undefined) {
    const hint = "An agent from 'skein agent install' is removed with 'skein agent uninstall'.";
    throw new SkeinError('agent_not_installed', 'This machine has not joined a cluster', { hint });
  }
  const { hostId, role } = setup.host;
  const isLast = role === 'manager' && (await isLastManager(setup.host));
  if (role === 'manager' && !force) throw managerStays(hostId, isLast === true);
  const isCopy = await isCopyOfManager(setup);
  const ofOriginal = isLast
    ? `Delete the cluster, with its keys and all its networks?`
    : `Remove manager ${hostId} without a demotion?${isLast === undefined ? ' If it is the last one, this deletes the cluster.' : ''}`;
  const question = isCopy ? `Delete this copy of manager ${hostId}?` : ofOriginal;
  if (role === 'manager' && !(await demandConsent(question, yes))) return;

  const { isRemoved, left } = await thisMachine.locked(() => leaveHost(setup, force, needs));
  for (const { path, reason } of left) steps.warn(`Left ${path}: ${reason}`);
  steps.out.show({ hostId, isRemoved, left, warnings: steps.warnings }, () => {
    if (isCopy) return `\nThis machine was a copy of manager ${hostId}. The cluster is unchanged.`;
    if (isLast && setup.host.store !== undefined)
      return `\nThe cluster has no manager now. Its state stays in ${setup.host.store}.`;
    if (isLast) return "\nThe cluster is deleted. On its other hosts, run 'skein leave --force'.";
    if (isRemoved) return `\nHost ${hostId} has left the cluster.`;
    return `\nNo manager has removed ${hostId}. Unless the cluster is deleted or another machine has that id, wait until its containers have ended, and run on a manager: skein host remove ${hostId}`;
  });
}

/** Undefined if the cluster does not answer. This host's files may still list a demoted manager. */
async function isLastManager({ hostId, managers }: HostDescription): Promise<boolean | undefined> {
  const api = new Api(managerGateway(), 1, 'cli', () => answerMs);
  const list = await api.get('/v1/managers').catch(() => undefined);
  if (list === undefined) return managers.length === 1 || undefined;
  return list.managers.every(({ id, state }) => id === hostId || state !== 'active');
}

function managerStays(hostId: string, isLast: boolean): SkeinError {
  const hint = isLast
    ? 'To delete the cluster with all its networks, add --force.'
    : `First run: skein host demote ${hostId}`;
  const message = `Host ${hostId} is ${isLast ? 'the only' : 'a'} manager of its cluster`;
  return new SkeinError('host_in_use', message, { hint });
}
