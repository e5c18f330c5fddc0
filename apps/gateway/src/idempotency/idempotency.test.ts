import { beforeEach, describe, expect, it } from '@jest/globals';
import {
  isOwnLeaseName,
  keys,
  refusedRecord,
  SkeinError,
  type Operation,
  type RequestKey,
} from '@skein/contracts';
import { createMemoryStore, type MemoryStore } from '@skein/store-client/test';
import { Idempotency, leaseName, type StoredAnswer } from './idempotency';
import type { Execution } from './resume';

const made: StoredAnswer = { status: 201, headers: { etag: '"7"' }, body: { id: 'n1' } };

let store: MemoryStore;
let now: number;
let runs: number;
let idempotency: Idempotency;

beforeEach(() => {
  store = createMemoryStore();
  now = 3_600_000 * 5;
  runs = 0;
  idempotency = new Idempotency(store, () => now);
});

function keyed({ fingerprint = 'POST /v1/networks' } = {}) {
  return { key: 'k', caller: 'ci', requestId: 'r', fingerprint };
}

const records = async () => (await store.range({ key: keys.idempotency(''), prefix: true })).kvs;

function send(options: { fingerprint?: string; fails?: SkeinError } = {}) {
  return idempotency.once(keyed(options), () => {
    runs += 1;
    return options.fails === undefined ? Promise.resolve(made) : Promise.reject(options.fails);
  });
}

describe('a request that locks its key', () => {
  it('is executed once, and a repetition is answered from the store', async () => {
    expect(await send()).toEqual({ stored: made, replayed: false });
    expect(await send()).toEqual({ stored: made, replayed: true });
    expect(runs).toBe(1);
  });

  it("stores the answer under the lease of the request's hour", async () => {
    await send();
    expect(await records()).toMatchObject([{ lease: leaseName(now) }]);
    expect(leaseName(now)).not.toBe(leaseName(now + 3_600_000));
  });

  it('refuses the key for another request', async () => {
    await send();
    const other = send({ fingerprint: 'POST /v1/kv/txn' });
    await expect(other).rejects.toMatchObject({ code: 'idempotency_key_reused' });
    expect(runs).toBe(1);
  });

  it('releases the key if it is refused', async () => {
    const fails = new SkeinError('network_name_taken', 'taken');
    await expect(send({ fails })).rejects.toBe(fails);
    expect(await send()).toMatchObject({ replayed: false });
    expect(runs).toBe(2);
  });

  it('reuses the key of a refused attach', async () => {
    await send();
    const [{ key = '' } = {}] = await records();
    await store.put({ key, value: JSON.stringify(refusedRecord) });
    expect(await send()).toEqual({ stored: made, replayed: false });
    expect(await send()).toEqual({ stored: made, replayed: true });
  });

  it.each(['unknown_outcome', 'internal'] as const)('is never repeated after %s', async (code) => {
    const fails = new SkeinError(code, 'lost');
    await expect(send({ fails })).rejects.toBe(fails);
    now += 61_000;
    await expect(send()).rejects.toMatchObject({ code: 'unknown_outcome' });
    expect(runs).toBe(1);
  });
});

describe('a request without an answer that can be resumed', () => {
  const taken = new SkeinError('network_name_taken', 'taken');
  const repeat = (answer: (execution?: Execution) => Promise<StoredAnswer>) =>
    idempotency.once({ ...keyed(), requestId: 'later' }, answer, true);
  /** Runs `meanwhile` as the handler of a first request that has become slow. */
  const first = (meanwhile: (execution?: Execution) => Promise<StoredAnswer>) =>
    idempotency.once(
      keyed(),
      (execution) => {
        now += 2_000;
        return meanwhile(execution);
      },
      true,
    );

  it('keeps its ids and its revision, however often it is resumed and refused', async () => {
    await first(async (execution) => {
      const expected = { ...execution, resumedFrom: store.revision };
      for (let time = 0; time < 2; time += 1) {
        const refused = repeat((resumed) => {
          expect(resumed).toMatchObject(expected);
          return Promise.reject(taken);
        });
        await expect(refused).rejects.toBe(taken);
      }
      return made;
    });
    expect(await send()).toEqual({ stored: made, replayed: true });
  });

  it.each([
    ['is refused', () => Promise.reject(taken)],
    ['succeeds too', () => Promise.resolve({ ...made, body: 'another' })],
  ])('gets the answer of a faster repetition if it %s', async (_, end) => {
    const slow = first(() => repeat(() => Promise.resolve(made)).then(end));
    expect(await slow).toEqual({ stored: made, replayed: true });
  });

  it('is not resumed if release 0.1 has taken the lock', async () => {
    await send({ fails: new SkeinError('unknown_outcome', 'lost') }).catch(() => undefined);
    const [{ key = '', value = '' } = {}] = await records();
    await store.put({ key, value: value.replace(',"requestId":"r"', '') });
    now += 61_000;
    await expect(repeat(() => Promise.resolve(made))).rejects.toMatchObject({
      code: 'unknown_outcome',
    });
  });
});

