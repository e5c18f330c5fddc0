// Refuses a container that lacks an option of `docker run`, before it changes anything.

import { existsSync } from 'node:fs';
import { readOwnFile } from '@skein/machine';
import { checkFailed } from '../machine/machine-checks';
import { outputOf } from '../machine/programs';
import { dataFolder, workerOptions } from './docker-options';

export async function demandOptions(): Promise<void> {
  const lacking = (option: string): Error =>
    checkFailed(
      `Skein's container needs the option ${option}`,
      `Create it again with: ${workerOptions.join(' ')} -v skein:${dataFolder}`,
    );
  if (process.ppid === 0 || (await isHostsOwn('mnt'))) throw lacking('--pid host');
  if ((await outputOf('unshare', '--net', 'true')) === undefined) throw lacking('--privileged');
  if (!(await isHostsOwn('net'))) throw lacking('--network host');
  // Without it, the next container would have lost the host's key.
  if (!readOwnFile('/proc/self/mountinfo').includes(` ${dataFolder} `))
    throw lacking(`-v skein:${dataFolder}`);
  if (existsSync('/proc/1/root/sys/fs/cgroup/cgroup.controllers')) return;
  throw checkFailed("Skein's container needs a host with cgroup v2", 'Boot the host with it.');
}

/** Whether this process has the namespace of that kind which the first process has. */
async function isHostsOwn(kind: string): Promise<boolean> {
  const links = [`/proc/1/ns/${kind}`, `/proc/self/ns/${kind}`];
  const [first, own] = (await outputOf('readlink', ...links))?.split('\n') ?? [];
  return first !== undefined && first === own;
}
