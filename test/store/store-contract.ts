// What every store has to do, whoever keeps the data. Each implementation runs these tests.

import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { Activation, type RevisionEvents, type Store } from '@skein/store-client';
import { eventually } from '@skein/waiting';

export interface StoreUnderTest {
  readonly store: Store;
  /** Discards the history up to a revision. */
  readonly compact: (revision: number) => Promise<unknown>;
  readonly stop: () => Promise<void>;
}

export function describeStore(name: string, start: () => Promise<StoreUnderTest>): void {
  describe(name, () => {
    let subject: StoreUnderTest;
    let store: Store;
    beforeAll(async () => {
      subject = await start();
      ({ store } = subject);
    });
    afterAll(() => subject?.stop());

    /** Collects what a watch delivers, as `revision` and its events as `put key value`. */
    async function watched(request: Partial<Parameters<Store['watch']>[0]>) {
      const seen: RevisionEvents[] = [];
      const reached = { revision: 0 };
      const watch = store.watch({
        onEvents: (revisions) => seen.push(...revisions),
        onProgress: (revision) => (reached.revision = revision),
        ...request,
      });
      await watch.opened;
      return { seen, reached, watch };
    }
    const texts = (seen: readonly RevisionEvents[]) =>
      seen.map(({ events }) => events.map(({ type, kv }) => `${type} ${kv.key} ${kv.value}`));

    it('puts, reads at revisions, and deletes', async () => {
      const first = await store.put({ key: 'kv/a', value: '1' });
      const second = await store.put({ key: 'kv/a', value: '2', previous: true });
      expect(second.revision).toBeGreaterThan(first.revision);
      expect(second.previous).toMatchObject({ value: '1', modRevision: first.revision });
      expect(await store.get('kv/a')).toEqual({
        key: 'kv/a',
        value: '2',
        createRevision: first.revision,
        modRevision: second.revision,
        version: 2,
      });
      const then = await store.range({ key: 'kv/a', revision: first.revision });
      expect(then.kvs[0]?.value).toBe('1');
      const gone = await store.delete({ key: 'kv/', prefix: true, previous: true });
      expect(gone).toMatchObject({ deleted: 1, previous: [{ value: '2' }] });
      expect(await store.get('kv/a')).toBeUndefined();
    });

    it('selects, sorts and limits ranges', async () => {
      const puts = ['c', 'a', 'ä', 'b'].map((key) => ({
        type: 'put' as const,
        key: `range/${key}`,
        value: key,
      }));
      const { revision } = await store.txn({ success: puts });
      await store.put({ key: 'range/a', value: 'new' });
      const keys = async (request: object) => {
        const reply = await store.range({ key: 'range/', prefix: true, ...request });
        return [reply.kvs.map(({ value }) => value).join(' '), reply.count, reply.more];
      };
      expect(await keys({})).toEqual(['new b c ä', 4, false]);
      expect(await keys({ limit: 2 })).toEqual(['new b', 4, true]);
      expect(await keys({ descending: true, limit: 1 })).toEqual(['ä', 4, true]);
      const sort = { by: 'modRevision', order: 'descending' } as const;
      expect((await keys({ sort, limit: 1 }))[0]).toBe('new');
      expect((await keys({ minModRevision: revision + 1 }))[0]).toBe('new');
      expect((await keys({ countOnly: true })).slice(0, 2)).toEqual(['', 4]);
      expect((await keys({ keysOnly: true }))[0]).toBe('   ');
      const half = await store.range({ key: 'range/a', rangeEnd: 'range/c' });
      expect(half.kvs.map(({ key }) => key)).toEqual(['range/a', 'range/b']);
    });

    it('runs the branch that the compares select, at one revision', async () => {
      const key = 'txn/a';
      const absent = { key, target: 'createRevision', operator: '=', value: 0 } as const;
      const request = {
        compare: [absent],
        success: [
          { type: 'put' as const, key, value: '1' },
          { type: 'range' as const, key },
          { type: 'put' as const, key: 'txn/b', value: '1', previous: true },
        ],
        failure: [{ type: 'delete' as const, key: 'txn/', prefix: true }],
      };
      const first = await store.txn(request);
      expect(first).toMatchObject({
        succeeded: true,
        results: [{ type: 'put' }, { type: 'range', kvs: [{ value: '1' }] }, { type: 'put' }],
      });
      const { kvs } = await store.range({ key: 'txn/', prefix: true });
      expect(kvs.map(({ modRevision }) => modRevision)).toEqual([first.revision, first.revision]);
      const second = await store.txn(request);
      expect(second).toMatchObject({ succeeded: false, results: [{ type: 'delete', deleted: 2 }] });
      const rangeIsEmpty = { key: 'txn/0', rangeEnd: 'txn/z' };
      const none = { ...rangeIsEmpty, target: 'modRevision', operator: '=', value: 0 } as const;
      const inner = { ...request, compare: [none], type: 'txn' as const };
      const third = await store.txn({ success: [inner] });
      expect(third.results).toMatchObject([
        { type: 'txn', succeeded: true, results: [{}, {}, {}] },
      ]);
    });

    it('names the field or the reason of a request that it refuses', async () => {
      const codeOf = (call: Promise<unknown>) => call.catch(({ code }) => code);
      await expect(store.put({ key: '', value: '' })).rejects.toMatchObject({
        code: 'key_invalid',
        field: 'key',
      });
      const { revision } = await store.put({ key: 'refused/a', value: '' });
      const later = { key: 'refused/a', revision: revision + 100_000 };
      expect(await codeOf(store.range(later))).toBe('revision_future');
      const unleased = store.put({ key: 'refused/a', value: '', lease: 'none' });
      expect(await codeOf(unleased)).toBe('lease_not_found');
      const twice = [1, 2].map(() => ({ type: 'put' as const, key: 'refused/b', value: '' }));
      expect(await codeOf(store.txn({ success: twice }))).toBe('invalid_request');
      const kept = store.put({ key: 'refused/none', value: '', ignoreValue: true });
      expect(await codeOf(kept)).toBe('key_not_found');
    });

    it('deletes the keys of a lease that is revoked or not renewed', async () => {
      const { lease } = await store.grantLease({ ttlMs: 2_000 });
      await store.put({ key: 'lease/a', value: '1', lease });
      expect(await store.get('lease/a')).toMatchObject({ lease });
      expect(await store.keepAlive(lease)).toMatchObject({ lease, ttlMs: 2_000 });
      const named = await store.grantLease({ ttlMs: 60_000, lease: 'by-name' });
      await store.put({ key: 'lease/b', value: '1', lease: 'by-name' });
      await expect(store.grantLease({ ttlMs: 2_000, lease: 'by-name' })).rejects.toMatchObject({
        code: 'lease_exists',
      });
      const { leases } = await store.leases();
      expect(leases.filter(({ ttlMs, keys }) => ttlMs === 60_000 && keys === 1)).toHaveLength(1);
      expect(await store.revokeLease(named.lease)).toMatchObject({ deleted: 1 });
      expect(await store.get('lease/b')).toBeUndefined();
      await eventually(async () => expect(await store.get('lease/a')).toBeUndefined());
      await expect(store.keepAlive(lease)).rejects.toMatchObject({ code: 'lease_not_found' });
      await expect(store.revokeLease(lease)).rejects.toMatchObject({ code: 'lease_not_found' });
    });

    it('lets one replica hold an actor, and shuts out its predecessor', async () => {
      const take = (replica: string) =>
        Activation.take({ store, kind: 'test', id: 'a', replica, onLost: () => undefined });
      const first = await take('one');
      if (!(first instanceof Activation)) throw new Error('the key is already held');
      expect(await take('two')).toEqual({ heldBy: 'one' });
      // A restarted process of the same replica need not wait for the lease.
      const second = await take('one');
      if (!(second instanceof Activation)) throw new Error('the key is already held');
      const put = { type: 'put', key: 'fenced', value: '' } as const;
      const late = await store.txn({ compare: [first.fence()], success: [put] });
      const current = await store.txn({ compare: [second.fence()], success: [put] });
      expect([late.succeeded, current.succeeded]).toEqual([false, true]);
      await second.release();
    });

    it('delivers whole revisions of a span, with the time and the replaced values', async () => {
      const startedAt = Date.now();
      const { seen, watch } = await watched({ prefix: 'watch/', previous: true });
      await store.put({ key: 'unwatched', value: '' });
      const puts = ['a', 'b'].map((key) => ({
        type: 'put' as const,
        key: `watch/${key}`,
        value: '1',
      }));
      const { revision } = await store.txn({ success: puts });
      await store.delete({ key: 'watch/', prefix: true });
      await eventually(() => expect(seen.length).toBeGreaterThanOrEqual(2));
      watch.close();
      expect(texts(seen)).toEqual([
        ['put watch/a 1', 'put watch/b 1'],
        ['delete watch/a ', 'delete watch/b '],
      ]);
      expect(seen[0]?.revision).toBe(revision);
      expect(seen[0]?.at).toBeGreaterThanOrEqual(startedAt);
      expect(seen[1]?.events[0]?.previous).toMatchObject({ value: '1', modRevision: revision });
    });

    it('leaves out filtered events, and reports progress without events', async () => {
      const { seen, reached, watch } = await watched({ key: 'filter/a', filters: ['noput'] });
      await store.put({ key: 'filter/a', value: '1' });
      await store.delete({ key: 'filter/a' });
      const { revision } = await store.put({ key: 'filter/b', value: '1' });
      await eventually(() => expect(reached.revision).toBeGreaterThanOrEqual(revision));
      watch.close();
      expect(texts(seen)).toEqual([['delete filter/a ']]);
    });

    it('delivers more than a thousand past revisions, and then new ones', async () => {
      const count = 1_200;
      const { revision } = await store.put({ key: 'past/0', value: '0' });
      for (let from = 1; from < count; from += 100) {
        const numbers = Array.from({ length: Math.min(100, count - from) }, (_, n) => from + n);
        await Promise.all(
          numbers.map((n) => store.put({ key: `past/${n % 7}`, value: String(n) })),
        );
      }
      const { seen, watch } = await watched({ prefix: 'past/', fromRevision: revision });
      await store.put({ key: 'past/last', value: 'last' });
      await eventually(() => expect(seen.length).toBeGreaterThanOrEqual(count + 1));
      watch.close();
      const revisions = seen.map((each) => each.revision);
      expect(revisions).toEqual([...new Set(revisions)].sort((one, other) => one - other));
      const values = seen.flatMap(({ events }) => events.map(({ kv }) => kv.value));
      expect(values).toHaveLength(count + 1);
      expect(new Set(values).size).toBe(count + 1);
      expect(values.at(-1)).toBe('last');
    });

    it('tells a reader and a watch that their revision is compacted', async () => {
      const { revision } = await store.put({ key: 'compact/a', value: '1' });
      const latest = await store.put({ key: 'compact/a', value: '2' });
      await subject.compact(latest.revision);
      await expect(store.range({ key: 'compact/a', revision })).rejects.toMatchObject({
        code: 'revision_compacted',
      });
      for (const fromRevision of [revision, latest.revision]) {
        const compactRevision = await new Promise<number>((resolve) => {
          const onEvents = (): void => undefined;
          store.watch({ key: 'compact/a', fromRevision, onEvents, onCompacted: resolve });
        });
        expect(compactRevision).toBe(latest.revision);
      }
      const next = { key: 'compact/a', fromRevision: latest.revision + 1 };
      const { seen, watch } = await watched(next);
      await store.put({ key: 'compact/a', value: '3' });
      await eventually(() => expect(seen.length).toBeGreaterThan(0));
      watch.close();
      expect(texts(seen)).toEqual([['put compact/a 3']]);
    });
  });
}
