// Removes from this machine all that `init` or `join` has put there.

import { stateDir } from './agent-files';
import { removeHost } from './ensure-host';
import type { HostSetup } from './host-files';
import { thisMachine, type Machine } from './machine';
import { removeUnits } from './units';

/** Without the backups: they may be all that is left of a cluster, and only a purge of the package deletes them. */
const managerFolders = ['nats', 'consensus', 'ipam', 'registry', 'gateway'].flatMap((name) => [
  `/var/lib/skein-${name}`,
  `/var/lib/private/skein-${name}`,
]);

export function deleteManagerData(machine: Machine): void {
  for (const folder of managerFolders) machine.remove(folder);
}

export async function stopHost(machine = thisMachine): Promise<void> {
  // Each before those that it uses: without them, it would wait for an answer to its last request.
  const users = ['gateway', 'registry', 'ipam'].map((name) => `skein@${name}.service`);
  for (const units of [
    ['skein-upkeep.*', 'skein-agent.service'],
    users,
    ['skein.target', 'skein@*.service'],
  ]) {
    // Fails if the units have not been installed yet.
    await machine.systemctl('stop', ...units).catch(() => '');
  }
  await machine.systemctl('reset-failed', 'skein*');
}

/** After `stopHost`. `home` is the folder of the installed program. */
export async function wipeHost(setup: HostSetup, home: string, machine = thisMachine) {
  machine.remove(stateDir);
  deleteManagerData(machine);
  removeHost(setup, machine);
  await removeUnits(home, machine);
}
