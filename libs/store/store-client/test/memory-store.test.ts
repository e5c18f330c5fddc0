// The store in memory behaves as the cluster does for its clients. The tests of activations use it.

import { describe, expect, it, jest } from '@jest/globals';
import { Activation, type ActivationLoss } from '../src/activation';
import { systemTime } from '@skein/machine';
import type { RevisionEvents } from '../src/store';
import { createMemoryStore, type MemoryStore } from './memory-store';

/** Runs all queued microtasks. */
const runMicrotasks = () => new Promise<void>((resolve) => setImmediate(resolve));

function collect(store: MemoryStore, fromRevision?: number) {
  const seen: RevisionEvents[] = [];
  const watch = store.watch({
    prefix: 'a/',
    fromRevision,
    onEvents: (revisions) => seen.push(...revisions),
  });
  return { seen, watch };
}

describe('memory store', () => {
  it('reads what was written, and throws errors with their code', async () => {
    const store = createMemoryStore();
    await store.put({ key: 'k', value: 'v' });
    expect(await store.get('k')).toMatchObject({ value: 'v', modRevision: 1 });
    expect(await store.get('none')).toBeUndefined();
    await expect(store.put({ key: 'k', value: 'v', lease: 'none' })).rejects.toMatchObject({
      code: 'lease_not_found',
      field: 'lease',
    });
  });

  it('delivers each revision of a range once, from the requested one', async () => {
    const store = createMemoryStore();
    await store.put({ key: 'a/1', value: '1' });
    await store.put({ key: 'b', value: '1' });
    const { seen, watch } = collect(store, 1);
    await store.put({ key: 'a/2', value: '1' });
    await runMicrotasks();
    expect(seen.map(({ revision }) => revision)).toEqual([1, 3]);
    watch.close();
    await store.put({ key: 'a/3', value: '1' });
    await runMicrotasks();
    expect(seen).toHaveLength(2);
  });

  it('delivers only new revisions if no revision is requested', async () => {
    const store = createMemoryStore();
    await store.put({ key: 'a/1', value: '1' });
    const { seen } = collect(store);
    await store.put({ key: 'a/2', value: '1' });
    await runMicrotasks();
    expect(seen.map(({ revision }) => revision)).toEqual([2]);
  });

  it('ends a watch whose revisions are compacted', async () => {
    const store = createMemoryStore();
    await store.put({ key: 'a/1', value: '1' });
    store.compact(1);
    const onCompacted = jest.fn();
    store.watch({ prefix: '', fromRevision: 1, onEvents: () => undefined, onCompacted });
    await runMicrotasks();
    expect(onCompacted).toHaveBeenCalledWith(1);
  });

  it('rejects all calls while unavailable', async () => {
    const store = createMemoryStore();
    store.isUnavailable = true;
    await expect(store.get('k')).rejects.toMatchObject({ code: 'unavailable' });
  });
});

describe('activation', () => {
  const lost = (reasons: ActivationLoss[]) => (reason: ActivationLoss) => reasons.push(reason);
  // Regular calls share their timers with earlier tests, whose clock was another one.
  const time = { ...systemTime, after: (ms: number, act: () => void) => systemTime.after(ms, act) };
  const take = (store: MemoryStore, replica: string, reasons: ActivationLoss[] = []) =>
    Activation.take({ store, time, kind: 'network', id: 'n1', replica, onLost: lost(reasons) });

  it('is held by one replica, and tells others which one', async () => {
    const store = createMemoryStore();
    const first = await take(store, 'r1');
    expect(first).toBeInstanceOf(Activation);
    expect(await take(store, 'r2')).toEqual({ heldBy: 'r1' });
    expect((await store.leases()).leases).toHaveLength(1);
    if (first instanceof Activation) await first.release();
    expect(await take(store, 'r2')).toBeInstanceOf(Activation);
  });

  it('is taken at once from an earlier process of the same replica', async () => {
    const store = createMemoryStore();
    const first = (await take(store, 'r1')) as Activation;
    const second = (await take(store, 'r1')) as Activation;
    expect(second.fencing).toBeGreaterThan(first.fencing);
    expect(await take(store, 'r2')).toEqual({ heldBy: 'r1' });
    expect((await store.leases()).leases).toHaveLength(1);
  });

  it('makes all transactions of the previous activation fail', async () => {
    const store = createMemoryStore();
    const first = (await take(store, 'r1')) as Activation;
    const { leases } = await store.leases();
    store.expireLease(leases[0]?.lease ?? '');
    const second = (await take(store, 'r2')) as Activation;
    expect(second.fencing).toBeGreaterThan(first.fencing);
    const write = (activation: Activation) =>
      store.txn({
        compare: [activation.fence()],
        success: [{ type: 'put', key: 'k', value: 'v' }],
      });
    expect((await write(first)).succeeded).toBe(false);
    expect((await write(second)).succeeded).toBe(true);
  });

  it('is not active after the machine slept, although the monotonic clock stood still', async () => {
    let slept = 0;
    const time = { ...systemTime, wallMs: () => systemTime.wallMs() + slept };
    const options = { store: createMemoryStore(), time, kind: 'network', id: 'n1', replica: 'r1' };
    const activation = (await Activation.take({
      ...options,
      onLost: () => undefined,
    })) as Activation;
    expect(activation.isActive).toBe(true);
    slept = 60_000;
    expect(activation.isActive).toBe(false);
    slept = -60_000;
    expect(activation.isActive).toBe(true);
    await activation.release();
  });

  it.each([
    ['lease_gone', (store: MemoryStore): void => store.expireLease('lease-1'), 2_000],
    ['not_renewed', (store: MemoryStore): void => void (store.isUnavailable = true), 6_000],
  ] as const)('reports its loss once: %s', async (reason, fail, afterMs) => {
    jest.useFakeTimers({ doNotFake: ['queueMicrotask', 'nextTick'] });
    try {
      const store = createMemoryStore();
      const reasons: ActivationLoss[] = [];
      const activation = (await take(store, 'r1', reasons)) as Activation;
      await jest.advanceTimersByTimeAsync(4_000);
      expect(activation.isActive).toBe(true);
      fail(store);
      await jest.advanceTimersByTimeAsync(afterMs);
      expect(reasons).toEqual([reason]);
      expect(activation.isActive).toBe(false);
    } finally {
      jest.useRealTimers();
    }
  });
});

it('an activation whose lease expires before it has the key fails with an error that clients retry', async () => {
  const store = createMemoryStore();
  const expired = await store.grantLease({ ttlMs: 5_000 });
  await store.revokeLease(expired.lease);
  jest.spyOn(store, 'grantLease').mockResolvedValue(expired);
  const options = { store, kind: 'network', id: 'n1', replica: 'i1', onLost: jest.fn() };
  await expect(Activation.take(options)).rejects.toMatchObject({ code: 'unavailable' });
});
