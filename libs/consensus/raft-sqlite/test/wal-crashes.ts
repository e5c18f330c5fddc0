// Simulates crashes, for tests: copies a log's directory as it would be if the machine had stopped after or during any
// transaction in the write-ahead log.

import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { markName } from '../src/commit-mark';
import { copyOf } from './written-log';
import { logFileName } from '../src/schema';

const headerBytes = 32;
const frameHeaderBytes = 24;

/** Lengths of the write-ahead log before the first and after each transaction since it was last reused. */
export function transactionEnds(wal: Uint8Array): number[] {
  const view = new DataView(wal.buffer, wal.byteOffset, wal.byteLength);
  const frameBytes = frameHeaderBytes + view.getUint32(8);
  const salt = view.getBigUint64(16);
  const ends = [headerBytes];
  for (let at = headerBytes; at + frameBytes <= wal.length; at += frameBytes) {
    if (view.getBigUint64(at + 8) !== salt) break;
    const isCommit = view.getUint32(at + 4) !== 0;
    if (isCommit) ends.push(at + frameBytes);
  }
  return ends;
}

/**
 * Copies `directory`, whose log is open or was left by a crash, to `to`, and truncates the write-ahead log to
 * `length`. Omits the mark, which would show the missing writes as a loss.
 */
export function crashedAt(directory: string, to: string, length: number): string {
  rmSync(to, { recursive: true, force: true });
  copyOf(directory, to);
  rmSync(join(to, markName), { force: true });
  const wal = join(to, `${logFileName}-wal`);
  writeFileSync(wal, readFileSync(wal).subarray(0, length));
  return to;
}

export function walOf(directory: string): Uint8Array {
  return readFileSync(join(directory, `${logFileName}-wal`));
}
