import { expect, it } from '@jest/globals';
import { DeleteRangeRequest, RangeRequest } from '@skein/etcd-protocol';
import { createMemoryStore, type MemoryStore } from '@skein/store-client/test';
import type { StoreClient } from '@skein/store-client';
import { Headers } from './headers';
import { KeyValues } from './key-values';

function keyValuesOn(store: MemoryStore): KeyValues {
  const member = () => ({ revision: store.revision, term: 1 }) as never;
  const headers = new Headers({ clusterId: 'c', replicaId: 'r' }, member);
  return new KeyValues(store as unknown as StoreClient, (asked) => store.range(asked), headers);
}

it('lists a store that was never written at a revision above 0, as Kubernetes requires', async () => {
  const all = RangeRequest.fromPartial({ key: Buffer.from([0]), rangeEnd: Buffer.from([0]) });
  const { header, kvs } = await keyValuesOn(createMemoryStore()).range(all, {});
  expect([header?.revision, kvs]).toEqual([2n, []]);
});

it('does not call a deletion refused if its previous values are compacted before they are read', async () => {
  const store = createMemoryStore();
  for (const key of ['k1', 'k2']) await store.put({ key, value: 'x'.repeat(400_000) });
  const txn = store.txn.bind(store);
  store.txn = async (request) => {
    const reply = await txn(request);
    store.compact(reply.revision);
    return reply;
  };
  const span = { key: Buffer.from('k'), rangeEnd: Buffer.from('l') };
  const deletion = DeleteRangeRequest.fromPartial({ ...span, prevKv: true });
  await expect(keyValuesOn(store).deleteRange(deletion, {})).rejects.toThrow('timed out');
  expect(await store.get('k1')).toBeUndefined();
});
