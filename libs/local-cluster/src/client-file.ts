// `client.json` in the state folder tells the command line which local cluster to use. It is derived from the running
// clusters, so starting or stopping one doesn't break the others.

import { rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { isMissingFile, readJson, replaceFile, stateFolder } from '@skein/machine';
import { readLayout } from './layout';
import { liveRuns, runsDir, type RunRecord } from './run-record';

export const demoPrefix = 'demo-';

export function isDemoDir(dataDir: string): boolean {
  return basename(dataDir).startsWith(demoPrefix);
}

/** The running cluster that commands use: the one at `url`, if that is a local one; the one of `up`; otherwise the oldest demo. */
export function currentRun(home: string, url?: string): RunRecord | undefined {
  const running = liveRuns(home);
  const named = running.find((run) => run.url === url?.replace(/\/+$/, ''));
  if (named !== undefined) return named;
  const order = ({ dataDir, startedAt }: RunRecord) => (isDemoDir(dataDir) ? startedAt : 0);
  return running.toSorted((a, b) => order(a) - order(b))[0];
}

/** Call this whenever a cluster has started or stopped. Never changes a file written by the user. */
export function updateClientFile(home: string): void {
  const path = join(stateFolder(home), 'client.json');
  if (!isOurs(path, runsDir(home))) return;
  const run = currentRun(home);
  if (run === undefined) return rmSync(path, { force: true });
  const { url, natsUrl, natsCreds, dataDir } = run;
  const client = { url, token: readLayout(dataDir)?.adminToken, natsUrl, natsCreds };
  // Two clusters may start at the same time.
  replaceFile(path, `${JSON.stringify(client, null, 2)}\n`, { suffix: `.${process.pid}` });
}

/** True if there is no file, or if it contains the credentials of a local cluster. */
function isOurs(path: string, runs: string): boolean {
  try {
    const client = readJson(path) as { natsCreds?: unknown } | null;
    const creds = String(client?.natsCreds);
    // The clone may have been moved since.
    return creds.startsWith(`${runs}/`) || creds.includes('/.skein/run/');
  } catch (thrown) {
    return isMissingFile(thrown);
  }
}
