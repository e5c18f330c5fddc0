// The history in a SQLite database.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { keys, type AddressRecord, type RevisionEvents } from '@skein/contracts';
import { silentLogger } from '@skein/messaging';
import { endpointRecord, hostRecord, networkRecord } from '../../../../libs/registry/test/records';
import type { HistoryStore } from './history-store';
import { HistoryWriter } from './history-writer';
import { historyIn } from '../../test/same-thread';

const sortable = '4-0a010002';
let folder: string;
let store: HistoryStore;
let writer: HistoryWriter;

async function open(): Promise<void> {
  store = historyIn(join(folder, 'history.db'));
  const networkName = (): string => 'web';
  const endpointName = (id: string): string => `name-of-${id}`;
  writer = new HistoryWriter({ store, logger: silentLogger, networkName, endpointName });
  await writer.open();
}

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'skein-history-'));
  await open();
});
afterEach(async () => {
  await writer.close();
  await store.close();
  rmSync(folder, { recursive: true, force: true });
});

function held(endpointId: string, fields: Partial<AddressRecord> = {}): AddressRecord {
  return {
    address: '10.1.0.2',
    networkId: 'n1',
    state: 'held',
    kind: 'endpoint',
    endpointId,
    host: 'h1',
    cause: { request: `request-${endpointId}`, at: 1 },
    ...fields,
  };
}

function kvOf(key: string, value: unknown, revision: number) {
  const text = value === null ? '' : JSON.stringify(value);
  return { key, value: text, createRevision: revision, modRevision: revision, version: 1 };
}

function put(revision: number, key: string, value: unknown, previous?: unknown): RevisionEvents {
  return {
    revision,
    at: revision * 1_000,
    events: [
      {
        type: value === null ? 'delete' : 'put',
        kv: kvOf(key, value, revision),
        ...(previous === undefined ? {} : { previous: kvOf(key, previous, revision - 1) }),
      },
    ],
  };
}

const addressKey = keys.address('n1', sortable);

async function write(...revisions: RevisionEvents[]): Promise<void> {
  writer.take(revisions);
  await writer.reached(revisions.at(-1)?.revision ?? 0, 2_000);
}

