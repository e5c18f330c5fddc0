// Copies the intact part of a damaged log to a new file. The replica may have lost a vote or an acknowledged entry,
// so it neither votes nor counts until it has recovered.

import type { Mark } from './commit-mark';
import type { Found } from './examine';
import type { Connection } from './schema';
import {
  chunkPlace,
  plainLength,
  snapshotCrc,
  type ChunkRow,
  type SnapshotRow,
} from './snapshot-table';
import { initialState, recovery, type StateRow } from './state-row';
import type { FreshContent } from './replacement';

const entriesPerTransaction = 1_000;
const chunksPerTransaction = 16;

/**
 * Copies rows as they are stored, encrypted or not, so that their checksums stay valid. Reads them as `examine` did: in a
 * damaged table, a search by key and a scan can find different rows.
 */
export function copyFound(
  damaged: Connection | null,
  found: Omit<Found, 'faults'>,
  mark: Mark | null,
): Omit<FreshContent, 'identity'> {
  const fill = (fresh: Connection) => {
    if (damaged === null) return;
    copySnapshot(damaged, fresh, found);
    copyEntries(damaged, fresh, found);
  };
  return { state: stateAfterDamage(found, mark), fill };
}

function stateAfterDamage(found: Omit<Found, 'faults'>, mark: Mark | null): StateRow {
  const { state, snapshot, entries, end, sequence, isStateNewest } = found;
  // Terms never decrease within the log.
  const lastTerm = Math.max(snapshot?.term ?? 0, entries.at(-1)?.term ?? 0);
  const kept = state ?? { ...initialState, term: lastTerm, committed: snapshot?.log_index ?? 0 };
  return {
    ...kept,
    term: Math.max(kept.term, lastTerm),
    // Entries that are missing can't count as committed here.
    committed: Math.min(kept.committed, end.index),
    recovering: isStateNewest ? recovery.entriesLost : recovery.voteLost,
    written: Math.max(sequence, mark?.sequence ?? 0) + 1,
    last_index: end.index,
    last_crc: end.crc,
  };
}

function copySnapshot(damaged: Connection, fresh: Connection, { snapshot }: Omit<Found, 'faults'>) {
  if (snapshot === null) return;
  const { number } = snapshot;
  const insert = fresh.prepare('INSERT INTO chunk (place, key, crc, data) VALUES (?, ?, ?, ?)');
  inTransactions(
    fresh,
    chunksPerTransaction,
    chunksOf(damaged, snapshot),
    ({ place, key, crc, data }) => insert.run(place, key, crc, data),
  );
  const { log_index, term, configuration, size, stage, chain, entry_crc, written } = snapshot;
  const values = [log_index, term, configuration, size, stage, chain, entry_crc, written];
  fresh
    .prepare('INSERT INTO snapshot VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)')
    .run(number, ...values, snapshotCrc(snapshot));
}

function* chunksOf(damaged: Connection, { number, size }: SnapshotRow): Generator<ChunkRow> {
  const read = damaged.prepare('SELECT * FROM chunk WHERE place = ?');
  for (let at = 0; at < size;) {
    const row = read.get(chunkPlace(number, at)) as ChunkRow;
    yield row;
    at += plainLength(row.key, row.data.length);
  }
}

function copyEntries(damaged: Connection, fresh: Connection, found: Omit<Found, 'faults'>) {
  // The table may be missing too.
  if (found.entries.length === 0) return;
  const read = damaged.prepare(
    'SELECT * FROM entry WHERE log_index > ? ORDER BY log_index LIMIT ?',
  );
  const rows = read.iterate(found.anchor.index, found.entries.length);
  const insert = fresh.prepare(
    'INSERT INTO entry VALUES (@log_index, @term, @kind, @written, @key, @crc, @data)',
  );
  inTransactions(fresh, entriesPerTransaction, rows, (row) => insert.run(row));
}

function inTransactions<T>(
  connection: Connection,
  limit: number,
  items: Iterable<T>,
  act: (item: T) => void,
): void {
  let count = 0;
  for (const item of items) {
    if (count % limit === 0) connection.exec('BEGIN IMMEDIATE');
    act(item);
    count += 1;
    if (count % limit === 0) connection.exec('COMMIT');
  }
  if (count % limit !== 0) connection.exec('COMMIT');
}
