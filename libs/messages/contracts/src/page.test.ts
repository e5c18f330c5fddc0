import { describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import { jsonBytes } from './message-size';
import { pageOf, type Page, type PageRequest } from './page';

fc.configureGlobal({ seed: 1 });

const keyOf = ({ name }: { name: string }): string => name;

function allPages<Item>(read: (request: PageRequest) => Page<Item>, limit: number): Item[][] {
  const pages: Item[][] = [];
  for (let cursor: string | undefined, isLast = false; !isLast; isLast = cursor === undefined) {
    const page = read({ limit, cursor });
    pages.push(page.items);
    ({ cursor } = page);
  }
  return pages;
}

describe('pages', () => {
  it('contain every item once, in order', async () => {
    const names = fc.uniqueArray(fc.string({ maxLength: 4 }), { maxLength: 60 });
    await fc.assert(
      fc.property(names, fc.integer({ min: 1, max: 20 }), (all, limit) => {
        const items = all.map((name) => ({ name }));
        const pages = allPages((request) => pageOf(items, keyOf, request), limit);
        expect(pages.flat().map(keyOf)).toEqual(all.toSorted((a, b) => (a < b ? -1 : 1)));
        expect(pages.slice(0, -1).every((page) => page.length === limit)).toBe(true);
      }),
    );
  });

  it('fit into a message of 1 MiB, however large the items are', () => {
    const items = Array.from({ length: 3_000 }, (_, at) => ({
      name: String(at),
      labels: { note: 'é'.repeat(at % 1_000) },
    }));
    const pages = allPages((request) => pageOf(items, keyOf, request), 1_000);
    expect(pages.flat()).toHaveLength(3_000);
    for (const page of pages) expect(jsonBytes(page)).toBeLessThan(1_000_000);
  });

  it('contain an item that is larger than a page', () => {
    const items = [{ name: 'a', text: 'x'.repeat(800_000) }, { name: 'b' }];
    const pages = allPages((request) => pageOf(items, keyOf, request), 10);
    expect(pages.map((page) => page.map(keyOf))).toEqual([['a'], ['b']]);
  });
});
