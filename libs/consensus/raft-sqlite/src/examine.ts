// Reads a log's database and checks what is intact: the hard state, the newest complete snapshot, and the entries
// after it, each with its checksum. Everything else is reported as a fault. Never changes the file or throws because
// of damage.

import type { Keyring } from './keyring';
import type { Mark } from './commit-mark';
import { entryCrc, entryPlace, origin, type EntryRow, type LogEnd } from './entry-table';
import type { PackedEntry } from './packed-write';
import { RaftLogError } from './raft-log-error';
import { isBytes, type Connection } from './schema';
import { snapshotCrc, SnapshotTable, stages, type SnapshotRow } from './snapshot-table';
import { readState, type StateRow } from './state-row';

export interface Found {
  /** Empty if the file is intact. */
  readonly faults: readonly string[];
  readonly state: StateRow | null;
  /** The newest complete and intact snapshot. */
  readonly snapshot: SnapshotRow | null;
  /** The entry before the first one. */
  readonly anchor: LogEnd;
  readonly entries: readonly PackedEntry[];
  /** The decrypted data of the entries. */
  readonly bytes: Uint8Array<ArrayBuffer>;
  readonly end: LogEnd;
  /** The highest transaction number found in intact rows. */
  readonly sequence: number;
  /** True if no newer hard state can have been written. */
  readonly isStateNewest: boolean;
}

export const foundNothing: Omit<Found, 'faults'> = {
  state: null,
  snapshot: null,
  anchor: origin,
  entries: [],
  bytes: new Uint8Array(0),
  end: origin,
  sequence: 0,
  isStateNewest: false,
};

/** `connection` must have all tables. */
export function examine(connection: Connection, keyring: Keyring, mark: Mark | null): Found {
  const faults: string[] = [];
  const attempt = <T>(otherwise: T, read: () => T): T => {
    try {
      return read();
    } catch (thrown) {
      faults.push(faultAfter(faults, thrown));
      return otherwise;
    }
  };
  const structure = attempt('unreadable', () =>
    connection.pragma('quick_check(1)', { simple: true }),
  );
  if (structure !== 'ok') faults.push(`SQLite's structure is damaged: ${String(structure)}`);
  const state = attempt(null, () => readState(connection));
  if (state === null) faults.push('the hard state is missing or damaged');
  const snapshot = attempt(null, () => newestWhole(connection, keyring, faults));
  const anchor = snapshot === null ? origin : anchorOf(snapshot);
  const log = readEntries({ connection, keyring, anchor, faults });
  const sequence = Math.max(state?.written ?? 0, log.end.written, snapshot?.written ?? 0);
  const lastWritten = attempt(0, () => lastRowsNumber(connection));
  const seen = Math.max(state?.written ?? 0, lastWritten);
  const isStateNewest = state !== null && mark !== null && seen >= mark.sequence;
  const found = { state, snapshot, anchor, ...log, sequence, isStateNewest };
  if (faults.length === 0) faults.push(...contradictions(found, mark));
  return { faults, ...found };
}

/** Number of the transaction that wrote the last row of the log, even if it follows a damaged one. 0 if unknown. */
function lastRowsNumber(connection: Connection): number {
  const last = connection.prepare('SELECT * FROM entry ORDER BY log_index DESC LIMIT 2');
  const [row, before] = last.all() as EntryRow[];
  if (row === undefined || before === undefined) return 0;
  return entryCrc(row, before.crc) === row.crc ? row.written : 0;
}

export function anchorOf({ log_index: index, entry_crc: crc, written }: SnapshotRow): LogEnd {
  return { index, crc, written };
}

/** SQLite's message if the file is damaged. Rethrows other errors. */
export function faultOf(thrown: unknown): string {
  const error = RaftLogError.from(thrown);
  const cause = String(error.facts['cause'] ?? '');
  // The log has no number that JavaScript can't hold, unless a bit of it was changed.
  const isDamage =
    error.code === 'log_corrupt' ||
    /^SQLITE_(ERROR|READONLY|MISMATCH|CONSTRAINT)/.test(cause) ||
    cause === 'ERR_OUT_OF_RANGE';
  if (isDamage || error.isRefusal || thrown instanceof SyntaxError) return error.reason;
  throw error;
}

