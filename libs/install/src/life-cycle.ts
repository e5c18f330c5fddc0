// What `init`, `join` and `leave` do to this machine after their checks. A host exists from the moment that host.json is written until it
// is deleted. After a failure or a kill, the next command finishes a host that exists, and removes the parts of one that does not (P11).

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { SkeinError } from '@skein/errors';
import { joinTokenPath, manifestPath, stateDir } from './agent-files';
import { rootKeysName } from './cluster-keys';
import { ensureHost, readAgentSettings, readDescription } from './ensure-host';
import { configFolder } from './host-description';
import { managerOnlyNames, type HostSetup } from './host-files';
import { thisMachine, type Machine } from './machine';
import { ensureUnits } from './units';
import {
  consensusFolder,
  noteUnfinished,
  readUnfinished,
  stopHost,
  unfinishedPath,
  wipeHost,
  type WipeNeeds,
} from './wipe';

/** The wait for the host has timed out without any error, so the host may still come up. */
export class NotUpYet extends SkeinError {}

/** What these commands need besides files and units. */
export interface HostNeeds extends WipeNeeds {
  readonly steps: {
    /** Shows the progress. `done` gives the line for the finished step. */
    run<T>(what: string, work: Promise<T>, done: (result: T) => string): Promise<T>;
    warn(text: string): void;
  };
  findNatsServer(): string | undefined;
  /** Calls `start`, and waits until the agent says that the host is up. Throws `NotUpYet` after a timeout. */
  bringUp(setup: HostSetup, start: () => Promise<void>): Promise<void>;
  /** Removes the host from the cluster. Does nothing if the cluster does not know it. */
  tellCluster(setup: HostSetup, dryRun: boolean): Promise<void>;
}

export const logHint = "The log: journalctl -u 'skein*'";
const agentUnit = 'skein-agent.service';

/** Throws if the machine has files that a new host would replace, and its removal would delete. */
export function demandUnused(isManager: boolean, root = '/'): void {
  const has = (path: string): boolean => existsSync(join(root, path));
  const refusal = (message: string, hint: string) =>
    new SkeinError('already_set_up', message, { hint });
  if (readUnfinished(root) !== undefined) {
    const message = "An earlier 'init', 'join' or 'leave' was interrupted";
    throw refusal(message, "Run 'skein leave' to remove what it has left.");
  }
  const hasAgent = 'SKEIN_HOST_ID' in readAgentSettings(root);
  if (hasAgent || has(`${configFolder}/registry.creds`)) {
    // Only an agent with a manifest can be uninstalled. A manager's files were copied.
    const ofAgent = has(manifestPath)
      ? "Keep it, or start again after 'skein agent uninstall --purge'."
      : "Keep it, or delete its keys and data with 'apt purge skein', and install Skein again.";
    const hint = hasAgent ? ofAgent : `Keep it, or stop skein.target and empty ${configFolder}.`;
    throw refusal('This machine was set up by hand', hint);
  }
  const folder = [`${stateDir}/host.nk`, consensusFolder].find(has)?.replace('/host.nk', '');
  if (folder !== undefined) {
    const message = `This machine has data of an earlier cluster in ${folder}`;
    throw refusal(message, 'Move that folder away, or delete it.');
  }
  const names = [rootKeysName, 'ca.pem', 'join.creds', ...(isManager ? managerOnlyNames : [])];
  const taken = names.map((name) => join(configFolder, name)).filter(has);
  if (taken.length > 0) {
    const message = `Skein needs the names of these files for its own: ${taken.join(', ')}`;
    throw refusal(message, 'Rename them, or move them away.');
  }
}

/** Removes what an interrupted command has left. Undefined if there is nothing. */
export async function removeUnfinished(needs: HostNeeds, machine = thisMachine) {
  const setup = readUnfinished(machine.root);
  return setup && { setup, left: await stopAndWipe(setup, needs, machine) };
}

interface Given {
  readonly joinToken?: string;
  /**
   * Writes the data of a backup. It is called only for a new host, before host.json is written, so that a repeated command never replaces
   * newer data.
   */
  readonly restoreStore?: () => Promise<unknown>;
}

