// The lock that lets only one command or upkeep change this machine at a time. The kernel releases it if its holder is killed.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, fstatSync, openSync, rmSync, statSync } from 'node:fs';
import { SkeinError } from '@skein/errors';

/** Only root can open it, so no other user can hold the lock. It exists only while the lock is held. */
export const lockPath = '/run/skein-host.lock';
/** The exit code of `flock --nonblock` if another process has the lock. */
const takenCode = 1;

/** Runs the work as soon as no other process holds the lock. `onWait` is called if one does. The work must not take the lock again. */
export async function whileLocked<Result>(
  path: string,
  work: () => Promise<Result>,
  onWait: () => void,
): Promise<Result> {
  for (;;) {
    // eslint-disable-next-line skein/one-file-writer -- a lock, which has no content
    const file = openSync(path, 'a', 0o600);
    try {
      if (!(await flock(file, '--nonblock'))) {
        onWait();
        await flock(file);
      }
      // The former holder has deleted the file, so a third process may have locked a new one.
      if (statSync(path, { throwIfNoEntry: false })?.ino !== fstatSync(file).ino) continue;
      return await work().finally(() => rmSync(path));
    } finally {
      closeSync(file);
    }
  }
}

/**
 * Runs the program `flock`, since Node lacks that system call. The lock belongs to the open file, so this process keeps it after the
 * program has ended.
 */
async function flock(file: number, ...flags: string[]): Promise<boolean> {
  const program = spawn('flock', [...flags, '0'], { stdio: [file, 'ignore', 'inherit'] });
  const [code] = await once(program, 'exit');
  if (code === 0 || (code === takenCode && flags.length > 0)) return code === 0;
  throw new SkeinError('unavailable', `Cannot lock this machine: flock has ended with ${code}`);
}
