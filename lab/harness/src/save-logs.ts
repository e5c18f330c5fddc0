// Saves the logs of a cluster before it is removed. They stay only if the test file fails: see
// kept-logs.mjs.

import { cpSync, existsSync, mkdirSync, mkdtempSync } from 'node:fs';
import { join } from 'node:path';

/** Set by test/support/environment.mjs. The lab's commands have none. */
const testFolder = process.env['TEST_LOG_FOLDER'];

/** A new folder, since a file may start several clusters. */
export function newLogFolder(): string {
  if (testFolder === undefined) throw new Error('only tests have a folder for logs');
  mkdirSync(testFolder, { recursive: true });
  return mkdtempSync(join(testFolder, 'cluster-'));
}

export function saveLogs(dataDir: string): void {
  const logs = join(dataDir, 'logs');
  if (testFolder !== undefined && existsSync(logs))
    cpSync(logs, newLogFolder(), { recursive: true });
}
