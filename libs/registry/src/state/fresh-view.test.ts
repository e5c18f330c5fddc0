// The view, with a store in memory: names, resets, waiting, and answers while it is behind.

import { describe, expect, it, jest } from '@jest/globals';
import { keys, type RevisionEvents } from '@skein/contracts';
import { Deadline, silentLogger } from '@skein/messaging';
import { createMemoryStore } from '@skein/store-client/test';
import { systemTime } from '@skein/machine';
import { FreshView } from './fresh-view';
import { StoreFollower } from './store-follower';
import { endpointRecord, hostRecord, networkRecord, settled } from '../../test/records';

function follow(store: ReturnType<typeof createMemoryStore>, view: FreshView) {
  const gaps: number[] = [];
  const seen: RevisionEvents[] = [];
  const follower = new StoreFollower(
    { store, time: systemTime, logger: silentLogger },
    {
      onState: (revision, kvs) => view.reset(revision, kvs),
      onEvents: (revisions) => {
        seen.push(...revisions);
        view.advance(revisions);
      },
      onProgress: (revision) => view.progress(revision),
      resumeAt: () => undefined,
      onGap: (revision) => gaps.push(revision),
    },
  );
  return { follower, gaps, seen };
}

async function populated() {
  const store = createMemoryStore();
  const view = new FreshView({ store, time: systemTime, logger: silentLogger });
  const followed = follow(store, view);
  await store.put({ key: keys.network('n1'), value: JSON.stringify(networkRecord('n1', 'web')) });
  await followed.follower.start();
  return { store, view, ...followed };
}

describe('a view', () => {
  it('finds networks, hosts and endpoints by id, name and alias', async () => {
    const { store, view } = await populated();
    const record = endpointRecord('e1', 'n1', 'h1', { name: 'front', aliases: ['www'] });
    await store.put({ key: keys.host('h1'), value: JSON.stringify(hostRecord('h1')) });
    const { revision } = await store.put({
      key: keys.endpoint('n1', 'e1'),
      value: JSON.stringify(record),
    });
    expect(await view.reached(revision, 1_000)).toBe(true);
    expect(view.network('web')?.id).toBe('n1');
    expect(view.host('host-h1')?.id).toBe('h1');
    for (const reference of ['e1', 'front', 'www']) {
      expect(view.endpoint('n1', reference)?.revision).toBe(revision);
    }
    expect(view.endpoint('n1', 'back')).toBeUndefined();
  });

  it('misses no revision that is written between the read and the watch', async () => {
    const store = createMemoryStore();
    const view = new FreshView({ store, time: systemTime, logger: silentLogger });
    const { follower, seen } = follow(store, view);
    const hosts = ['h1', 'h2', 'h3'];
    const range = store.range.bind(store);
    const writes: number[] = [];
    jest.spyOn(store, 'range').mockImplementationOnce(async (request) => {
      const read = await range(request);
      for (const id of hosts) {
        const value = JSON.stringify(hostRecord(id));
        writes.push((await store.put({ key: keys.host(id), value })).revision);
      }
      return read;
    });
    await follower.start();
    expect(await view.reached(store.revision, 1_000)).toBe(true);
    expect(seen.map(({ revision }) => revision)).toEqual(writes);
    expect(hosts.map((id) => view.host(id)?.id)).toEqual(hosts);
  });

  it('tells an underscore in a name from a dash', async () => {
    const { store, view } = await populated();
    const attach = async (id: string, name: string): Promise<void> => {
      const value = JSON.stringify(endpointRecord(id, 'n1', 'h1', { name }));
      const { revision } = await store.put({ key: keys.endpoint('n1', id), value });
      await view.reached(revision, 1_000);
    };
    await attach('e1', 'my_db');
    expect(view.endpoint('n1', 'my-db')).toBeUndefined();
    await attach('e2', 'my-db');
    expect(view.endpoint('n1', 'my-db')?.id).toBe('e2');
    expect(view.endpoint('n1', 'my_db')?.id).toBe('e1');
  });

  it('removes the names of a deleted endpoint, but not those of its successor', async () => {
    const { store, view } = await populated();
    const first = JSON.stringify(endpointRecord('e1', 'n1', 'h1', { name: 'front' }));
    const second = JSON.stringify(endpointRecord('e2', 'n1', 'h1', { name: 'front' }));
    await store.put({ key: keys.endpoint('n1', 'e1'), value: first });
    await store.txn({
      success: [
        { type: 'put', key: keys.endpoint('n1', 'e2'), value: second },
        { type: 'delete', key: keys.endpoint('n1', 'e1') },
      ],
    });
    await view.reached(store.revision, 1_000);
    expect(view.endpointNamed('n1', 'front')?.id).toBe('e2');
    await store.delete({ key: keys.endpoint('n1', 'e2') });
    await view.reached(store.revision, 1_000);
    expect(view.endpointNamed('n1', 'front')).toBeUndefined();
  });

  it('reports when a revision does not arrive in time', async () => {
    const { view } = await populated();
    expect(await view.reached(99, 5)).toBe(false);
  });

  it('reads the whole state again after a compaction, without records deleted meanwhile', async () => {
    const store = createMemoryStore();
    const view = new FreshView({ store, time: systemTime, logger: silentLogger });
    const { follower, gaps } = follow(store, view);
    await store.put({ key: keys.network('n1'), value: JSON.stringify(networkRecord('n1', 'web')) });
    await follower.start();
    await settled();
    follower.stop();
    await store.delete({ key: keys.network('n1') });
    await store.put({ key: keys.network('n2'), value: JSON.stringify(networkRecord('n2', 'db')) });
    store.compact(store.revision);
    const again = follow(store, view);
    await again.follower.start();
    expect(view.network('web')).toBeUndefined();
    expect(view.network('db')?.id).toBe('n2');
    expect(gaps).toEqual([]);
  });

  it('ignores a malformed record', async () => {
    const { store, view } = await populated();
    await store.put({ key: keys.host('h1'), value: '{"id":' });
    await view.reached(store.revision, 1_000);
    expect(view.host('h1')).toBeUndefined();
    expect(view.revision).toBe(store.revision);
  });
});

describe('a view that is behind', () => {
  const lagging = async () => {
    const store = createMemoryStore();
    await store.put({ key: keys.networkName('web'), value: 'n1' });
    await store.put({ key: keys.network('n1'), value: JSON.stringify(networkRecord('n1', 'web')) });
    return new FreshView({ store, time: systemTime, logger: silentLogger });
  };

  it('does not report a record as missing that the store has', async () => {
    const view = await lagging();
    await expect(view.findNetwork('web', Deadline.after(50))).rejects.toMatchObject({
      code: 'unavailable',
    });
  });

  it('reports a record as missing that the store does not have', async () => {
    const view = await lagging();
    await expect(view.findNetwork('other', Deadline.after(50))).rejects.toMatchObject({
      code: 'network_not_found',
    });
  });
});
