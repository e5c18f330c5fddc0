// The problems of the managers: their number, their layout, their secrets and their backups. Pure.

import type { HostView, listManagersContract, ManagerView, ReplyOf } from '@skein/contracts';
import {
  timeText,
  managerAdvice,
  ofCluster,
  ofHost,
  raise,
  type RaisedProblem,
} from '@skein/problems';
import type { StoredFacts } from './stored-facts';

type ManagerList = Omit<ReplyOf<typeof listManagersContract>, 'revision'>;

/** The smallest number of managers that tolerates the failure of one. */
const enough = 3;
const dayMs = 86_400_000;

/**
 * A tenth of the endpoints, and a fiftieth of the hosts, with which separate processes were
 * measured. In one process, the services share one thread and one limit of memory, and a restart
 * must load all their state at once.
 */
const combinedLimits = { hosts: 100, endpoints: 5_000 };

export function managerProblems(
  { managers, rollout, removed = [] }: ManagerList,
  hosts: readonly Pick<HostView, 'id' | 'state'>[],
): RaisedProblem[] {
  const ofRemoved = removed
    .map(
      ({ id, removedAt }) => `${id}, removed at ${timeText(removedAt)}, ${managerAdvice.removed}`,
    )
    .join('; ');
  return [
    ...managers.flatMap((manager) => problemOf(manager) ?? []),
    ...countProblems(managers, hosts),
    ...(rollout?.isFinished === false ? [raise('rotation_unfinished', ofCluster, {})] : []),
    ...(removed.length > 0
      ? [raise('secrets_on_removed_host', ofCluster, { managers: ofRemoved })]
      : []),
  ];
}

function problemOf(manager: ManagerView): RaisedProblem | undefined {
  const { state, isUp, waitsFor, fault, faultCode } = manager;
  const subject = ofHost(manager);
  if (!isUp) return raise('manager_down', subject, {});
  if (faultCode === 'not_promoted') return raise('not_promoted', subject, {});
  if (fault !== undefined) return raise('upkeep_failed', subject, { fault });
  const waiting = waitsFor === undefined ? '' : `: waiting for ${waitsFor}`;
  if (state !== 'active') {
    const change = state === 'joining' ? 'promoted' : 'demoted';
    return raise('manager_changing', subject, { change, waiting });
  }
  if (waitsFor === undefined) return undefined;
  return raise('member_unhealthy.learner', subject, { waitsFor });
}

function countProblems(
  managers: readonly ManagerView[],
  hosts: readonly Pick<HostView, 'id' | 'state'>[],
): RaisedProblem[] {
  const count = managers.filter(({ state }) => state === 'active' || state === 'joining').length;
  if (count === 0 || count >= enough) return [];
  const stepsOn = hosts
    .filter(({ id, state }) => state === 'up' && !managers.some((manager) => manager.id === id))
    .map(({ id }) => id)
    .slice(0, enough - count);
  if (count === 1 && stepsOn.length < 2) return [];
  const id = count === 1 ? 'too_few_managers.one' : 'too_few_managers.two';
  return [raise(id, ofCluster, {}, { stepsOn })];
}

export function layoutProblems(
  managers: readonly Pick<ManagerView, 'id' | 'layout'>[],
  hosts: readonly Pick<HostView, 'endpoints'>[],
): RaisedProblem[] {
  const idsWith = (wanted: ManagerView['layout']): string =>
    managers.flatMap(({ id, layout }) => (layout === wanted ? id : [])).join(', ');
  const combined = idsWith('combined');
  const separate = idsWith('separate');
  if (combined === '') return [];
  const endpoints = hosts.reduce((sum, host) => sum + host.endpoints, 0);
  if (hosts.length > combinedLimits.hosts || endpoints > combinedLimits.endpoints)
    return [raise('layout_outgrown', ofCluster, { hosts: hosts.length, endpoints })];
  return separate === '' ? [] : [raise('layout_mixed', ofCluster, { combined, separate })];
}

/**
 * Warns after two days without a backup, or one day after a rarer one was due. A manager that
 * reports no time may have a backup.
 */
export function backupProblems(
  managers: readonly ManagerView[],
  { backupSchedule, hasRecoveryKey }: Pick<StoredFacts, 'backupSchedule' | 'hasRecoveryKey'>,
  nowMs: number,
): RaisedProblem[] {
  if (managers.every(({ backupAt }) => backupAt === undefined)) return [];
  const { everyMs, keep } = backupSchedule;
  const times = managers.filter(({ isUp }) => isUp).map(({ backupAt }) => backupAt ?? nowMs);
  const ageMs = nowMs - Math.max(...times);
  const isOverdue = keep > 0 && times.length > 0 && ageMs >= Math.max(everyMs, dayMs) + dayMs;
  const days = Math.floor(ageMs / dayMs);
  return [
    ...(isOverdue ? [raise('backup_overdue', ofCluster, { days })] : []),
    ...(hasRecoveryKey ? [] : [raise('recovery_key_missing', ofCluster, {})]),
  ];
}
