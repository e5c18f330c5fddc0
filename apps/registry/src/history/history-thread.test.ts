// Calls that fail in the history's thread.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { openDatabase } from '@skein/machine';
import { gapEvent, type HistoryBatch } from './history-batch';
import type { HistoryStore } from './history-store';
import { connectHistory } from './history-thread';
import { sameThread } from '../../test/same-thread';

const events = [gapEvent(1, { revision: 7, at: 7_000 })];
const batch: HistoryBatch = { through: 7, opened: [], closed: [], named: [], events };
let file: string;
let store: HistoryStore;
let replacements: string[];

beforeEach(() => {
  file = join(mkdtempSync(join(tmpdir(), 'skein-history-')), 'registry.db');
  replacements = [];
  store = connectHistory(sameThread(file), (reason) => replacements.push(reason));
});
afterEach(async () => {
  await store.close();
  rmSync(join(file, '..'), { recursive: true, force: true });
});

it('does not write a batch for a damaged file into the new one', async () => {
  writeFileSync(file, Buffer.alloc(4_096, 1));
  const refused = { status: 'rejected', reason: { code: 'unavailable' } };
  const answers = await Promise.allSettled([store.gaps(), store.write([batch])]);
  expect(answers).toMatchObject([refused, refused]);
  expect(replacements).toEqual([expect.stringContaining('not a database')]);
  expect(await store.progress()).toBe(0);
});

// With ROLLBACK, SQLite ends the transaction by itself, as on a full disk.
it.each(['ABORT', 'ROLLBACK'])('leaves nothing of a write that fails with %s', async (how) => {
  await store.progress();
  const other = openDatabase(file);
  other.exec(
    `CREATE TRIGGER fail BEFORE INSERT ON Progress BEGIN SELECT raise(${how}, 'no room'); END`,
  );
  await expect(store.write([batch])).rejects.toThrow('no room');
  expect(await store.gaps()).toEqual([]);
  other.exec('DROP TRIGGER fail');
  other.close();
  await store.write([batch]);
  expect(await store.gaps()).toEqual([{ fromRevision: 1, throughRevision: 7, until: 7_000 }]);
});
