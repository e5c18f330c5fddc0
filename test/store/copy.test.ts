// Copies of a cluster's state between the managers' store and a real etcd.

import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { EtcdCluster, lacksEtcd } from '@skein/harness/etcd';
import { createStore, type Store, type StoreRequest } from '@skein/store';
import {
  contentOf,
  EtcdCopy,
  storeWith,
  type EtcdStore,
  type StoreContent,
} from '@skein/store-etcd';
import { eventually } from '@skein/waiting';
import { describeWherePossible } from '../support/where-possible';

/** The managers' store after these requests. */
function managersWith(requests: readonly StoreRequest[]): Store {
  const store = createStore({ protocolVersion: 2 });
  for (const [index, request] of requests.entries()) {
    const [outcome] = store.apply(index + 1, { at: 1_000, requests: [request] });
    expect(outcome).toMatchObject({ ok: true });
  }
  return store;
}

const put = (key: string, value = '', lease?: string): StoreRequest => ({
  type: 'put',
  key,
  value,
  ...(lease === undefined ? {} : { lease }),
});
const grant = (lease: string, ttlMs = 3_600_000): StoreRequest => ({
  type: 'grantLease',
  lease,
  ttlMs,
});
const client = 'skein-00000000-0000-4000-8000-000000000000-1';
const binary = 'data:application/octet-stream;base64,AP8=';

const cluster: readonly StoreRequest[] = [
  grant('mine'),
  grant('00000000000000aa'),
  grant('unused'),
  grant('join-token-abc', 120_000),
  grant(client),
  put('/skein/network/web', '{}'),
  put('/skein/join-token/abc', '{}', 'join-token-abc'),
  put('/skein/actor/registry/active', 'r1', client),
  put('greeting', 'grün 😀', 'mine'),
  put('binary', binary, '00000000000000aa'),
  put('large', 'x'.repeat(500_000)),
  ...Array.from({ length: 300 }, (_, n) => put(`/skein/endpoint/web/${n}`, `${n}`)),
];

/** Keys and leases, with their minutes, but without revisions. */
const shape = ({ kvs, leases }: StoreContent) => ({
  kvs: kvs.map(({ key, value, lease }) => [key, value, lease]).toSorted(),
  leases: leases.map(({ lease, ttlMs }) => [lease, Math.round(ttlMs / 60_000)]).toSorted(),
});

