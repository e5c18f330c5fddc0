import { expect, it } from '@jest/globals';
import { nextDeclared, optionsStillOn } from './declared-options';

const network = {
  name: 'shop',
  outbound: true,
  flows: true,
  mtu: 1_300,
  internal: true,
  policy: 'deny' as const,
};

it.each([
  [{ flows: true }, {}, '--no-flows'],
  [{ mtu: 1_300 }, {}, '--mtu auto'],
  [{ policy: 'deny' as const }, {}, '--policy allow'],
  [{ internal: true }, { internal: false }, ''],
])('warns of %j that a file has lost, until it is back', (before, after, flag) => {
  const removed = nextDeclared(nextDeclared(nextDeclared(undefined, before), after), after);
  expect(optionsStillOn(removed, network, {})).toEqual([{ name: Object.keys(before)[0], flag }]);
  expect(optionsStillOn(nextDeclared(removed, before), network, {})).toEqual([]);
});

it.each([
  ['new networks have it too', { outbound: true }],
  ['an operator has changed it since', { mtu: 1_400 }],
  ['it was off', { discovery: false }],
])('does not warn of a removed option if %s', (_, before) => {
  const removed = nextDeclared(nextDeclared(undefined, before), {});
  expect(optionsStillOn(removed, network, { outbound: true })).toEqual([]);
});
