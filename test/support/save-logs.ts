// Saves the logs of a cluster before it is removed. They stay only if the test file fails: see kept-logs.mjs.

import { cpSync, existsSync, mkdirSync, mkdtempSync } from 'node:fs';
import { join } from 'node:path';

/** Does nothing outside of tests: their environment.mjs names the folder. */
export function saveLogs(dataDir: string): void {
  const folder = process.env['TEST_LOG_FOLDER'];
  const logs = join(dataDir, 'logs');
  if (folder === undefined || !existsSync(logs)) return;
  mkdirSync(folder, { recursive: true });
  // A file may start several clusters.
  cpSync(logs, mkdtempSync(join(folder, 'cluster-')), { recursive: true });
}
