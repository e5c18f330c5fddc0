// Opens the history's database, and moves a damaged one out of the way.

import { existsSync, rmSync, statSync } from 'node:fs';
import { moveFile, openDatabase, type Connection } from '@skein/machine';
import { migrate } from './migrations';

/** SQLite's default. */
const pageBytes = 4_096;

/** Creates the database or migrates it. Throws if a migration does not match or the file is damaged. */
export function openHistoryFile(path: string): Connection {
  if (endsInsidePage(path)) {
    throw Object.assign(new Error('the file is truncated'), { sqliteCodeName: 'SQLITE_CORRUPT' });
  }
  const database = openDatabase(path);
  try {
    // Has an effect only on a new file. Older ones reuse their free pages, but do not shrink.
    database.pragma('auto_vacuum = INCREMENTAL');
    database.pragma('journal_mode = WAL');
    database.pragma('synchronous = NORMAL');
    // 16 MB: most of the indexes of 50,000 endpoints.
    database.pragma('cache_size = -16000');
    migrate(database);
    return database;
  } catch (error) {
    database.close();
    throw error;
  }
}

/** Without a write-ahead log, a file consists of whole pages. SQLite would read zeros for the missing part of the last one. */
function endsInsidePage(path: string): boolean {
  const sizeOf = (each: string): number => statSync(each, { throwIfNoEntry: false })?.size ?? 0;
  return sizeOf(`${path}-wal`) === 0 && sizeOf(path) % pageBytes !== 0;
}

/** Keeps only the latest damaged file. The write-ahead log goes first: it must never be applied to a new file. */
export function setAside(path: string): void {
  for (const end of ['-wal', '-shm', '']) {
    rmSync(`${path}.damaged${end}`, { force: true });
    if (existsSync(`${path}${end}`)) moveFile(`${path}${end}`, `${path}.damaged${end}`);
  }
}
