import { beforeAll, describe, expect, it } from '@jest/globals';
import {
  RangeRequest,
  RangeRequest_SortOrder as SortOrder,
  RangeRequest_SortTarget as SortTarget,
} from '@skein/etcd-protocol';
import { createMemoryStore } from '@skein/store-client/test';
import { rangeOperation } from './requests';
import { isCut, wholeRange } from './whole-range';

const store = createMemoryStore();
const keys = Array.from({ length: 20 }, (_, at) => `k/${String(at).padStart(2, '0')}`);
/** Twenty of them take three replies of the store. */
const large = 'x'.repeat(100_000);

beforeAll(async () => {
  for (const key of keys) await store.put({ key, value: key + large });
});

async function read(asked: Partial<RangeRequest>) {
  const span = { key: Buffer.from('k/'), rangeEnd: Buffer.from('k0') };
  const request = RangeRequest.fromPartial({ ...span, ...asked } as object);
  const { type: _, ...operation } = rangeOperation(request);
  const reply = await store.range(operation);
  expect(isCut(request, reply)).toBe(true);
  const whole = await wholeRange(request, reply.revision, (page) => store.range(page));
  return { ...whole, keys: whole.kvs.map(({ key }) => key) };
}

describe('a range that is larger than a reply of the store', () => {
  it('is complete', async () => {
    expect(await read({})).toMatchObject({ keys, count: 20, more: false });
  });

  it('ends at the limit', async () => {
    expect(await read({ limit: 15n })).toMatchObject({
      keys: keys.slice(0, 15),
      count: 20,
      more: true,
    });
    expect(await read({ limit: 20n })).toMatchObject({ keys, more: false });
  });

  it('is sorted and filtered as a whole', async () => {
    const sortOrder = SortOrder.DESCEND;
    const descending = keys.toReversed();
    expect(await read({ sortOrder })).toMatchObject({ keys: descending });
    const newest = { sortOrder, sortTarget: SortTarget.MOD, minModRevision: 3n, limit: 17n };
    expect(await read(newest)).toMatchObject({ keys: descending.slice(0, 17), more: true });
  });
});
