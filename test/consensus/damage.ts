// Damages the files of a stopped replica, as a faulty disk would.

import { existsSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { openDatabase } from '@skein/machine';
import { logFileName } from '@skein/raft-sqlite';

/** Size of the header of an SQLite write-ahead log, and below, of a database page. */
const walHeader = 32;
const pageBytes = 4_096;

const log = (directory: string): string => join(directory, logFileName);
const wal = (directory: string): string => `${log(directory)}-wal`;

/** Flips random bits in the database and its write-ahead log. */
export function flipBits(directory: string, count: number): void {
  const files = [log(directory), wal(directory)].filter((path) => existsSync(path));
  const sizes = files.map((path) => statSync(path).size);
  const total = sizes.reduce((sum, size) => sum + size, 0);
  const contents = files.map((path) => readFileSync(path));
  for (let done = 0; done < count;) {
    let place = Math.floor(Math.random() * total);
    const file = sizes.findIndex((size) => (place -= size) < 0);
    const bytes = contents[file];
    const at = place + (sizes[file] ?? 0);
    // Zeros may belong to an unused page.
    if (bytes === undefined || bytes[at] === 0) continue;
    bytes[at] = (bytes[at] ?? 0) ^ (1 << Math.floor(Math.random() * 8));
    done += 1;
  }
  files.forEach((path, n) => writeFileSync(path, contents[n] ?? ''));
}

export function removeDatabase(directory: string): void {
  for (const end of ['', '-wal', '-shm']) rmSync(`${log(directory)}${end}`, { force: true });
}

/** Overwrites the first frames with zeros. SQLite then ignores all frames after them. */
export function damageWal(directory: string): void {
  const bytes = readFileSync(wal(directory));
  bytes.fill(0, walHeader + 24, Math.min(bytes.length, walHeader + 24 + 4 * pageBytes));
  writeFileSync(wal(directory), bytes);
}

export function damageHardState(directory: string): void {
  change(directory, 'UPDATE state SET term = term - 1');
}

export function damageEntry(directory: string): void {
  change(
    directory,
    "UPDATE entry SET data = x'00' WHERE log_index = (SELECT (min(log_index) + max(log_index)) / 2 FROM entry)",
  );
}

export function damageSnapshot(directory: string): void {
  change(
    directory,
    'UPDATE chunk SET data = zeroblob(length(data)) WHERE place = (SELECT min(place) FROM chunk)',
  );
}

function change(directory: string, sql: string): void {
  const database = openDatabase(log(directory));
  const { changes } = database.prepare(sql).run();
  database.close();
  if (changes === 0) throw new Error(`nothing to damage: ${sql}`);
}
