import { expect, it } from '@jest/globals';
import { trackingProblems } from './part';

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
