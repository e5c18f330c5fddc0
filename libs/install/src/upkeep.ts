// The upkeep makes this host match the list of managers that its agent has saved, and does what is due. systemd runs it as root, when the
// agent asks and every hour. The agent reports the result to the cluster.

import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import {
  managerListSchema,
  SkeinError,
  upkeepFiles,
  type BackupSchedule,
  type ManagerEntry,
  type ManagerList,
  type UpkeepResult,
} from '@skein/contracts';
import { ensureFolder, readJson } from '@skein/machine';
import { stateDir } from './agent-files';
import { copyPathOf } from './backup-copy';
import { backupFolder, keepBackups, newestBackupMs } from './backup-folder';
import { rootKeysName } from './cluster-keys';
import { changeManager, readAgentSettings, readSetup } from './ensure-host';
import { configFolder, layoutOf, ownEntryOf, type HostDescription } from './host-description';
import type { HostSetup } from './host-files';
import { thisMachine, type Machine } from './machine';
import { finishSettingAside, rejoinStore, replacedFolder } from './manager-store';
import { matchRole, type ManagerNeeds } from './match-role';
import { generationOf } from './rotation';
import { consensusUnitOf } from './units';

export interface UpkeepNeeds extends ManagerNeeds {
  /** Whether another manager has restored or recovered the cluster, so that the history of this one has ended. */
  hasEndedHistory(hostId: string): Promise<boolean>;
  readBackupSchedule(): Promise<BackupSchedule>;
  writeBackup(path: string): Promise<void>;
  /** Undefined if this host is to keep none. */
  fetchCopy(setup: HostSetup, list: readonly ManagerEntry[]): Promise<string | undefined>;
  note(text: string): void;
}

/** The registry refuses a fault text that is longer than this. */
const maxFaultLength = 1_000;

export function savedList(folder = stateDir): ManagerList {
  const path = join(folder, upkeepFiles.list);
  return existsSync(path) ? managerListSchema.parse(readJson(path)) : { managers: [], revision: 0 };
}

/** Tries each task, and returns the errors of those that have failed. */
export async function runUpkeep(needs: UpkeepNeeds, machine = thisMachine): Promise<SkeinError[]> {
  const { root } = machine;
  const faults: SkeinError[] = [];
  const attempt = (work: Promise<void>): Promise<void> =>
    work.catch((thrown: unknown) => void faults.push(SkeinError.from(thrown)));
  const state = await machine.locked(async () => {
    const saved = savedList(join(root, stateDir));
    await attempt(matchRole(saved, needs, machine));
    const isDone = faults.length === 0;
    const hasRootKeys = existsSync(join(root, configFolder, rootKeysName));
    return { revision: saved.revision, isDone, hasRootKeys, ...(isDone && loadedState(root)) };
  });
  const report = (backupAt?: number): void => {
    const result: UpkeepResult = { ...state, ...reportOf(faults), backupAt };
    const path = join(stateDir, upkeepFiles.result);
    if (state.revision > 0) machine.put({ path, mode: 0o600, text: `${JSON.stringify(result)}\n` });
  };
  // A promotion must not wait for the other tasks.
  report();
  const host = readSetup(root)?.host;
  if (host === undefined || host.store !== undefined) return faults;
  if (host.role !== 'manager') {
    await attempt(keepCopy(needs, machine));
    return faults;
  }
  const joinedMs = joinTimeMs(root);
  if (await isConsensusRunning(host, machine)) {
    await attempt(followRestore(host, needs, machine));
    await attempt(backUpOnSchedule(joinedMs, needs, root));
    await attempt(keepCopy(needs, machine));
  }
  // For `doctor`, a host without a backup counts from its join.
  report(newestBackupMs(join(root, backupFolder), Date.now()) || joinedMs);
  return faults;
}

function loadedState(root: string): Partial<UpkeepResult> {
  const setup = readSetup(root);
  if (setup === undefined) return {};
  // Skein does not replace gossip keys that are in a file of the operator.
  const hasOwnKeys = readAgentSettings(root)['SKEIN_GOSSIP_KEYS_FILE'];
  const { id: _, ...addresses } = ownEntryOf(setup.host);
  return {
    ...(setup.manager && { ...addresses, layout: layoutOf(setup.host) }),
    ...(!hasOwnKeys && { generation: generationOf(setup) }),
  };
}

function reportOf(faults: readonly SkeinError[]): Pick<UpkeepResult, 'fault' | 'faultCode'> {
  const text = faults.map(({ message }) => message).join('; ');
  const codes = faults.map(({ facts }) => facts['faultCode']);
  return {
    fault: text.slice(0, maxFaultLength) || undefined,
    faultCode: codes.find((code) => typeof code === 'string'),
  };
}

/** False if an operator has stopped the unit that runs consensus. */
async function isConsensusRunning(host: HostDescription, machine: Machine): Promise<boolean> {
  const shown = await machine.systemctl('show', '--property=ActiveState', consensusUnitOf(host));
  return shown.includes('ActiveState=activ');
}

async function followRestore(
  { hostId }: HostDescription,
  needs: UpkeepNeeds,
  machine: Machine,
): Promise<void> {
  finishSettingAside(machine);
  // This check runs without the lock, since it takes long if there is no quorum, and an operator may be about to restore.
  if (!(await needs.hasEndedHistory(hostId))) return;
  await changeManager(async (setup) => {
    // A restore on this manager may have had the lock meanwhile.
    if (!(await needs.hasEndedHistory(hostId))) return;
    await rejoinStore(setup, machine);
    needs.note(`joining the restored store; the former one is in ${replacedFolder}`);
  }, machine);
}

async function backUpOnSchedule(joinedMs: number, needs: UpkeepNeeds, root: string): Promise<void> {
  const schedule = await needs.readBackupSchedule();
  const times = { nowMs: Date.now(), joinedMs };
  await keepBackups(join(root, backupFolder), schedule, times, (path) => needs.writeBackup(path));
}

/** The upkeep also runs after a join and after a rotation, so the copy has their result. */
async function keepCopy(needs: UpkeepNeeds, machine: Machine): Promise<void> {
  const { root } = machine;
  const [setup, { managers, rollout }] = [readSetup(root), savedList(join(root, stateDir))];
  // The next stage of a rotation must not wait for it.
  if (setup === undefined || managers.length === 0 || rollout?.isFinished === false) return;
  const faultPath = join(stateDir, upkeepFiles.copyFault);
  let text: string | undefined;
  try {
    text = await needs.fetchCopy(setup, managers);
  } catch (thrown) {
    const { message, retryable } = SkeinError.from(thrown);
    // The former copy stays, and the next run tries again. Absent managers are problems already.
    needs.note(`no new copy of the backup: ${message}`);
    if (!retryable) machine.put({ path: faultPath, mode: 0o600, text: message });
    return;
  }
  if (existsSync(join(root, faultPath))) machine.remove(faultPath);
  if (text === undefined) return;
  ensureFolder(join(root, backupFolder), 0o700);
  machine.put({ path: copyPathOf(setup.host.clusterId), mode: 0o600, text });
}

/** The agent writes its key once, when it joins. */
const joinTimeMs = (root: string): number =>
  Math.floor(statSync(join(root, stateDir, 'host.nk'), { throwIfNoEntry: false })?.mtimeMs ?? 0);
