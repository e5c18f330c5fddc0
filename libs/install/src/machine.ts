// The machine that Skein is installed on. This library writes, removes and calls systemctl through this port, so that tests can use a folder.

import { execFile } from 'node:child_process';
import { chmodSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { SkeinError } from '@skein/errors';
import { ensureFolder, moveFile, stderr } from '@skein/machine';
import type { InstalledFile } from './agent-files';
import { lockPath, whileLocked } from './host-lock';
import { putFile } from './put-file';

export interface Machine {
  /** The folder below which its files are read. */
  readonly root: string;
  put(file: InstalledFile): void;
  chmod(path: string, mode: number): void;
  /** Removes a file, or a folder with all that is in it. It need not exist. */
  remove(path: string): void;
  /** Renames a file or a folder. A missing parent is created for root alone. */
  move(from: string, to: string): void;
  /** Runs work that reads the host's set-up and then changes it. No other command or upkeep does so meanwhile. */
  locked<Result>(work: () => Promise<Result>): Promise<Result>;
  /** Returns its output. */
  systemctl(...words: string[]): Promise<string>;
}

export async function systemctl(...words: string[]): Promise<string> {
  try {
    return (await promisify(execFile)('systemctl', words)).stdout;
  } catch (thrown) {
    const { stderr: errors = '', message } = thrown as Error & { stderr?: string };
    throw new SkeinError(
      'unavailable',
      `systemctl ${words.join(' ')}: ${errors.trim() || message}`,
    );
  }
}

export const thisMachine: Machine = {
  root: '/',
  put: (file) => putFile('/', file),
  chmod: chmodSync,
  remove: (path) => rmSync(path, { recursive: true, force: true }),
  move(from, to) {
    ensureFolder(dirname(to), 0o700);
    moveFile(from, to);
  },
  locked: (work) =>
    whileLocked(lockPath, work, () =>
      stderr.line('waiting for another command of Skein, or for its upkeep'),
    ),
  systemctl,
};