describeWherePossible(lacksEtcd, 'a copy between managers and etcd', () => {
  let etcd: EtcdCluster;
  let prefixes = 0;
  const copies: EtcdCopy[] = [];
  beforeAll(async () => (etcd = await EtcdCluster.start(1)));
  afterAll(async () => {
    for (const copy of copies) copy.close();
    await etcd?.stop();
  });

  /** An empty place for a cluster. */
  const place = (): { copy: EtcdCopy; store: () => EtcdStore } => {
    const prefix = `c${(prefixes += 1)}`;
    const copy = new EtcdCopy({ members: etcd.addresses, prefix });
    copies.push(copy);
    return { copy, store: () => etcd.store({ prefix }) };
  };

  it('moves every key, value and lease there and back, but nothing of running processes', async () => {
    const source = contentOf(managersWith(cluster));
    expect(source.kvs.map(({ key }) => key)).not.toContain('/skein/actor/registry/active');
    expect(source.leases.map(({ lease }) => lease)).not.toContain(client);
    const { copy } = place();
    await copy.write(source, last('one'));
    const found = await copy.read();
    copy.demandSource(found);
    expect(shape(found)).toEqual(shape(source));
    expect(shape(contentOf(storeWith(found, 1)))).toEqual(shape(source));
  });

  it('continues revisions above the old ones, in both directions', async () => {
    const managers = managersWith(cluster);
    const { copy, store } = place();
    await copy.write(contentOf(managers), last('one'));
    const services = store();
    const { revision, kvs } = await services.range({ key: '/skein/network/', prefix: true });
    expect(revision).toBeGreaterThan(managers.revision);
    expect(kvs[0]?.createRevision).toBeGreaterThan(managers.revision);
    expect((await services.put({ key: 'later', value: '' })).revision).toBeGreaterThan(revision);
    const later = await services.get('later');
    await services.close();
    const back = storeWith(await copy.read(), 1);
    expect(back.revision).toBeGreaterThanOrEqual(later?.modRevision ?? Infinity);
    expect(back.range({ key: 'later' })).toMatchObject({ reply: { kvs: [later] } });
  });

  it('serves compares, reads and watches with the new revisions', async () => {
    const managers = managersWith(cluster);
    const { copy, store } = place();
    await copy.write(contentOf(managers), last('one'));
    const services = store();
    const key = '/skein/network/web';
    const kv = await services.get(key);
    const modRevision = kv?.modRevision ?? 0;
    const holds = async (operator: '=' | '!=' | '<' | '>', value: number, of = key) => {
      const compare = [{ key: of, target: 'modRevision' as const, operator, value }];
      return (await services.txn({ compare })).succeeded;
    };
    const old = managers.revision;
    expect(await holds('=', modRevision)).toBe(true);
    expect(await Promise.all([holds('=', old), holds('<', old), holds('=', 0)])).not.toContain(
      true,
    );
    expect(await Promise.all([holds('!=', old), holds('>', old), holds('>', 0)])).not.toContain(
      false,
    );
    expect(await Promise.all([holds('=', 0, 'no'), holds('<', old, 'no')])).toEqual([true, true]);
    const recent = { key, minModRevision: old + 1, maxModRevision: modRevision };
    expect(await services.range(recent)).toMatchObject({ kvs: [kv] });
    expect(await services.range({ key, maxModRevision: old })).toMatchObject({ kvs: [] });
    await expect(services.range({ key, revision: old })).rejects.toMatchObject({
      code: 'revision_compacted',
    });

    let compacted = 0;
    const onEvents = () => undefined;
    const onCompacted = (revision: number) => (compacted = revision);
    services.watch({ prefix: '', fromRevision: old + 1, onEvents, onCompacted });
    await eventually(() => expect(compacted).toBeGreaterThan(old));
    const seen: string[] = [];
    services.watch({
      prefix: '/skein/',
      fromRevision: compacted + 1,
      onEvents: (all) => {
        seen.push(...all.flatMap(({ events }) => events.map((each) => each.kv.key)));
      },
    });
    await services.put({ key: '/skein/new', value: '' });
    await eventually(() => expect(seen.length).toBeGreaterThan(0));
    expect(seen).toEqual(['/skein/new']);
  });

  it('continues after an interruption, and services wait until it is complete', async () => {
    const source = contentOf(managersWith(cluster));
    const { copy, store } = place();
    const interrupt = () => {
      throw new Error('interrupted');
    };
    await expect(copy.write(source, last('one'), interrupt)).rejects.toThrow('interrupted');
    const early = store().range({ key: '/skein/', prefix: true }, { timeoutMs: 300 });
    await expect(early).rejects.toThrow('only in part');
    expect(() => copy.demandSource({ ...source, ...unused, origin: undefined })).not.toThrow();
    const part = await copy.read();
    expect(() => copy.demandSource(part)).toThrow('only in part');
    const counts: number[] = [];
    const fewer = { ...source, kvs: source.kvs.slice(5) };
    await copy.write(fewer, last('one'), (_, total) => counts.push(total));
    expect(shape(await copy.read()).kvs).toEqual(shape(fewer).kvs);
    counts.length = 0;
    await copy.write(fewer, last('one'), (_, total) => counts.push(total));
    expect(counts).toEqual([]);
  });

  describe('refuses, and changes nothing, if', () => {
    const source = contentOf(managersWith([put('/skein/network/web', '{}')]));

    it('the etcd holds another cluster', async () => {
      const { copy } = place();
      await copy.write(source, last('one'));
      const before = await copy.read();
      await expect(copy.write(source, last('other'))).rejects.toThrow('another cluster');
      expect(await copy.read()).toEqual(before);
    });

    it('services use the etcd', async () => {
      const { copy, store } = place();
      await copy.write(source, last('one'));
      const services = store();
      await services.put({ key: 'a', value: '' });
      await expect(copy.write(source, last('one'))).rejects.toThrow(
        'stop ipam, registry and gateway',
      );
      const inUse = await copy.read();
      expect(() => copy.demandSource(inUse)).toThrow('stop ipam, registry and gateway');
      await services.close();
      copy.demandSource(await copy.read());
    });

    it('a value is too large for the new store', async () => {
      const { copy } = place();
      const large = contentOf(managersWith([put('/skein/a'), put('big', '€'.repeat(524_288))]));
      await expect(copy.write(large, last('one'))).rejects.toThrow("'big'");
      const { kvs, origin } = await copy.read();
      expect([kvs.length, origin]).toEqual([0, undefined]);
      const [kv] = source.kvs;
      const wide = { ...source, kvs: [{ ...kv!, value: 'x'.repeat(600_000) }] };
      expect(() => storeWith(wide, 1)).toThrow('Too large');
    });
  });
});

const last = (clusterId: string) => ({ clusterId, isLast: true });
const unused = { users: 0, etcdRevision: 0 };
