// Removes from this machine all that `init` or `join` has put there.

import { rmSync } from 'node:fs';
import { removeHost, removeUnits, stateDir, systemctl, type HostSetup } from '@skein/install';
import { homeFolder } from '@skein/machine';
import { cleanUp } from '../commands/agent';

export const managerFolders = [
  'nats',
  'consensus',
  'ipam',
  'registry',
  'gateway',
  'backups',
].flatMap((name) => [`/var/lib/skein-${name}`, `/var/lib/private/skein-${name}`]);

export async function stopHost(): Promise<void> {
  // Each before those that it uses: without them, it would wait for an answer to its last request.
  const users = ['gateway', 'registry', 'ipam'].map((name) => `skein@${name}.service`);
  for (const units of [
    ['skein-upkeep.*', 'skein-agent.service'],
    users,
    ['skein.target', 'skein@*.service'],
  ]) {
    // Fails if the units have not been installed yet.
    await systemctl('stop', ...units).catch(() => '');
  }
  await systemctl('reset-failed', 'skein*');
}

/** After `stopHost`. Returns what stays for running containers. */
export async function wipeHost(setup: HostSetup): Promise<{ path: string; reason: string }[]> {
  const left = cleanUp(homeFolder());
  for (const folder of [stateDir, ...managerFolders])
    rmSync(folder, { recursive: true, force: true });
  removeHost(setup);
  await removeUnits(homeFolder());
  return left;
}
