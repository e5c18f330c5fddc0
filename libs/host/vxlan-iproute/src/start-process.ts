// Starts a child with pipes, in its own process group, so that it does not get signals from a terminal: this process
// may still need it.

import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';

/**
 * Throws if there is not enough memory or no file descriptor. Other errors, such as a missing program, are an 'error'
 * event of the child, which the caller must handle.
 */
export function startProcess(
  command: string,
  args: readonly string[],
): ChildProcessWithoutNullStreams {
  const child = spawn(command, args, { stdio: 'pipe', detached: true });
  // Without a free file descriptor, Node returns a child without pipes, and reports the error later.
  if ((child.stdin as unknown) === undefined || child.stdin === null) {
    child.on('error', () => undefined);
    throw new Error(`${command} can't be started: no file descriptor is left`);
  }
  // A pipe can break while it is used. The child's exit is reported anyway.
  for (const pipe of [child.stdin, child.stdout, child.stderr]) pipe.on('error', () => undefined);
  return child;
}
