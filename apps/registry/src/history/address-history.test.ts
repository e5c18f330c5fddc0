// Answers about an address while the history is incomplete.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { Deadline, silentLogger, type RequestContext } from '@skein/messaging';
import { FreshView } from '@skein/registry';
import { createMemoryStore } from '@skein/store-client/test';
import { systemTime } from '@skein/machine';
import { AddressHistory } from './address-history';
import type { HistoryStore } from './history-store';
import { historyIn } from '../../test/same-thread';

let folder: string;
let store: HistoryStore;
const view = new FreshView({
  store: createMemoryStore(),
  time: systemTime,
  logger: silentLogger,
});
const context = { deadline: Deadline.after(1_000) } as RequestContext;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'skein-history-'));
  store = historyIn(join(folder, 'history.db'));
});
afterEach(async () => {
  await store.close();
  rmSync(folder, { recursive: true, force: true });
});

const writtenUpTo = (isWritten: boolean) => ({ reached: async () => isWritten, written: 7 });
const ask = (isWritten: boolean) =>
  new AddressHistory({ view, store, writer: writtenUpTo(isWritten), fault: () => undefined }).of(
    { address: '10.1.0.2' },
    context,
  );

it('reports that the history is incomplete, instead of an address without holders', async () => {
  await expect(ask(false)).rejects.toMatchObject({ code: 'unavailable', facts: { seen: 7 } });
});

it('reports an address without holders if the history is complete', async () => {
  await expect(ask(true)).rejects.toMatchObject({ code: 'address_not_found' });
});

it('names a full disk before the request times out', async () => {
  const waits: number[] = [];
  const reached = async (_: number, waitMs: number) => waits.push(waitMs) === 0;
  const fault = () => 'the disk of /data is full';
  const history = new AddressHistory({ view, store, writer: { reached, written: 7 }, fault });
  const deadline = Deadline.after(5_000, () => 0);
  await expect(history.of({ address: '10.1.0.2' }, { deadline } as RequestContext)).rejects.toThrow(
    'The registry cannot record history: the disk of /data is full',
  );
  expect(waits).toEqual([4_500]);
});
