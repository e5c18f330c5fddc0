// The record of a running cluster on disk, with which later commands find it and clean up after it.

import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { tryOr } from '@skein/basics';
import { SkeinError } from '@skein/errors';
import { demandTrustedFile, readOwnFile, replaceFile, stateFolder } from '@skein/machine';
import { ensurePrivateFolder } from './private-files';

export interface RunRecord {
  readonly name: string;
  readonly dataDir: string;
  /** The `unshare` process and its child, the supervisor. Each includes its start time, because pids are reused. */
  readonly outer: ProcessMark;
  readonly supervisor: ProcessMark;
  readonly url: string;
  readonly natsUrl: string;
  /** Absent: the etcd API is off. */
  readonly etcdUrl?: string;
  /** File with the `people` credentials, for the NATS CLI. */
  readonly natsCreds: string;
  /** True if the cluster runs in its own user namespace. */
  readonly userNamespace: boolean;
  readonly startedAt: number;
}

export interface ProcessMark {
  readonly pid: number;
  readonly startTicks: string;
}

/** Field 22 of /proc/<pid>/stat. Null if the process doesn't exist. */
export function startTicksOf(pid: number): string | null {
  const stat = tryOr(() => readOwnFile(`/proc/${pid}/stat`), '');
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return fields[0] === 'Z' ? null : (fields[19] ?? null);
}

export function isAlive(mark: ProcessMark): boolean {
  return startTicksOf(mark.pid) === mark.startTicks;
}

export const runsDir = (home: string): string => join(stateFolder(home), 'run');
/** Throws `unavailable` if the user may not write there. */
export function ensureRunsDir(home: string): void {
  const folder = runsDir(home);
  try {
    ensurePrivateFolder(folder);
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    const isOwn = folder.startsWith(`${home}/`);
    const hint = isOwn ? `Run it as the owner of ${home}.` : 'Set XDG_STATE_HOME.';
    throw new SkeinError('unavailable', `Cannot write to ${folder} (${code})`, { hint, cause });
  }
  demandTrustedFile(folder);
}

const recordFile = (dataDir: string): string => join(dataDir, 'run.json');

export function writeRecord(record: RunRecord): void {
  ensurePrivateFolder(record.dataDir);
  replaceFile(recordFile(record.dataDir), JSON.stringify(record, null, 2));
}

export function readRecord(dataDir: string): RunRecord | null {
  if (!existsSync(recordFile(dataDir))) return null;
  return JSON.parse(readOwnFile(recordFile(dataDir))) as RunRecord;
}

export function removeRecord(dataDir: string): void {
  rmSync(recordFile(dataDir), { force: true });
}

/** The records of the clusters that run now. */
export function liveRuns(home: string): RunRecord[] {
  return listRuns(home).flatMap(({ record }) =>
    record && isAlive(record.supervisor) ? record : [],
  );
}

/** All cluster folders, with their record if there is one. */
export function listRuns(home: string): { dataDir: string; record: RunRecord | null }[] {
  if (!existsSync(runsDir(home))) return [];
  // A record names the processes that `down` kills.
  demandTrustedFile(runsDir(home));
  return readdirSync(runsDir(home), { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map((entry) => join(runsDir(home), entry.name))
    .map((dataDir) => ({ dataDir, record: readRecord(dataDir) }));
}
