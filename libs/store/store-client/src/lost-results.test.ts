// The results that are read from history are those that the transaction itself gave.

import { expect, it } from '@jest/globals';
import type { Operation } from '@skein/contracts';
import { createMemoryStore } from '../test/memory-store';
import { readResults } from './lost-results';

const put = (key: string): Operation => ({ type: 'put', key, value: 'new', previous: true });

it.each<[string, Operation[]]>([
  ['puts', [put('a'), put('c')]],
  [
    'deletions',
    [
      { type: 'delete', key: 'a', previous: true },
      { type: 'delete', key: 'b', prefix: true },
    ],
  ],
  ['a range before a put', [{ type: 'range', key: 'a' }, put('a')]],
  ['a range after a put', [put('a'), { type: 'range', key: '', prefix: true }]],
])('%s', async (_, success) => {
  const store = createMemoryStore();
  await store.put({ key: 'a', value: 'old' });
  await store.put({ key: 'b', value: 'old' });
  const { revision, results } = await store.txn({ success });
  await store.delete({ key: '', prefix: true });
  expect(await readResults(success, revision, (request) => store.range(request))).toEqual(results);
});

it('says so when they can’t be told', async () => {
  const store = createMemoryStore();
  const success: Operation[] = [put('a'), { type: 'range', key: '', prefix: true }, put('b')];
  const { revision } = await store.txn({ success });
  await expect(
    readResults(success, revision, (request) => store.range(request)),
  ).rejects.toMatchObject({ code: 'request_superseded' });
});
