// Allows one set-up at a time in a clone. The kernel releases the lock when set-up and all its child processes have exited, even after a
// crash.
import { spawnSync } from 'node:child_process';
import { openSync } from 'node:fs';
import { onPath, passToChildren, run } from './process.mjs';

/** Runs `work` under the lock, unless `isDone` says that another set-up has done it meanwhile. */
export async function withLock(path, isDone, work) {
  const startedAt = Date.now();
  const fd = openSync(path, 'a');
  passToChildren(fd);
  if (onPath('flock') !== null && !locksAtOnce(fd)) {
    process.stderr.write('… waiting for another set-up of this clone\n');
    await run('flock', ['3']);
    if (isDone(startedAt)) return;
  }
  await work();
}

/** `flock` locks the open file that it shares with this process. */
function locksAtOnce(fd) {
  const { status } = spawnSync('flock', ['--nonblock', '3'], {
    stdio: ['ignore', 'ignore', 'ignore', fd],
  });
  return status === 0;
}
