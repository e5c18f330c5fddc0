// A replica whose history has reached a limit, has a gap or is damaged, with a store in memory.

import {
  closeSync,
  cpSync,
  mkdtempSync,
  openSync,
  rmSync,
  statSync,
  truncateSync,
  writeSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { keys, SkeinError } from '@skein/contracts';
import { Deadline, silentLogger, type Messenger, type RequestContext } from '@skein/messaging';
import { createMemoryStore, type MemoryStore } from '@skein/store-client/test';
import { systemTime } from '@skein/machine';
import { endpointRecord } from '../../../../libs/registry/test/records';
import { ReplicaState } from '../replica-state';
import { AddressHistory } from './address-history';
import type { HistoryLimits } from './history-trimmer';
import { sameThread } from '../../test/same-thread';

const address = '10.1.0.2';
const addressKey = keys.address('n1', '4-0a010002');
const dayMs = 86_400_000;

let dataDir: string;
let file: string;
let now: number;
let clusterHistoryMs: number | undefined;
let store: MemoryStore;
let replica: ReplicaState;

beforeEach(() => {
  dataDir = mkdtempSync(join(tmpdir(), 'skein-history-'));
  file = join(dataDir, 'registry.db');
  now = dayMs;
  clusterHistoryMs = undefined;
  store = createMemoryStore({ now: () => now });
});
afterEach(async () => {
  await replica.close();
  rmSync(dataDir, { recursive: true, force: true });
});

async function start(limits: Partial<HistoryLimits> = {}): Promise<void> {
  const request = async (): Promise<object> => {
    if (clusterHistoryMs === undefined) throw new SkeinError('unavailable', 'No manager answers');
    return { historyMs: clusterHistoryMs };
  };
  replica = await ReplicaState.open({
    historyThread: sameThread,
    store,
    dataDir,
    logger: silentLogger,
    time: { ...systemTime, wallMs: () => now },
    messenger: { request, publishEvent: () => undefined } as unknown as Messenger,
    historyLimits: { maxAgeMs: 365 * dayMs, maxBytes: 2 ** 30, ...limits },
  });
  await replica.start();
  await written();
}

async function written(): Promise<void> {
  expect(await replica.writer.reached(store.revision, 20_000)).toBe(true);
}

/** One revision, in which the endpoint gets the address, or is detached. */
async function commit(endpointId: string, state: 'held' | 'resting'): Promise<number> {
  const cause = { request: `request-${endpointId}`, at: now };
  const record = { address, networkId: 'n1', state, kind: 'endpoint', endpointId, cause };
  const key = keys.endpoint('n1', endpointId);
  const value = JSON.stringify(endpointRecord(endpointId, 'n1', 'h1'));
  const { revision } = await store.txn({
    success: [
      { type: 'put', key: addressKey, value: JSON.stringify(record) },
      state === 'held' ? { type: 'put', key, value } : { type: 'delete', key },
    ],
  });
  return revision;
}

/** Endpoint `e<n>` holds the address for the first half of day n. */
async function churn(from: number, to: number): Promise<void> {
  for (let day = from; day <= to; day += 1) {
    now = day * dayMs;
    await commit(`e${day}`, 'held');
    now += dayMs / 2;
    await commit(`e${day}`, 'resting');
  }
}

function show(at: { atTime?: number; atRevision?: number; address?: string } = {}) {
  const { view, history, writer } = replica;
  const context = { deadline: Deadline.after(10_000) } as RequestContext;
  return new AddressHistory({ view, store: history, writer, fault: () => undefined }).of(
    { address, ...at },
    context,
  );
}

/** The holder on that day, or the error's code. */
function holderOn(day: number): Promise<string | null | undefined> {
  return show({ atTime: day * dayMs + 1 }).then(
    ({ holders }) => holders[0]?.endpointId,
    (thrown: unknown) => SkeinError.from(thrown).code,
  );
}

describe('limits', () => {
  it.each([
    ['its own', 10, undefined],
    ['its own, which is lower', 10, 15],
    ["the cluster's", 15, 10],
  ])('remove history that is older than %s, and say so', async (_, ownDays, clusterDays) => {
    clusterHistoryMs = clusterDays && clusterDays * dayMs;
    await start({ maxAgeMs: ownDays * dayMs });
    await churn(1, 20);
    now = 21 * dayMs;
    await written();
    await replica.trimmer.trim();
    expect([await holderOn(10), await holderOn(11)]).toEqual(['revision_compacted', 'e11']);
    await expect(show({ atRevision: 19 })).rejects.toThrow(
      'the history is missing before 1970-01-11T12:00:00.000Z (revision 20)',
    );
    const gap = { fromRevision: 1, throughRevision: 20, until: 10.5 * dayMs };
    expect(await show()).toMatchObject({ past: { length: 10 }, missing: [gap] });
    await expect(show({ address: '10.1.0.3' })).rejects.toMatchObject({
      code: 'address_not_found',
      message: expect.stringContaining('holders are unknown'),
    });
    expect(await replica.history.events({ from: 1, limit: 2 })).toMatchObject([
      { type: 'history.gap', revision: 20 },
      { type: 'endpoint.attached', subject: 'e11' },
    ]);
  });

  it('keep a current holder of any age', async () => {
    await start({ maxAgeMs: dayMs });
    await commit('old', 'held');
    await store.put({
      key: keys.endpoint('n1', 'new'),
      value: JSON.stringify(endpointRecord('new', 'n1', 'h1')),
    });
    now = 100 * dayMs;
    await written();
    await replica.trimmer.trim();
    expect(await show({ atRevision: 1 })).toMatchObject({
      holders: [{ endpointId: 'old' }],
      missing: [{ throughRevision: 2 }],
    });
  });

  it('keep the file at its size, with the newest history', async () => {
    const maxBytes = 2 ** 20;
    // Without the limit at first: on a busy machine, the trimmer's timer would fire before the file is full.
    await start({ maxAgeMs: Infinity });
    await churn(1, 10_000);
    await written();
    // More holders have followed than an answer lists.
    expect(await holderOn(5)).toBe('e5');
    expect(await replica.history.bytes()).toBeGreaterThan(4 * maxBytes);
    await replica.close();
    await start({ maxBytes, maxAgeMs: Infinity });
    await replica.trimmer.trim();
    expect([await holderOn(5), await holderOn(9_500)]).toEqual(['revision_compacted', 'e9500']);
    await replica.close();
    expect(statSync(file).size).toBeLessThanOrEqual(maxBytes);
    await start();
  });
});

describe('changes that the store compacted while the replica was stopped', () => {
  it('are unknown, and so is the end of a holding among them', async () => {
    await start();
    await churn(1, 2);
    now = 3 * dayMs;
    await commit('e3', 'held');
    await written();
    await replica.close();
    await commit('e3', 'resting');
    await churn(4, 6);
    store.compact(store.revision);
    await start();
    await churn(7, 7);
    await written();
    expect(await Promise.all([2, 5, 7].map(holderOn))).toEqual(['e2', 'revision_compacted', 'e7']);
    expect((await show()).missing).toEqual([
      { fromRevision: 6, throughRevision: 12, since: 3 * dayMs, until: 6.5 * dayMs },
    ]);
  });

  it('include a holder that a restore has brought back', async () => {
    await start();
    await commit('back', 'held');
    await commit('back', 'resting');
    await written();
    await replica.close();
    store = createMemoryStore({ now: () => now });
    await commit('back', 'held');
    for (let bump = 0; bump < 9; bump += 1) await store.put({ key: 'bump', value: '' });
    store.compact(store.revision);
    await start();
    expect(await show()).toMatchObject({
      holders: [{ endpointId: 'back', sinceRevision: 10 }],
      past: [{ endpointId: 'back', untilRevision: 2 }],
    });
  });
});

describe('a damaged file', () => {
  async function fill(): Promise<void> {
    await start();
    await churn(1, 300);
    now = 301 * dayMs;
    await commit('e301', 'held');
    await written();
    store.compact(580);
  }

  it.each([0.999, 0.9, 0.5, 0])('that is cut to %d of its length is replaced', async (part) => {
    await fill();
    await replica.close();
    truncateSync(file, Math.floor(statSync(file).size * part));
    await start();
    expect([await holderOn(5), await holderOn(301)]).toEqual(['revision_compacted', 'e301']);
  });

  it('has the current holders after its write-ahead log was cut', async () => {
    await fill();
    const crashed = join(dataDir, 'crashed');
    for (const end of ['', '-wal']) cpSync(`${file}${end}`, `${crashed}${end}`);
    await replica.close();
    for (const end of ['', '-wal']) cpSync(`${crashed}${end}`, `${file}${end}`);
    truncateSync(`${file}-wal`, Math.floor(statSync(`${file}-wal`).size / 2));
    await start();
    expect(await holderOn(301)).toBe('e301');
  });

  it('is replaced when a request finds the damage', async () => {
    await fill();
    await replica.close();
    await start();
    const { size } = statSync(file);
    const handle = openSync(file, 'r+');
    writeSync(handle, Buffer.alloc(size / 2), 0, size / 2, size / 2);
    closeSync(handle);
    await expect(show()).rejects.toMatchObject({ code: 'unavailable' });
    await written();
    await commit('e301', 'resting');
    await churn(302, 302);
    await written();
    expect([await holderOn(5), await holderOn(302)]).toEqual(['revision_compacted', 'e302']);
  });
});
