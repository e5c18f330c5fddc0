// Synchronous access to SQLite, for the Raft log and the event history. The package has the same API as Node's
// `node:sqlite` and includes binaries, so nothing is compiled during installation (ADR 3).

import {
  DatabaseSync,
  enhance,
  type DatabaseSyncInstance,
  type EnhancedDatabaseSync,
} from '@photostructure/sqlite';

export type Connection = EnhancedDatabaseSync<DatabaseSyncInstance>;

export interface OpenOptions {
  readonly readOnly?: boolean;
  /** How long to wait while another connection has the file locked. */
  readonly busyTimeoutMs?: number;
}

const defaultBusyTimeoutMs = 5_000;

export function openDatabase(path: string, options: OpenOptions = {}): Connection {
  const { readOnly = false, busyTimeoutMs = defaultBusyTimeoutMs } = options;
  return enhance(new DatabaseSync(path, { readOnly, timeout: busyTimeoutMs }));
}

/** SQLITE_IOERR_SHORT_READ: a page lies beyond the end of the file. */
const shortRead = 522;

/** Whether SQLite has thrown this because the file is not what it wrote. */
export function isDamage(thrown: unknown): boolean {
  const { sqliteCodeName = '', errcode } = thrown as { sqliteCodeName?: string; errcode?: number };
  return /^SQLITE_(CORRUPT|NOTADB)/.test(sqliteCodeName) || errcode === shortRead;
}
