// Replaces a manager's copy of the store: with the data of a backup, or with nothing, so that it gets the data of another manager.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { Backlog } from './backlog';
import { changeManager, ensureHost, writeHost } from './ensure-host';
import type { HostSetup } from './host-files';
import { thisMachine, type Machine } from './machine';
import { consensusUnitOf, ensureUnits } from './units';
import { consensusFolder, movingFolder } from './wipe';

/** This folder keeps the manager's former data after a restore or a recovery has replaced the store. */
export const replacedFolder = join(consensusFolder, 'replaced');

export interface RestoreNeeds {
  homeFolder(): string;
  findNatsServer(): string | undefined;
  /** Whether the folder of consensus has a Raft log. */
  holdsLog(): boolean;
  /** Replaces the log as a whole or not at all, and returns the epoch of the new one. */
  writeLog(hadLog: boolean): Promise<number>;
}

/** Returns the epoch. After a failure or a kill, the operator repeats the command. */
export function restoreStore(needs: RestoreNeeds, machine = thisMachine): Promise<number> {
  return changeManager(async (setup) => {
    // The machine may be a new one, with the files of a lost manager.
    await ensureUnits(needs.homeFolder(), needs.findNatsServer(), machine);
    const unit = consensusUnitOf(setup.host);
    await machine.systemctl('stop', unit);
    const hadLog = needs.holdsLog();
    const epoch = await needs.writeLog(hadLog).catch(async (thrown: unknown) => {
      // Without a log, consensus would start an empty cluster.
      if (hadLog) await machine.systemctl('start', unit);
      throw thrown;
    });
    await ensureHost(setup, machine);
    return epoch;
  }, machine);
}

/** Sets the data of this manager aside, and starts it as a new member. The caller holds the lock. */
export async function rejoinStore(setup: HostSetup, machine: Machine): Promise<void> {
  await new Backlog(setup.host, machine).whileStopped(consensusUnitOf(setup.host), () => {
    // Without voters, it waits for the leader and never starts a cluster.
    const { voters: _, isVoter: __, ...host } = setup.host;
    writeHost({ ...setup, host }, machine);
    machine.remove(replacedFolder);
    // One rename, so that consensus never starts with a part of its files.
    machine.move(consensusFolder, movingFolder);
    finishSettingAside(machine);
  });
}

/** Does the second rename. It also completes the work of an upkeep that was killed between the two renames. */
export function finishSettingAside(machine: Machine): void {
  if (existsSync(join(machine.root, movingFolder))) machine.move(movingFolder, replacedFolder);
}