describe('history of addresses', () => {
  it('lists the holders of an address in order, with their requests and times', async () => {
    await write(
      put(1, addressKey, held('e1')),
      put(2, addressKey, held('e1', { state: 'resting' })),
      put(5, addressKey, held('e2')),
    );
    const [now, before] = await store.holdings({ sortable });
    expect(now).toEqual({
      address: '10.1.0.2',
      networkId: 'n1',
      network: 'web',
      kind: 'endpoint',
      endpointId: 'e2',
      endpointName: null,
      host: 'h1',
      request: 'request-e2',
      since: 5_000,
      sinceRevision: 5,
    });
    expect(before).toMatchObject({
      endpointId: 'e1',
      sinceRevision: 1,
      untilRevision: 2,
      until: 2_000,
    });
  });

  it('ignores a new record of the same holder', async () => {
    await write(put(1, addressKey, held('e1')), put(2, addressKey, held('e1', { bootId: 'b2' })));
    expect(await store.holdings({ sortable })).toHaveLength(1);
  });

  it('ends a holding when another endpoint gets the address directly', async () => {
    await write(put(1, addressKey, held('e1')), put(2, addressKey, held('e2')));
    const holdings = await store.holdings({ sortable });
    expect(holdings.map((each) => [each.endpointId, each.untilRevision])).toEqual([
      ['e2', undefined],
      ['e1', 2],
    ]);
  });

  it('adds the endpoint’s name when it is attached', async () => {
    const endpoint = endpointRecord('e1', 'n1', 'h1', { name: 'front' });
    await write(put(1, addressKey, held('e1')), put(2, keys.endpoint('n1', 'e1'), endpoint));
    expect((await store.holdings({ sortable }))[0]?.endpointName).toBe('front');
  });

  it('adds the name to a holding that is written already', async () => {
    await write(put(1, addressKey, held('e1')));
    await write(
      put(2, keys.endpoint('n1', 'e1'), endpointRecord('e1', 'n1', 'h1', { name: 'front' })),
    );
    expect((await store.holdings({ sortable }))[0]?.endpointName).toBe('front');
  });

  it('gives a holding the name that Docker tells after the attach, also a shared one', async () => {
    const key = keys.endpoint('n1', 'e1');
    const unnamed = endpointRecord('e1', 'n1', 'h1', { name: 'ep-d36fafd3' });
    const attached = put(2, key, unnamed);
    const described = (revision: number, fields: object) => {
      const { events, ...rest } = put(revision, key, { ...unnamed, ...fields });
      return {
        ...rest,
        events: events.map((event) => ({ ...event, previous: attached.events[0]!.kv })),
      };
    };
    await write(put(1, addressKey, held('e1')), attached);
    await write(
      described(3, { name: 'tmp_db' }),
      described(4, { shared: { name: 'db', aliases: [] } }),
    );
    expect((await store.holdings({ sortable }))[0]?.endpointName).toBe('db');
  });

  it('keeps revisions above 32 bits', async () => {
    const first = 2 ** 40;
    await write(put(first, addressKey, held('e1')), put(first + 1, addressKey, held('e2')));
    expect(await store.holdings({ sortable, atRevision: first })).toMatchObject([
      { sinceRevision: first, since: first * 1_000, untilRevision: first + 1 },
    ]);
    expect(await store.progress()).toBe(first + 1);
  });

  it('continues after a restart, and writes nothing twice', async () => {
    const all = [put(1, addressKey, held('e1')), put(3, addressKey, null)];
    await write(all[0]!);
    await writer.close();
    await store.close();
    await open();
    expect(writer.resumeAt).toBe(2);
    await write(...all);
    await write(...all);
    const holdings = await store.holdings({ sortable });
    expect(holdings).toHaveLength(1);
    expect(holdings[0]?.untilRevision).toBe(3);
  });

  it('ends and adds holdings after a gap, and records the gap', async () => {
    await write(put(1, addressKey, held('e1')));
    const other = keys.address('n1', '4-0a010003');
    writer.gap(9, 9_000, [kvOf(other, held('e7', { address: '10.1.0.3' }), 7)]);
    await writer.reached(9, 2_000);
    expect((await store.holdings({ sortable }))[0]?.untilRevision).toBe(9);
    expect((await store.holdings({ sortable: '4-0a010003' }))[0]?.endpointId).toBe('e7');
    expect((await store.events({ from: 1, prefix: 'history.', limit: 10 }))[0]?.body).toEqual({
      from: 2,
      through: 9,
    });
    expect(writer.resumeAt).toBe(10);
  });
});

describe('holdings that an earlier release did not record', () => {
  const missed = keys.address('n1', '4-0a010003');
  const addresses = [kvOf(missed, held('e7', { address: '10.1.0.3' }), 2)];

  it('are added once, at the revision of the comparison', async () => {
    await write(put(1, addressKey, held('e1')));
    expect(await store.isComplete()).toBe(false);
    writer.compareWith({ revision: 3, at: 3_000, addresses });
    // Revision 3 ends the recorded holding. Revision 4 is newer than the comparison.
    await write(put(3, addressKey, null), put(4, missed, held('e8', { address: '10.1.0.3' })));
    expect((await store.holdings({ sortable }))[0]).toMatchObject({ untilRevision: 3 });
    const [now, before] = await store.holdings({ sortable: '4-0a010003' });
    expect(now).toMatchObject({ endpointId: 'e8', sinceRevision: 4 });
    expect(before).toMatchObject({
      endpointId: 'e7',
      endpointName: 'name-of-e7',
      sinceRevision: 2,
      untilRevision: 4,
    });
    expect(await store.isComplete()).toBe(true);
  });

  it('are added even if there are no further events', async () => {
    await write(put(1, addressKey, held('e1')));
    writer.compareWith({ revision: 5, at: 5_000, addresses });
    writer.progress(5);
    await writer.reached(5, 2_000);
    expect((await store.holdings({ sortable }))[0]).toMatchObject({ untilRevision: 5 });
    expect(await store.holdings({ sortable: '4-0a010003' })).toHaveLength(1);
  });
});

describe('progress without events', () => {
  it('is written occasionally', async () => {
    writer.progress(999);
    await writer.reached(999, 1_000);
    expect(await store.progress()).toBe(0);
    writer.progress(1_000);
    await writer.reached(1_000, 1_000);
    expect(await store.progress()).toBe(1_000);
    expect(writer.resumeAt).toBe(1_001);
  });
});

