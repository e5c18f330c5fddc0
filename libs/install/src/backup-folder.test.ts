// Which scheduled backups are written and kept.

import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { keepBackups, newestBackupMs } from './backup-folder';

const hourMs = 3_600_000;
const startMs = Date.parse('2027-01-01T03:00Z');
let folder: string;
beforeEach(() => void (folder = mkdtempSync(join(tmpdir(), 'skein-backups-'))));
afterEach(() => rmSync(folder, { recursive: true }));

const write = async (path: string) => writeFileSync(path, '');
const runAt = (hours: number, keep = 2, how = write, joinedMs = startMs) =>
  keepBackups(
    folder,
    { everyMs: 24 * hourMs, keep },
    { nowMs: startMs + hours * hourMs, joinedMs },
    how,
  );
const days = () => readdirSync(folder).map((name) => name.replace('T0300Z.skein-backup', ''));

it('a hundred days of hourly runs leave the newest backups', async () => {
  for (let hours = 0; hours < 100 * 24; hours += 1) await runAt(hours);
  expect(days()).toEqual(['2027-04-09', '2027-04-10']);
});

it('a backup that fails deletes none', async () => {
  await runAt(0, 1);
  await expect(runAt(24, 1, () => Promise.reject(new Error('full')))).rejects.toThrow('full');
  expect(days()).toEqual(['2027-01-01']);
});

it('files of an operator stay, and incomplete ones go', async () => {
  for (const name of ['mine.skein-backup', '2026-01-01T0300Z.skein-backup.partial'])
    await write(join(folder, name));
  await runAt(0, 1);
  expect(days()).toEqual(['2027-01-01', 'mine.skein-backup']);
});

it('backups from before the host joined stay, and do not count', async () => {
  await runAt(0, 1);
  for (const hours of [24, 48]) await runAt(hours, 1, write, startMs + hourMs);
  expect(days()).toEqual(['2027-01-01', '2027-01-03']);
});

it('a clock that was ahead at the join does not fill the disk', async () => {
  for (const hours of [0, 1, 24]) await runAt(hours, 1, write, startMs + 365 * 24 * hourMs);
  expect(days()).toEqual(['2027-01-02']);
});

it('a backup from a clock that was ahead does not stop the schedule', async () => {
  for (const hours of [365 * 24, 0, 24]) await runAt(hours);
  expect(days()).toEqual(['2027-01-01', '2027-01-02']);
});

it('the newest backup is not one from a clock that was ahead', async () => {
  expect(newestBackupMs(join(folder, 'missing'), startMs)).toBe(0);
  for (const hours of [0, 24, 365 * 24]) await runAt(hours, 3);
  expect(newestBackupMs(folder, startMs + 30 * hourMs)).toBe(startMs + 24 * hourMs);
});

it('a schedule that keeps none changes nothing', async () => {
  await runAt(0);
  await runAt(24, 0);
  expect(days()).toEqual(['2027-01-01']);
});
