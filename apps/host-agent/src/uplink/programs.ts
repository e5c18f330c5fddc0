// Runs the programs of the host's own firewall and resolver. Their formats are private, so nothing else can change them.

import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';

/** Includes the wait for the lock of iptables. */
const timeoutMs = 3_000;
const maxOutputBytes = 64 * 1024 * 1024;

/** Undefined if it is not installed. */
export function findProgram(name: string): string | undefined {
  const folders = [...(process.env['PATH'] ?? '').split(':'), '/usr/sbin', '/sbin'];
  return folders
    .filter((folder) => folder.startsWith('/'))
    .map((folder) => join(folder, name))
    .find((path) => existsSync(path));
}

/** Returns the lines of its output. Rejects with its error message. */
export function runProgram(path: string, args: readonly string[], input = ''): Promise<string[]> {
  return new Promise((resolve, reject) => {
    const child = execFile(
      path,
      args,
      { timeout: timeoutMs, maxBuffer: maxOutputBytes },
      (error, output, errors) => {
        if (error === null) resolve(output.split('\n'));
        else reject(new Error(`${path}: ${errors.trim() || error.message}`));
      },
    );
    // It may end without reading.
    child.stdin?.on('error', () => undefined).end(input);
  });
}
