import { expect, it } from '@jest/globals';
import { tableReader, trackingProblems } from './part';

it.each([
  [null, []],
  [{ count: 60_000, most: 65_536 }, []],
  [{ count: 9, most: 0 }, []],
  [
    { count: 65_000, most: 65_536 },
    ['tracks 65000 connections in network shop, and drops new ones at 65536'],
  ],
])('the table of tracked connections %j has the problems %j', (table, details) => {
  expect(trackingProblems('in network shop', table).map(({ detail }) => detail)).toEqual(details);
});

it('reads empty tables in turns, and one that is in use at each look', async () => {
  const namespaces = Array.from({ length: 61 }, (_, at) => `sk-${at}`);
  const look = tableReader(async (netns) => ({ count: netns === 'sk-7' ? 700 : 3, most: 65_536 }));
  expect((await look(namespaces)).size).toBe(61);
  const reads: string[] = [];
  for (let time = 0; time < 12; time += 1) reads.push(...(await look(namespaces)).keys());
  expect(reads.filter((netns) => netns === 'sk-7')).toHaveLength(12);
  expect([reads.length, new Set(reads).size]).toEqual([72, 61]);
});
