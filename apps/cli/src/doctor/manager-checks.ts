// What `skein doctor` says about the managers, their secrets, and hosts that have not finished their join. Pure.

import { X509Certificate } from 'node:crypto';
import { time } from '@skein/cli-output';
import type {
  BackupSchedule,
  HostView,
  ManagerView,
  RemovedManager,
  Rollout,
  UnregisteredHost,
} from '@skein/contracts';
import { advice } from '../host/manager-advice';
import { finding, run, type Finding } from './finding';

/** The smallest number of managers that tolerates the failure of one. */
const enough = 3;

export function managerFindings(
  managers: readonly ManagerView[],
  hosts: readonly Pick<HostView, 'id' | 'state'>[],
): Finding[] {
  const findings = managers.flatMap((each): Finding[] => {
    const trouble = troubleOf(each);
    if (trouble === undefined) return [];
    return [{ check: `manager ${each.id}`, state: 'warning', hosts: [each.id], ...trouble }];
  });
  const count = managers.filter(({ state }) => state === 'active' || state === 'joining').length;
  if (count === 0 || count >= enough) return findings;
  const commands = hosts
    .filter(({ id, state }) => state === 'up' && !managers.some((each) => each.id === id))
    .slice(0, enough - count)
    .map(({ id }) => `skein host promote ${id}`);
  if (count === 1 && commands.length < 2) return findings;
  const remedy = commands.map((command) => run(command));
  const detail = count === 1 ? advice.one : advice.two;
  return [
    ...findings,
    { check: 'managers', state: 'warning', detail, problem: 'too_few_managers', remedy },
  ];
}

const rotateSecrets = [run('skein cluster rotate-secrets --all')];

export function rolloutFindings(rollout: Rollout | undefined): Finding[] {
  if (rollout?.isFinished !== false) return [];
  const detail = 'their replacement is not finished, so the old ones may still work';
  const found = finding('secrets', 'warning', detail);
  return [{ ...found, problem: 'rotation_unfinished', remedy: rotateSecrets }];
}

export function removedManagerFindings(removed: readonly RemovedManager[] = []): Finding[] {
  if (removed.length === 0) return [];
  const detail = removed
    .map(({ id, removedAt }) => `${id}, removed at ${time(removedAt)}, ${advice.removed}`)
    .join('; ');
  const found = finding('secrets', 'warning', detail);
  return [{ ...found, problem: 'secrets_on_removed_host', remedy: rotateSecrets }];
}

const dayMs = 86_400_000;

/** `ca`: the certificates that the command line trusts. There are two while the secrets are replaced. */
export function authorityFindings(ca: string | undefined, nowMs: number): Finding[] {
  const certificates =
    ca?.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  const endMs = Math.max(
    ...certificates.map((each) => Date.parse(new X509Certificate(each).validTo)),
  );
  if (certificates.length === 0 || endMs - nowMs > 365 * dayMs) return [];
  const check = 'certificate authority';
  if (endMs > nowMs) {
    const detail = `expires at ${time(endMs)}, and no command works after that`;
    return [
      { check, state: 'warning', detail, problem: 'authority_expires', remedy: rotateSecrets },
    ];
  }
  const detail = `expired at ${time(endMs)}: renew it on each manager`;
  const remedy = [run('skein cluster renew-authority')];
  return [{ check, state: 'broken', detail, problem: 'authority_expired', remedy }];
}

/** As long as `skein join` waits for its agent. */
const registerWithinMs = 300_000;

export function unregisteredFindings(hosts: readonly UnregisteredHost[], nowMs: number): Finding[] {
  return hosts
    .filter(({ joinedAt }) => nowMs - joinedAt > registerWithinMs)
    .map(({ id, joinedAt, joinToken }) => ({
      check: `host ${id}`,
      state: 'warning',
      detail: `joined at ${time(joinedAt)} with token ${joinToken}, but has never registered; if it is not yours: skein host remove ${id}`,
    }));
}

/** Warns after two days without a backup, or one day after a rarer one was due. A manager that reports no time may have a backup. */
export function backupFindings(
  managers: readonly ManagerView[],
  { everyMs, keep }: BackupSchedule,
  nowMs: number,
): Finding[] {
  const times = managers.filter(({ isUp }) => isUp).map(({ backupAt }) => backupAt ?? nowMs);
  const ageMs = nowMs - Math.max(...times);
  if (keep === 0 || times.length === 0 || ageMs < Math.max(everyMs, dayMs) + dayMs) return [];
  const detail = `none has succeeded for ${Math.floor(ageMs / dayMs)} days: on a manager, see journalctl -u skein-upkeep`;
  return [{ check: 'backups', state: 'warning', detail }];
}

function troubleOf(
  manager: ManagerView,
): Pick<Finding, 'detail' | 'problem' | 'remedy'> | undefined {
  const { id, state, isUp, waitsFor, fault, faultCode } = manager;
  if (!isUp)
    return {
      detail: `is down; if it is lost for good: skein host remove ${id}`,
      problem: 'manager_down',
    };
  if (faultCode === 'not_promoted') {
    const detail = "has joined again, and lacks the managers' secrets";
    return { detail, problem: 'not_promoted', remedy: [run(`skein host promote ${id}`)] };
  }
  if (fault !== undefined) return { detail: `its upkeep has failed: ${fault}` };
  const waiting = waitsFor === undefined ? '' : `: waiting for ${waitsFor}`;
  if (state !== 'active')
    return { detail: `is being ${state === 'joining' ? 'promoted' : 'demoted'}${waiting}` };
  return waitsFor === undefined
    ? undefined
    : { detail: `does not vote${waiting}`, problem: 'member_unhealthy' };
}
