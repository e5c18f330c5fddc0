import { expect, it } from '@jest/globals';
import { partOfList, readLongList } from './long-list';
import { jsonBytes } from './message-size';

const names = Array.from({ length: 100_000 }, (_, at) => `${100_000 + at}`.padEnd(100, 'x'));

it('reads a list of ten megabytes in pages that fit into a message', async () => {
  const sizes: number[] = [];
  const whole = await readLongList('names', async (part) => {
    const { items, ...more } = partOfList(names, (name) => name, part);
    sizes.push(jsonBytes(items));
    return { names: items, revision: sizes.length, ...more };
  });
  expect(whole).toEqual({ names, revision: 1 });
  expect(Math.max(...sizes)).toBeLessThan(800_000);
});

it('gives the whole list to a caller that asks for no page', () => {
  expect(partOfList(names, (name) => name, {})).toEqual({ items: names });
});
