import { describe, expect, it } from '@jest/globals';
import { SkeinError, type ErrorCode } from '@skein/contracts';
import { createMemoryStore } from '../test/memory-store';
import { readAll } from './read-all';
import type { RangeRequest } from './store';

/** A store with 2,500 keys under `a/`. Reads after the first page fail with `codes`, one each. */
async function largeStore(...codes: ErrorCode[]) {
  const store = createMemoryStore();
  const names = Array.from({ length: 2_500 }, (_, at) => `a/${String(at).padStart(5, '0')}`);
  for (const key of [...names, 'a', 'b/1']) await store.put({ key, value: '1' });
  let pages = 0;
  const range = async (request: RangeRequest) => {
    pages += 1;
    const code = pages > 1 ? codes.shift() : undefined;
    if (code !== undefined) throw new SkeinError(code, 'failed');
    const page = await store.range(request);
    // Written after the first page's revision, so it must not appear.
    await store.put({ key: 'a/99999', value: '1' });
    return page;
  };
  return { names, revision: store.revision, range };
}

describe('reading all keys of a prefix', () => {
  it('returns the keys of one revision in order, over several pages', async () => {
    const { names, revision, range } = await largeStore();
    const read = await readAll({ range }, { prefix: 'a/' });
    expect(read.kvs.map(({ key }) => key)).toEqual(names);
    expect(read.revision).toBe(revision);
  });

  it('repeats the request for a page that timed out', async () => {
    const { names, range } = await largeStore('deadline_exceeded', 'unavailable', 'no_leader');
    expect((await readAll({ range }, { prefix: 'a/' })).kvs).toHaveLength(names.length);
  });

  it('fails after several attempts, and at once if the error is permanent', async () => {
    const lost = await largeStore(...Array.from({ length: 4 }, () => 'unavailable' as const));
    await expect(readAll(lost, { prefix: 'a/' })).rejects.toThrow('failed');
    const gone = await largeStore('revision_compacted');
    await expect(readAll(gone, { prefix: 'a/' })).rejects.toThrow('failed');
  });
});
