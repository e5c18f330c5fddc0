// Finds the containers of this host by their processes, whichever runtime has started them.

import { readdirSync, statSync } from 'node:fs';
import { tryOr } from '@skein/basics';

/**
 * Returns the folder in /proc of one process for each network namespace, by the inode of that
 * namespace. A process with the agent's mounts, as one of `nsenter -n`, is not of a container.
 */
export function containerProcesses(): Map<number, string> {
  const ownMounts = inodeOf('/proc/self/ns/mnt');
  const found = new Map<number, string>();
  for (const pid of readdirSync('/proc').filter((name) => /^\d+$/.test(name))) {
    const folder = `/proc/${pid}`;
    const inode = inodeOf(`${folder}/ns/net`);
    if (inode === undefined || found.has(inode)) continue;
    if (inodeOf(`${folder}/ns/mnt`) !== ownMounts) found.set(inode, folder);
  }
  return found;
}

/** Undefined if the process has ended, or if the agent may not look at it. */
function inodeOf(path: string): number | undefined {
  return tryOr(() => statSync(path).ino, undefined);
}
