// skein upkeep: makes this host match the list of managers that its agent has saved, and does what is due. systemd runs it as root, when
// the agent asks and every hour. The agent reports the result to the cluster.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import {
  managerListSchema,
  SkeinError,
  upkeepFiles,
  type ManagerList,
  type UpkeepResult,
} from '@skein/contracts';
import {
  configFolder,
  listedAddressOf,
  matchRole,
  putFile,
  readDescription,
  readSetup,
  rootKeysName,
  stateDir,
  type HostSetup,
} from '@skein/install';
import { readJson, stderr } from '@skein/machine';
import { managerNeeds } from './manager-needs';
import { backUpOnSchedule, lastBackupMs, rejoinStore } from './store-tasks';

/** They run after the host has got its role. Each decides itself whether it is due. */
const tasks: readonly ((setup: HostSetup) => Promise<void>)[] = [rejoinStore, backUpOnSchedule];

const maxFaultLength = 1_000;

export function savedList(folder = stateDir): ManagerList {
  const path = join(folder, upkeepFiles.list);
  return existsSync(path) ? managerListSchema.parse(readJson(path)) : { managers: [], revision: 0 };
}

export async function upkeep(): Promise<void> {
  const { managers, revision } = savedList();
  const faults: string[] = [];
  const attempt = (work: Promise<void>) =>
    work.catch((thrown: unknown) => void faults.push(SkeinError.from(thrown).message));
  await attempt(matchRole(managers, managerNeeds));
  const isDone = faults.length === 0;
  const hasRootKeys = existsSync(join(configFolder, rootKeysName));
  const host = isDone ? readDescription() : undefined;
  const address = host?.role === 'manager' ? listedAddressOf(host) : undefined;
  const report = (backupAt?: number): void => {
    const fault = faults.join('; ').slice(0, maxFaultLength) || undefined;
    const text = `${JSON.stringify({ revision, isDone, fault, hasRootKeys, backupAt, address } satisfies UpkeepResult)}\n`;
    if (revision > 0) putFile('/', { path: join(stateDir, upkeepFiles.result), mode: 0o600, text });
  };
  // A promotion must not wait for the tasks.
  report();
  const setup = readSetup();
  if (setup !== undefined) for (const task of tasks) await attempt(task(setup));
  report(setup && lastBackupMs(setup));
  if (faults.length === 0) return;
  for (const fault of faults) stderr.line(fault);
  process.exitCode = 1;
}
