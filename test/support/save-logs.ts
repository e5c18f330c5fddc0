// Saves the logs of a cluster before it is removed. They stay only if the test file fails: see kept-logs.mjs.

import { cpSync, existsSync, mkdirSync, mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from '@jest/globals';
import { logsOf } from './kept-logs.mjs';

/** A new folder, since a file may start several clusters. */
export function newLogFolder(): string {
  const folder = logsOf(expect.getState().testPath ?? '');
  mkdirSync(folder, { recursive: true });
  return mkdtempSync(join(folder, 'cluster-'));
}

export function saveLogs(dataDir: string): void {
  const logs = join(dataDir, 'logs');
  if (existsSync(logs)) cpSync(logs, newLogFolder(), { recursive: true });
}
