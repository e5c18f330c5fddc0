// The scheduled backups of a manager. Each is named after its time. Files with other names are never deleted.

import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { BackupSchedule } from '@skein/contracts';
import { ensureFolder } from '@skein/machine';

export const backupFolder = '/var/lib/skein-backups';

const namePattern = /^(\d{4}-\d\d-\d\dT\d\d)(\d\d)Z\.skein-backup$/;
/** The hourly timer has a random delay, which must not make a backup an hour late. */
const earlyMs = 10 * 60_000;

const nameAt = (ms: number): string =>
  `${new Date(ms).toISOString().slice(0, 16).replace(':', '')}Z.skein-backup`;
const timeOf = (name: string): number => Date.parse(name.replace(namePattern, '$1:$2Z'));

/**
 * Writes a backup if one is due. Older ones are deleted only after it is complete. Those from before the host joined are never deleted:
 * they are of an earlier cluster, or an operator has brought them.
 */
export async function keepBackups(
  folder: string,
  { everyMs, keep }: BackupSchedule,
  { nowMs, joinedMs }: { readonly nowMs: number; readonly joinedMs: number },
  write: (path: string) => Promise<void>,
): Promise<void> {
  if (keep === 0) return;
  ensureFolder(folder, 0o700);
  const names = readdirSync(folder);
  const remove = (name: string): void => rmSync(join(folder, name));
  // Left by a power cut.
  names
    .filter((name) => namePattern.test(name.split(/\.partial$/)[0]!) && !namePattern.test(name))
    .forEach(remove);
  // By distance, so that a backup from a clock that was ahead neither delays nor outlives the others.
  const ageOf = (name: string): number => Math.abs(nowMs - timeOf(name));
  // If the clock was ahead at the join, no backup would count, and hourly ones would fill the disk.
  const first = nameAt(joinedMs > nowMs ? 0 : joinedMs);
  const kept = names
    .filter((name) => namePattern.test(name) && name >= first)
    .sort((a, b) => ageOf(a) - ageOf(b));
  if (kept[0] === undefined || ageOf(kept[0]) >= everyMs - earlyMs) {
    await write(join(folder, nameAt(nowMs)));
    kept.unshift(nameAt(nowMs));
  }
  kept.slice(keep).forEach(remove);
}

/** The time of the newest scheduled backup, or 0. One from a clock that was ahead does not count. */
export function newestBackupMs(folder: string, nowMs: number): number {
  const names = existsSync(folder) ? readdirSync(folder) : [];
  const times = names.filter((name) => namePattern.test(name)).map(timeOf);
  return Math.max(0, ...times.filter((ms) => ms <= nowMs));
}