/** Creates the host, or starts what an existing one lacks. A new host that fails is removed again, unless it is only late. */
export async function setUpHost(
  setup: HostSetup,
  { joinToken, restoreStore }: Given,
  needs: HostNeeds,
  machine = thisMachine,
): Promise<void> {
  const isNew = readDescription(machine.root) === undefined;
  if (isNew) demandUnused(setup.host.role === 'manager', machine.root);
  try {
    if (isNew) noteUnfinished(setup, machine);
    if (isNew) await restoreStore?.();
    if (joinToken !== undefined)
      machine.put({ path: joinTokenPath, mode: 0o600, text: `${joinToken}\n` });
    try {
      await needs.bringUp(setup, async () => {
        await ensureUnits(needs.homeFolder(), needs.findNatsServer(), machine);
        // Also resets the counts of restarts.
        await machine.systemctl('reset-failed', 'skein*');
        await ensureHost(setup, machine);
        machine.remove(unfinishedPath);
      });
    } finally {
      // With a token that has uses left, a removed host would join again by itself.
      if (joinToken !== undefined) machine.remove(joinTokenPath);
    }
  } catch (thrown) {
    if (!isNew || thrown instanceof NotUpYet) throw thrown;
    const { code, message } = SkeinError.from(thrown);
    const undone = undo(setup, needs, machine);
    const outcome = await needs.steps
      .run('undoing the changes', undone, () => 'Undid the changes')
      .then(
        () => 'All changes to this machine were undone.',
        (cause: unknown) =>
          `The changes could not be undone: ${SkeinError.from(cause).message}. Remove the cause, and run 'skein leave --force'.`,
      );
    throw new SkeinError(code, message, { hint: `${outcome} ${logHint}` });
  }
}

async function undo(setup: HostSetup, needs: HostNeeds, machine: Machine): Promise<void> {
  await stopHost(machine);
  // If the agent has got as far as joining, its id would stay taken.
  if (setup.host.role === 'worker') await needs.tellCluster(setup, false).catch(() => undefined);
  await wipeHost(setup, needs, machine);
}

/** `isRemoved`: the cluster has removed the host. */
export async function leaveHost(
  setup: HostSetup,
  force: boolean,
  needs: HostNeeds,
  machine = thisMachine,
) {
  const isRemoved = setup.host.role === 'worker' && (await depart(setup, force, needs, machine));
  return { isRemoved, left: await stopAndWipe(setup, needs, machine) };
}

function stopAndWipe(setup: HostSetup, needs: HostNeeds, machine: Machine) {
  return needs.steps.run(
    'cleaning up',
    stopHost(machine).then(() => wipeHost(setup, needs, machine)),
    () => `Removed the keys, data and networks of host ${setup.host.hostId} from this machine`,
  );
}

/** If the cluster refuses without `force`, the agent keeps running. */
async function depart(
  setup: HostSetup,
  force: boolean,
  needs: HostNeeds,
  machine: Machine,
): Promise<boolean> {
  const tell = async (): Promise<void> => {
    await needs.tellCluster(setup, true);
    await machine.systemctl('stop', agentUnit);
    await needs.tellCluster(setup, false).catch(async (thrown: unknown) => {
      if (!force) await machine.systemctl('start', agentUnit);
      throw thrown;
    });
  };
  try {
    await needs.steps.run('telling the cluster', tell(), () => 'Removed the host from the cluster');
    return true;
  } catch (thrown) {
    const { code, message, facts } = SkeinError.from(thrown);
    if (force) {
      needs.steps.warn(message);
      return false;
    }
    const first =
      code === 'host_in_use' ? 'Stop its containers and remove its devices' : 'Try again later';
    const hint =
      code === 'host_conflict'
        ? 'Add --force to clean only this machine. The host stays in the cluster.'
        : `${first}, or add --force.`;
    throw new SkeinError(code, message, { facts: { hint: facts['hint'] ?? hint } });
  }
}
