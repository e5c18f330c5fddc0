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
  generationOf,
  layoutOf,
  listedAddressOf,
  matchRole,
  putFile,
  readSetup,
  rootKeysName,
  settingsPath,
  stateDir,
  type HostSetup,
} from '@skein/install';
import { readJson, readText, settingsIn, stderr } from '@skein/machine';
import { managerNeeds } from './manager-needs';
import { backUpOnSchedule, lastBackupMs, rejoinStore } from './store-tasks';

/** They run after the host has got its role. Each decides itself whether it is due. */
const tasks: readonly ((setup: HostSetup) => Promise<void>)[] = [rejoinStore, backUpOnSchedule];

const maxFaultLength = 1_000;

export function savedList(folder = stateDir): ManagerList {
  const path = join(folder, upkeepFiles.list);
  return existsSync(path) ? managerListSchema.parse(readJson(path)) : { managers: [], revision: 0 };
}

/** Undefined if the agent takes its gossip keys from an operator's file, which Skein does not replace. */
const loadedGeneration = (setup: HostSetup): number | undefined =>
  settingsIn(readText(settingsPath))['SKEIN_GOSSIP_KEYS_FILE'] ? undefined : generationOf(setup);

export async function upkeep(): Promise<void> {
  const saved = savedList();
  const { revision } = saved;
  const faults: SkeinError[] = [];
  const attempt = (work: Promise<void>) =>
    work.catch((thrown: unknown) => void faults.push(SkeinError.from(thrown)));
  await attempt(matchRole(saved, managerNeeds));
  const isDone = faults.length === 0;
  const hasRootKeys = existsSync(join(configFolder, rootKeysName));
  const matched = isDone ? readSetup() : undefined;
  const address = matched?.manager && listedAddressOf(matched.host);
  const layout = matched?.manager && layoutOf(matched.host);
  const generation = matched && loadedGeneration(matched);
  const report = (backupAt?: number): void => {
    const fault =
      faults
        .map(({ message }) => message)
        .join('; ')
        .slice(0, maxFaultLength) || undefined;
    const faultCode = faults
      .map(({ facts }) => facts['faultCode'])
      .find((code) => typeof code === 'string');
    const result: UpkeepResult = {
      revision,
      isDone,
      fault,
      faultCode,
      hasRootKeys,
      backupAt,
      address,
      layout,
      generation,
    };
    const text = `${JSON.stringify(result)}\n`;
    if (revision > 0) putFile('/', { path: join(stateDir, upkeepFiles.result), mode: 0o600, text });
  };
  // A promotion must not wait for the tasks.
  report();
  const setup = readSetup();
  if (setup !== undefined) for (const task of tasks) await attempt(task(setup));
  report(setup && lastBackupMs(setup));
  if (faults.length === 0) return;
  for (const fault of faults) stderr.line(fault.message);
  process.exitCode = 1;
}
