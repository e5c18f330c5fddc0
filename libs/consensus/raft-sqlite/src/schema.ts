// The database file of the log: how it is opened, its durability settings and its tables.

import { openDatabase, type Connection } from '@skein/machine';
import { RaftLogError } from './raft-log-error';

export type { Connection };

export interface LogLocation {
  readonly directory: string;
  readonly clusterId: string;
  readonly replicaId: string;
}

export const logFileName = 'raft-log.sqlite';
/** A replica that is being replaced may need a moment to close the file. */
const busyTimeoutMs = 500;
/** Earlier versions of SQLite can corrupt a file when its write-ahead log is reset. */
const oldestSqlite = [3, 51, 3] as const;

/** Throws SQLite's error if the file is damaged. */
export function openConnection(path: string): Connection {
  const connection = openDatabase(path, { busyTimeoutMs });
  try {
    demandSqlite(connection);
    demandDurability(connection);
    return connection;
  } catch (thrown) {
    connection.close();
    throw thrown;
  }
}

function demandSqlite(connection: Connection): void {
  const version = connection.prepare('SELECT sqlite_version()').pluck().get() as string;
  if (isAtLeast(version, oldestSqlite)) return;
  throw new RaftLogError('sqlite_too_old', `SQLite is ${version}`, { version });
}

export function isAtLeast(version: string, oldest: readonly number[]): boolean {
  const parts = version.split('.').map(Number);
  for (const [at, bound] of oldest.entries()) {
    const part = parts[at] ?? 0;
    if (part !== bound) return part > bound;
  }
  return true;
}

/** The order matters: SQLite uses NORMAL from the first write in WAL mode unless FULL is set after WAL. */
function demandDurability(connection: Connection): void {
  connection.pragma('auto_vacuum = INCREMENTAL');
  connection.pragma('locking_mode = EXCLUSIVE');
  connection.pragma('journal_mode = WAL');
  connection.pragma('synchronous = FULL');
  connection.pragma('fullfsync = ON');
  connection.pragma('checkpoint_fullfsync = ON');
  connection.pragma('wal_autocheckpoint = 0');
  connection.pragma('mmap_size = 0');
  connection.pragma('cache_size = -1024');
  // The first read acquires the lock.
  connection.prepare('SELECT count(*) FROM sqlite_schema').get();
  assertDurability(connection);
}

export function assertDurability(connection: Connection): void {
  const journal: unknown = connection.pragma('journal_mode', { simple: true });
  const synchronous: unknown = connection.pragma('synchronous', { simple: true });
  if (journal === 'wal' && synchronous === 2) return;
  const message = 'SQLite is not configured to flush each commit';
  throw new RaftLogError('not_durable', message, { journal, synchronous });
}

const tables = [
  `CREATE TABLE chunk (
  place INTEGER PRIMARY KEY,
  key INTEGER NOT NULL,
  crc INTEGER NOT NULL,
  data BLOB NOT NULL
) STRICT`,
  `CREATE TABLE entry (
  log_index INTEGER PRIMARY KEY,
  term INTEGER NOT NULL,
  kind INTEGER NOT NULL,
  written INTEGER NOT NULL,
  key INTEGER NOT NULL,
  crc INTEGER NOT NULL,
  data BLOB NOT NULL
) STRICT`,
  `CREATE TABLE identity (
  only INTEGER PRIMARY KEY CHECK (only = 1),
  line TEXT NOT NULL
) STRICT`,
  `CREATE TABLE snapshot (
  number INTEGER PRIMARY KEY,
  log_index INTEGER NOT NULL,
  term INTEGER NOT NULL,
  configuration TEXT NOT NULL,
  size INTEGER NOT NULL,
  stage INTEGER NOT NULL,
  chain INTEGER NOT NULL,
  entry_crc INTEGER NOT NULL,
  written INTEGER NOT NULL,
  crc INTEGER NOT NULL
) STRICT`,
  `CREATE TABLE state (
  only INTEGER PRIMARY KEY CHECK (only = 1),
  term INTEGER NOT NULL,
  vote TEXT,
  committed INTEGER NOT NULL,
  recovering INTEGER NOT NULL,
  written INTEGER NOT NULL,
  last_index INTEGER NOT NULL,
  last_crc INTEGER NOT NULL,
  crc INTEGER NOT NULL
) STRICT`,
];

export function createTables(connection: Connection): void {
  for (const table of tables) connection.exec(table);
}

/** Compares the stored table definitions too: a damaged one would return wrong rows or refuse them later. */
export function hasAllTables(connection: Connection): boolean {
  const found = connection.prepare('SELECT sql FROM sqlite_schema ORDER BY name').pluck().all();
  return found.length === tables.length && tables.every((table, at) => found[at] === table);
}

/** One changed bit makes SQLite return the bytes of a column as text, which has the same checksum. */
export function isBytes(value: unknown): boolean {
  return ArrayBuffer.isView(value);
}

/** The tables of the first release, without snapshots and checksums of the hard state. */
export function isFirstSchema(connection: Connection): boolean {
  const names = connection.prepare('SELECT name FROM sqlite_schema ORDER BY name').pluck().all();
  return ['entries', 'hard_state', 'meta'].every((name) => names.includes(name));
}
