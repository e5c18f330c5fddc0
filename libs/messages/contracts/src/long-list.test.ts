import { expect, it } from '@jest/globals';
import { pageOfList, readLongList } from './long-list';
import { jsonBytes } from './message-size';

const names = Array.from({ length: 100_000 }, (_, at) => `${100_000 + at}`.padEnd(100, 'x'));

it('reads a list of ten megabytes in pages that fit into a message', async () => {
  const sizes: number[] = [];
  const whole = await readLongList('names', async (page) => {
    const { items, ...more } = pageOfList(names, (name) => name, page);
    sizes.push(jsonBytes(items));
    return { names: items, revision: sizes.length, ...more };
  });
  expect(whole).toEqual({ names, revision: 1 });
  expect(Math.max(...sizes)).toBeLessThan(800_000);
});

it('gives the whole list to a caller that asks for no page', () => {
  expect(pageOfList(names, (name) => name, {})).toEqual({ items: names });
});
