// Replaces a database: writes and flushes the new one beside it, then renames both. A crash at any point is safe. The
// old database is kept for a while.

import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { moveFile, syncFile, syncFolder } from '@skein/machine';
import { encodeIdentity, writeSidecar, type Identity } from './identity';
import { createTables, logFileName, openConnection, type Connection } from './schema';
import { initialState, stateWriter, type StateRow } from './state-row';

export const freshName = `${logFileName}.fresh`;
const keptAside = 2;

export interface FreshContent {
  readonly identity: Identity;
  readonly state: Partial<StateRow>;
  /** Fills the tables. Called outside of a transaction. */
  readonly fill?: (connection: Connection) => void;
}

/**
 * Creates one flushed file without a write-ahead log. Throws `directory_in_use` if another process is doing the same.
 */
export function buildFresh(directory: string, { identity, state, fill }: FreshContent): void {
  const path = join(directory, freshName);
  for (const end of ['', '-wal', '-shm', '-journal']) rmSync(`${path}${end}`, { force: true });
  const connection = openConnection(path);
  try {
    connection.exec('BEGIN IMMEDIATE');
    createTables(connection);
    const line = encodeIdentity({ ...identity, replacing: null });
    connection.prepare('INSERT INTO identity (only, line) VALUES (1, ?)').run(line);
    stateWriter(connection)({ ...initialState, ...state });
    connection.exec('COMMIT');
    fill?.(connection);
    connection.pragma('wal_checkpoint(TRUNCATE)');
  } finally {
    connection.close();
  }
  syncFile(path);
  syncFolder(directory);
}

/**
 * Makes the new file the log. `identity.replacing` contains the reason; once it is on disk, every start continues an
 * interrupted replacement. Returns the path of the old file, or an empty text.
 */
export function putInPlace(directory: string, identity: Identity): string {
  writeSidecar(directory, identity);
  return finishReplacing(directory, identity);
}

export function finishReplacing(directory: string, identity: Identity): string {
  const aside = existsSync(join(directory, freshName)) ? replace(directory) : '';
  writeSidecar(directory, {
    ...identity,
    replacing: null,
    generation: identity.generation + 1,
  });
  return aside;
}

function replace(directory: string): string {
  const aside = setAside(directory);
  moveFile(join(directory, freshName), join(directory, logFileName));
  return aside;
}

/** Rename the write-ahead log first: it must never be applied to the new file. */
function setAside(directory: string): string {
  const log = join(directory, logFileName);
  const earlier = asideNumbers(directory);
  const number = (earlier.at(-1) ?? 0) + 1;
  const name = `${logFileName}.damaged-${number}`;
  let isThere = false;
  for (const end of ['-wal', '-shm', '-journal', '']) {
    if (!existsSync(`${log}${end}`)) continue;
    moveFile(`${log}${end}`, join(directory, `${name}${end}`));
    isThere = true;
  }
  if (!isThere) return '';
  for (const old of earlier.slice(0, Math.max(0, earlier.length + 1 - keptAside))) {
    const path = join(directory, `${logFileName}.damaged-${old}`);
    for (const end of ['-wal', '-shm', '-journal', '']) rmSync(`${path}${end}`, { force: true });
  }
  return name;
}

function asideNumbers(directory: string): number[] {
  const prefix = `${logFileName}.damaged-`;
  const found = readdirSync(directory).filter((name) => name.startsWith(prefix));
  const numbers = found.map((name) => Number.parseInt(name.slice(prefix.length), 10));
  return [...new Set(numbers)].sort((one, other) => one - other);
}
