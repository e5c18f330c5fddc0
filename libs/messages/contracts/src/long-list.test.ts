import { expect, it } from '@jest/globals';
import { SkeinError } from '@skein/errors';
import { partOfList, readLongList, type LongListPart } from './long-list';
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

it('reads the whole list from a service without pages', async () => {
  const ask = async (part: LongListPart): Promise<LongListPart & { names: string[] }> => {
    if ('cursor' in part) throw new SkeinError('invalid_request', 'unknown field');
    return { names: ['a', 'b'] };
  };
  expect(await readLongList('names', ask)).toEqual({ names: ['a', 'b'] });
});

it('gives the whole list to a caller that asks for no page', () => {
  expect(partOfList(names, (name) => name, {})).toEqual({ items: names });
});
