// Damages the files of a stopped replica, as a faulty disk would.

import { randomInt } from 'node:crypto';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { openDatabase } from '@skein/machine';
import { logFileName } from '@skein/raft-sqlite';

/** Size of the header of an SQLite write-ahead log, and below, of the header of a frame and of a database page. */
const walHeader = 32;
const frameHeader = 24;
const pageBytes = 4_096;

const log = (directory: string): string => join(directory, logFileName);
const wal = (directory: string): string => `${log(directory)}-wal`;
const frameAt = (number: number): number => walHeader + number * (frameHeader + pageBytes);

/**
 * Flips random bits in the database and its write-ahead log. Many bytes of both are no longer in use, and damage to them
 * needs no repair. So one of the bits is always in a frame that is in use.
 */
export function flipBits(directory: string, count: number): void {
  const database = readFileSync(log(directory));
  const frames = readFileSync(wal(directory));
  const flip = (bytes: Buffer, at: number): void => {
    bytes[at] = bytes.readUInt8(at) ^ (1 << randomInt(8));
  };
  flip(frames, frameAt(Math.floor(framesInUse(frames) / 2)) + frameHeader + randomInt(pageBytes));
  for (let done = 1; done < count;) {
    const place = randomInt(database.length + frames.length);
    const [bytes, at] =
      place < database.length ? [database, place] : [frames, place - database.length];
    // Zeros may belong to an unused page.
    if (bytes[at] === 0) continue;
    flip(bytes, at);
    done += 1;
  }
  writeFileSync(log(directory), database);
  writeFileSync(wal(directory), frames);
}

/** After a checkpoint, SQLite writes from the start again. The frames since then repeat the salt of the header. */
function framesInUse(frames: Buffer): number {
  const salt = frames.subarray(16, 24);
  let count = 0;
  while (salt.equals(frames.subarray(frameAt(count) + 8, frameAt(count) + 16))) count += 1;
  return count;
}

export function removeDatabase(directory: string): void {
  for (const end of ['', '-wal', '-shm']) rmSync(`${log(directory)}${end}`, { force: true });
}

/** Overwrites the first frames with zeros. SQLite then ignores all frames after them. */
export function damageWal(directory: string): void {
  const bytes = readFileSync(wal(directory));
  bytes.fill(
    0,
    walHeader + frameHeader,
    Math.min(bytes.length, walHeader + frameHeader + 4 * pageBytes),
  );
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
