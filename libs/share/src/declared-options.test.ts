import { expect, it } from '@jest/globals';
import { nextDeclared, removedOptionWarnings } from './declared-options';

const network = {
  name: 'shop',
  outbound: true,
  flows: true,
  mtu: 1_300,
  internal: true,
  policy: 'deny' as const,
};

it.each([
  [{ flows: true }, {}, 'skein network update shop --no-flows'],
  [{ mtu: 1_300 }, {}, 'skein network update shop --mtu auto'],
  [{ policy: 'deny' as const }, {}, 'skein network update shop --policy allow'],
  [{ internal: true }, { internal: false }, "'skein network delete shop' if it stays"],
])('warns of %j that a file has lost, until it is back', (before, after, remedy) => {
  const removed = nextDeclared(nextDeclared(nextDeclared(undefined, before), after), after);
  expect(removedOptionWarnings('h1', removed, network, {})).toEqual([
    expect.stringContaining(remedy),
  ]);
  expect(removedOptionWarnings('h1', nextDeclared(removed, before), network, {})).toEqual([]);
});

it.each([
  ['new networks have it too', { outbound: true }],
  ['an operator has changed it since', { mtu: 1_400 }],
  ['it was off', { discovery: false }],
])('does not warn of a removed option if %s', (_, before) => {
  const removed = nextDeclared(nextDeclared(undefined, before), {});
  expect(removedOptionWarnings('h1', removed, network, { outbound: true })).toEqual([]);
});
