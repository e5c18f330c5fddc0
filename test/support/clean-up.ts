// Cleans up after a test that runs `skein up`. Such a cluster outlives the process that has started it, and an interrupted Jest does not
// run `afterAll`. So a separate process cleans up, as soon as the test closes its standard input or ends.

import { spawn } from 'node:child_process';
import { once } from 'node:events';

/** Stops the cluster and deletes its folder. */
export type CleanUp = () => Promise<void>;

/** `skein` is the program, with any first arguments, that runs the command line in this folder. */
export function prepareCleanUp(
  folder: string,
  skein: readonly string[],
  env: NodeJS.ProcessEnv,
): CleanUp {
  const script = 'read -r _; "$@" down --purge; rm -rf "$0"';
  const child = spawn('sh', ['-c', script, folder, ...skein], {
    cwd: folder,
    env,
    // A session of its own, so that Ctrl-C does not reach it.
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  const ended = once(child, 'exit');
  return async () => {
    child.stdin.end();
    await ended;
  };
}
