// Calls that fail in the history's thread, and the end of an idle thread.

import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { MessagePort } from 'node:worker_threads';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { openDatabase, systemTime } from '@skein/machine';
import { silentLogger } from '@skein/messaging';
import { gapEvent, type HistoryBatch } from './history-batch';
import type { HistoryStore } from './history-store';
import { connectHistory, idleMs } from './history-thread';
import { HistoryTrimmer } from './history-trimmer';
import { sameThread } from '../../test/same-thread';

const events = [gapEvent(1, { revision: 7, at: 7_000 })];
const batch: HistoryBatch = { through: 7, opened: [], closed: [], named: [], events };
let file: string;
let store: HistoryStore;
let replacements: string[];
let threads: MessagePort[];
let timers: Map<() => void, number>;

beforeEach(() => {
  file = join(mkdtempSync(join(tmpdir(), 'skein-history-')), 'registry.db');
  replacements = [];
  threads = [];
  timers = new Map();
  store = connectHistory({
    path: file,
    start: (path) => {
      const thread = sameThread(path);
      threads.push(thread);
      return thread;
    },
    time: { after: (ms, action) => (timers.set(action, ms), () => void timers.delete(action)) },
    onReplaced: (reason) => replacements.push(reason),
  });
});
afterEach(async () => {
  await store.close();
  rmSync(join(file, '..'), { recursive: true, force: true });
});

async function endIdleThread(): Promise<void> {
  expect([...timers.values()]).toEqual([idleMs]);
  const closed = once(threads.at(-1)!, 'close');
  for (const action of [...timers.keys()]) action();
  await closed;
}

it('ends an idle thread, and starts another for the next call', async () => {
  await store.write([batch]);
  const closed = endIdleThread();
  // This call comes while the first thread still closes the file.
  expect(await store.progress()).toBe(7);
  await closed;
  expect([threads.length, replacements]).toEqual([2, []]);
});

it('starts no thread for the trimmer or the metrics while nothing has changed', async () => {
  const limits = { maxAgeMs: Infinity, maxBytes: Infinity, clusterMaxAgeMs: async () => 0 };
  const trimmer = new HistoryTrimmer({ ...limits, store, time: systemTime, logger: silentLogger });
  await trimmer.trim();
  await endIdleThread();
  await trimmer.trim();
  const bytes = await store.bytes();
  expect(threads).toHaveLength(1);
  const large = { ...events[0]!, body: { text: 'x'.repeat(100_000) } };
  await store.write([{ ...batch, events: [large] }]);
  expect(await store.bytes()).toBeGreaterThan(bytes);
});

it('has the history rebuilt if its file was deleted while no thread ran', async () => {
  await store.write([batch]);
  await endIdleThread();
  rmSync(file);
  await expect(store.write([batch])).rejects.toMatchObject({ code: 'unavailable' });
  expect(replacements).toEqual(['the file was deleted']);
  expect(await store.progress()).toBe(0);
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
