// The properties of SQLite, besides SQL, on which the log and the event history depend.

import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openDatabase } from './sqlite';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'skein-sqlite-'));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

it('releases a closed file at once, even if its statements are still referenced', () => {
  const path = join(folder, 'a.db');
  const first = openDatabase(path);
  first.pragma('locking_mode = EXCLUSIVE');
  first.pragma('journal_mode = WAL');
  first.exec('CREATE TABLE t (x)');
  const insert = first.prepare('INSERT INTO t VALUES (?)');
  insert.run(1);
  first.close();
  const second = openDatabase(path, { busyTimeoutMs: 0 });
  expect(second.prepare('SELECT x FROM t').pluck().all()).toEqual([1]);
  second.close();
  expect(() => insert.run(2)).toThrow();
});

it('waits while another connection has the file locked', () => {
  const database = openDatabase(join(folder, 'a.db'));
  expect(database.pragma('busy_timeout', { simple: true })).toBe(5_000);
  database.close();
});
