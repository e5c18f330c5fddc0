// Removes from this machine all that `init` or `join` has put there, and nothing else (P11).

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { SkeinError } from '@skein/errors';
import { readJson, readOwnFile } from '@skein/machine';
import { agentCache, authorityPath, settingsPath, stateDir } from './agent-files';
import { backlogPath } from './backlog';
import { removeHost } from './ensure-host';
import { configFolder, descriptionName } from './host-description';
import type { HostSetup } from './host-files';
import type { Machine } from './machine';
import { removeUnits, runningUnits } from './units';

/** The set-up of a host while it is created or removed. Without host.json, it tells the next command what to remove. */
export const unfinishedPath = '/var/lib/skein-unfinished.json';
const descriptionPath = join(configFolder, descriptionName);

/** Where systemd keeps the folder of a service with a dynamic user. */
export const consensusFolder = '/var/lib/private/skein-consensus';
/** The name of that folder while it is set aside. */
export const movingFolder = `${consensusFolder}.replaced`;

const managerUnits = ['nats', 'manager', 'services', 'consensus', 'ipam', 'registry', 'gateway'];
/** The backups are not among these folders: they may be all that is left of a cluster, and only a purge of the package deletes them. */
const managerFolders = managerUnits.flatMap((name) =>
  ['lib', 'lib/private', 'cache', 'cache/private'].map((place) => `/var/${place}/skein-${name}`),
);
/** The caches of compiled code. */
const hostCaches = [agentCache, '/var/cache/skein-cli'];

/** The things that are not removed because running containers need them. */
export type Left = { path: string; reason: string }[];

export interface WipeNeeds {
  /** The folder of the installed program. */
  homeFolder(): string;
  /** Removes what the agent has created: networks, namespaces and firewall rules. */
  cleanUp(): Left;
}

export function deleteManagerData(machine: Machine): void {
  for (const folder of [...managerFolders, movingFolder]) machine.remove(folder);
}

export function noteUnfinished(setup: HostSetup, machine: Machine): void {
  machine.put({ path: unfinishedPath, mode: 0o600, text: JSON.stringify(setup) });
}

/** The host of an interrupted command, if only parts of it exist. */
export function readUnfinished(root = '/'): HostSetup | undefined {
  const has = (path: string): boolean => existsSync(join(root, path));
  if (!has(unfinishedPath) || has(descriptionPath)) return undefined;
  const setup = readJson(join(root, unfinishedPath)) as HostSetup;
  // The machine may have been set up by hand since.
  const isOther = has(authorityPath) && readOwnFile(join(root, authorityPath)) !== setup.access.ca;
  return isOther ? undefined : setup;
}

export async function stopHost(machine: Machine): Promise<void> {
  // Each unit stops before the units that it uses. Otherwise it would wait for an answer to its last request.
  const users = ['gateway', 'registry', 'ipam', 'services', 'manager'].map(
    (name) => `skein@${name}.service`,
  );
  for (const units of [
    ['skein-upkeep.*', 'skein-agent.service'],
    users,
    ['skein.target', 'skein@*.service'],
  ]) {
    // Also fails if the units have not been installed yet, so only the result counts.
    await machine.systemctl('stop', ...units).catch(() => '');
  }
  const running = [...(await runningUnits(machine)).keys()];
  if (running.length > 0) throw new SkeinError('unavailable', `Cannot stop ${running.join(', ')}`);
  await machine.systemctl('reset-failed', 'skein*');
}

/** Removes the host's files, data and units. To be called after `stopHost`. */
export async function wipeHost(setup: HostSetup, needs: WipeNeeds, machine: Machine) {
  // Without its settings, no agent has run, or an earlier attempt has cleaned up.
  const left = existsSync(join(machine.root, settingsPath)) ? needs.cleanUp() : [];
  // A full disk must not prevent a removal.
  try {
    noteUnfinished(setup, machine);
  } catch (thrown) {
    if ((thrown as NodeJS.ErrnoException).code !== 'ENOSPC') throw thrown;
  }
  machine.remove(descriptionPath);
  removeHost(setup, machine);
  for (const folder of [stateDir, ...hostCaches]) machine.remove(folder);
  deleteManagerData(machine);
  await removeUnits(needs.homeFolder(), machine);
  for (const path of [backlogPath, `${unfinishedPath}.new`, unfinishedPath]) machine.remove(path);
  return left;
}
