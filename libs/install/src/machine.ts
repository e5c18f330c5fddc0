// The machine that Skein is installed on. This library writes, removes and calls systemctl through this port, so that tests can use a folder.

import { execFile } from 'node:child_process';
import { chmodSync, rmSync } from 'node:fs';
import { promisify } from 'node:util';
import { SkeinError } from '@skein/errors';
import type { InstalledFile } from './agent-files';
import { putFile } from './put-file';

export interface Machine {
  /** The folder below which its files are read. */
  readonly root: string;
  put(file: InstalledFile): void;
  chmod(path: string, mode: number): void;
  /** Removes a file, or a folder with all that is in it. It need not exist. */
  remove(path: string): void;
  /** Returns its output. */
  systemctl(...words: string[]): Promise<string>;
}

export async function systemctl(...words: string[]): Promise<string> {
  try {
    return (await promisify(execFile)('systemctl', words)).stdout;
  } catch (thrown) {
    const { stderr = '', message } = thrown as Error & { stderr?: string };
    throw new SkeinError(
      'unavailable',
      `systemctl ${words.join(' ')}: ${stderr.trim() || message}`,
    );
  }
}

export const thisMachine: Machine = {
  root: '/',
  put: (file) => putFile('/', file),
  chmod: chmodSync,
  remove: (path) => rmSync(path, { recursive: true, force: true }),
  systemctl,
};