/** A damaged page can yield rows with values of other types. SQLite's own check has then found a fault before. */
function faultAfter(faults: readonly string[], thrown: unknown): string {
  const isOfType = (thrown as Error).name === 'TypeError';
  return isOfType && faults.length > 0 ? 'a row has a value of the wrong type' : faultOf(thrown);
}

function newestWhole(
  connection: Connection,
  keyring: Keyring,
  faults: string[],
): SnapshotRow | null {
  const table = new SnapshotTable(connection, keyring);
  const rows = table.rows() as (SnapshotRow & { crc: number })[];
  const trusted = rows.filter((row) => {
    const isWhole = snapshotCrc(row) === row.crc;
    if (!isWhole) faults.push(`the record of snapshot ${row.number} is damaged`);
    return isWhole && row.stage === stages.complete;
  });
  for (const row of trusted.sort((one, other) => other.log_index - one.log_index)) {
    const fault = chunkFault(table, row);
    if (fault === null) return row;
    faults.push(fault);
  }
  return null;
}

function chunkFault(table: SnapshotTable, row: SnapshotRow): string | null {
  let at = 0;
  let crc = 0;
  try {
    while (at < row.size) {
      const chunk = table.chunk(row, at, crc);
      at += chunk.data.length;
      crc = chunk.crc;
    }
  } catch (thrown) {
    return faultOf(thrown);
  }
  return at === row.size && crc === row.chain
    ? null
    : `snapshot ${row.number} has the wrong length or checksum`;
}

interface Chain {
  readonly connection: Connection;
  readonly keyring: Keyring;
  readonly anchor: LogEnd;
  readonly faults: string[];
}

/** The entries after the anchor, up to the first that doesn't match. */
function readEntries({ connection, keyring, anchor, faults }: Chain) {
  const entries: PackedEntry[] = [];
  const chunks: Uint8Array[] = [];
  let from = 0;
  let end = anchor;
  try {
    const rows = connection
      .prepare('SELECT * FROM entry WHERE log_index > ? ORDER BY log_index')
      .iterate(anchor.index) as IterableIterator<EntryRow>;
    for (const row of rows) {
      const { log_index: index, term, kind, written, crc, key } = row;
      const follows = index === end.index + 1 && entryCrc(row, end.crc) === crc;
      const data =
        follows && isBytes(row.data)
          ? keyring.open(key, () => entryPlace(index, term, kind), row.data)
          : null;
      if (data === null) {
        faults.push(`entry ${end.index + 1} is missing or damaged`);
        break;
      }
      chunks.push(data);
      entries.push({ index, term, kind, from, length: data.length });
      from += data.length;
      end = { index, crc, written };
    }
  } catch (thrown) {
    faults.push(faultAfter(faults, thrown));
  }
  return { entries, bytes: joined(chunks, from), end };
}

function joined(chunks: readonly Uint8Array[], length: number): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(length);
  let at = 0;
  for (const chunk of chunks) {
    bytes.set(chunk, at);
    at += chunk.length;
  }
  return bytes;
}

/** Finds losses that checksums can't show: every row is intact, but rows are missing. */
function contradictions(found: Omit<Found, 'faults'>, mark: Mark | null): string[] {
  const { state, end, sequence } = found;
  if (state === null) return [];
  const faults: string[] = [];
  const isBeforeState = state.written >= end.written;
  if (isBeforeState && (state.last_index !== end.index || state.last_crc !== end.crc)) {
    faults.push(`the log ends at ${end.index}, not at ${state.last_index}`);
  }
  // Entries were durable before they were committed.
  if (state.committed > end.index) {
    faults.push(`the log ends at ${end.index}, but ${state.committed} was committed`);
  }
  if (mark !== null && mark.sequence > sequence) {
    faults.push(`writes ${sequence + 1} to ${mark.sequence} are missing`);
  }
  const isAtMark = mark !== null && mark.sequence === sequence;
  if (isAtMark && (mark.lastIndex !== end.index || mark.lastCrc !== end.crc)) {
    faults.push(`the log ends at ${end.index}, not at ${mark.lastIndex}`);
  }
  return faults;
}