describe('a request that commits its key', () => {
  it('gets the key and its lease', async () => {
    const given: RequestKey[] = [];
    const attempt = (once: RequestKey): Promise<string> => {
      given.push(once);
      return Promise.resolve('made');
    };
    expect(await idempotency.committing(keyed(), attempt)).toBe('made');
    await idempotency.committing(keyed({ fingerprint: 'another' }), attempt);
    expect((await store.leases()).leases).toMatchObject([{ lease: leaseName(now) }]);
    expect(await records()).toEqual([]);
    expect(given[0]).toMatchObject({ lease: leaseName(now), key: given[1]?.key });
    expect(given[0]?.request).not.toBe(given[1]?.request);
  });

  it('is retried once if the lease has expired', async () => {
    let tries = 0;
    const attempt = (): Promise<string> => {
      tries += 1;
      if (tries > 1) return Promise.resolve('made');
      store.expireLease(leaseName(now));
      return Promise.reject(new SkeinError('lease_not_found', 'no such lease'));
    };
    expect(await idempotency.committing(keyed(), attempt)).toBe('made');
    expect((await store.leases()).leases).toMatchObject([{ lease: leaseName(now) }]);
  });
});

describe('a transaction', () => {
  const put = (key: string): Operation => ({ type: 'put', key, value: '1' });
  const absent = { key: 'a', target: 'version', operator: '=', value: 0 } as const;
  const create = {
    compare: [absent],
    success: [put('a'), { type: 'range', key: 'a' }] as Operation[],
    failure: [{ type: 'delete', key: 'a' }] as Operation[],
  };
  const transact = (body = create, by = idempotency) =>
    by.transaction(keyed(), body, (each) => {
      runs += 1;
      return store.txn(each);
    });

  it('is one request to the store, with its key', async () => {
    const { reply, isReplayed } = await transact();
    expect({ runs, isReplayed }).toEqual({ runs: 1, isReplayed: false });
    expect(reply).toMatchObject({ succeeded: true, revision: store.revision });
    expect(reply.results).toMatchObject([{ type: 'put' }, { kvs: [{ key: 'a' }] }]);
    expect(await records()).toHaveLength(1);
  });

  it('gets the same reply from another gateway if its own one has crashed', async () => {
    const { reply } = await transact();
    await store.put({ key: 'a', value: 'later' });
    const next = new Idempotency(store, () => now);
    expect(await transact(create, next)).toEqual({ reply, isReplayed: true });
  });

  it('repeats the results of the branch that ran', async () => {
    await store.put({ key: 'a', value: 'earlier' });
    const { reply } = await transact();
    expect(reply).toMatchObject({ succeeded: false, results: [{ type: 'delete', deleted: 1 }] });
    expect(await transact()).toEqual({ reply, isReplayed: true });
  });

  it('leaves the key unused if it is refused, and the error names the field of the request', async () => {
    const refused = { ...create, success: [{ ...put('a'), lease: 'missing' } as Operation] };
    const field = 'success.0.lease';
    await expect(transact(refused)).rejects.toMatchObject({ code: 'lease_not_found', field });
    expect(await records()).toEqual([]);
  });

  it('can be as deeply nested as without a key', async () => {
    const nest = (inner: Operation, levels: number): Operation =>
      levels === 0
        ? inner
        : { type: 'txn', compare: [], success: [nest(inner, levels - 1)], failure: [] };
    const deep = { compare: [], success: [nest(put('a'), 3)], failure: [] };
    const { reply } = await transact(deep);
    expect(reply.succeeded).toBe(true);
    expect(await transact(deep)).toEqual({ reply, isReplayed: true });
  });

  it('can still delete if the store is full', async () => {
    const full = (each: { success: Operation[] }) =>
      each.success.some(({ type }) => type === 'txn')
        ? Promise.reject(new SkeinError('no_space', 'full'))
        : store.txn(each);
    const body = { compare: [], success: [{ type: 'delete', key: 'a' } as const], failure: [] };
    const { reply } = await idempotency.transaction(keyed(), body, full as never);
    expect(reply).toMatchObject({ succeeded: true, results: [{ type: 'delete' }] });
  });
});

it('uses leases that users cannot renew or revoke', () => {
  expect(isOwnLeaseName(leaseName(now))).toBe(true);
});