describe('history of events', () => {
  it('contains the creation and removal of networks, endpoints and hosts', async () => {
    const network = networkRecord('n1', 'web');
    const endpoint = endpointRecord('e1', 'n1', 'h1');
    const down = hostRecord('h1', { state: 'down', reason: 'silent' });
    await write(
      put(1, keys.network('n1'), network),
      put(2, keys.host('h1'), hostRecord('h1')),
      put(3, keys.endpoint('n1', 'e1'), endpoint),
      put(4, keys.host('h1'), down, hostRecord('h1')),
      put(5, keys.host('h1'), hostRecord('h1', { bootId: 'boot-2' }), down),
      put(6, keys.endpoint('n1', 'e1'), null, endpoint),
      put(7, keys.host('h1'), null, hostRecord('h1')),
      put(8, keys.network('n1'), null, network),
    );
    const events = await store.events({ from: 1, limit: 100 });
    expect(events.map((event) => `${event.revision} ${event.type} ${event.subject}`)).toEqual([
      '1 network.created n1',
      '2 host.up h1',
      '3 endpoint.attached e1',
      '4 host.down h1',
      '5 host.up h1',
      '6 endpoint.detached e1',
      '7 host.removed h1',
      '8 network.deleted n1',
    ]);
    expect(events[3]?.body).toEqual({ revision: 4, at: 4_000, hostId: 'h1', reason: 'silent' });
    const hosts = await store.events({ from: 4, prefix: 'host.', limit: 2 });
    expect(hosts.map((event) => event.revision)).toEqual([4, 5]);
  });

  it.each(['HOST.', 'h_st.', '%'])('takes the prefix %s literally', async (prefix) => {
    await write(put(1, keys.host('h1'), hostRecord('h1')));
    expect(await store.events({ from: 1, prefix, limit: 10 })).toEqual([]);
  });

  it('ignores a record that is written again without changes', async () => {
    await write(put(1, keys.host('h1'), hostRecord('h1'), hostRecord('h1')));
    expect(await store.events({ from: 1, limit: 10 })).toEqual([]);
    expect(await store.progress()).toBe(1);
  });
});

describe('runs that a host reports late', () => {
  const place = { networkId: 'n1', addresses: ['10.1.0.2/24'] };
  const report = (revision: number, host: string, ...runs: object[]): RevisionEvents =>
    put(revision, keys.lastRuns, {
      host,
      request: 'r',
      runs: runs.map((run) => ({ ...place, ...run })),
    });
  const outage = [
    { endpointId: 'e1', until: 2_000 },
    { endpointId: 'e2', name: 'job', since: 3_000, until: 4_000 },
    { endpointId: 'e3', since: 5_000 },
  ];
  const periods = async (query: object = {}): Promise<string[]> =>
    (await store.holdings({ sortable, ...query })).map(
      (row) => `${row.endpointName ?? row.endpointId} ${row.since}-${row.until ?? ''}`,
    );

  beforeEach(() =>
    write(
      put(1, addressKey, held('e1')),
      report(8, 'h1', ...outage),
      put(9, addressKey, held('e3')),
    ),
  );

  it('correct the answers by time, and not those by revision (P8)', async () => {
    expect(await periods({ atTime: 3_500 })).toEqual(['job 3000-4000', 'e1 1000-2000']);
    expect(await periods({ atTime: 6_000 })).toEqual(['e3 5000-', 'job 3000-4000', 'e1 1000-2000']);
    expect(await periods({ atRevision: 8 })).toEqual(['e1 1000-9000']);
  });

  it('can be repeated, and get their end from a later outage', async () => {
    await write(report(20, 'h1', { endpointId: 'e3', until: 15_000 }), report(21, 'h1', ...outage));
    expect(await periods()).toEqual(['e3 5000-15000', 'job 3000-4000', 'e1 1000-2000']);
  });

  it('change no holding of another host', async () => {
    await write(report(20, 'h2', { endpointId: 'e3', until: 15_000 }));
    expect(await periods()).toContain('e3 5000-');
  });

  it('are removed with the old history', async () => {
    await store.removeOldest(Infinity, Infinity);
    expect(await periods()).toEqual(['e3 9000-']);
  });
});
