import { expect, it } from '@jest/globals';
import { tunnelCheck } from './underlay';

it.each([
  ['192.0.2.1', ['127.0.0.1', '192.0.2.1'], 0],
  ['192.0.2.1', ['127.0.0.1', '192.0.2.11'], 1],
  ['2001:DB8:0:0::1', ['2001:db8::1'], 0],
])('the tunnel address %s on a host with %j has %i faults', (vtep, addresses, faults) => {
  expect(tunnelCheck(vtep, () => addresses)()).toHaveLength(faults);
});

it('notices a lost tunnel address after two seconds, and its return at once', () => {
  let nowMs = 0;
  let addresses = ['192.0.2.1'];
  const check = tunnelCheck('192.0.2.1', () => addresses, { monotonicMs: () => nowMs });
  expect(check()).toEqual([]);
  addresses = [];
  nowMs = 1_999;
  expect(check()).toEqual([]);
  nowMs = 2_000;
  expect(check()).toHaveLength(1);
  addresses = ['192.0.2.1'];
  expect(check()).toEqual([]);
});

it('finds the tunnel address on the links of this machine', () => {
  expect(tunnelCheck('127.0.0.1')()).toEqual([]);
  expect(tunnelCheck('192.0.2.77')()).toEqual([
    {
      code: 'tunnel_address_missing',
      message: 'no link that is up has the tunnel address 192.0.2.77',
    },
  ]);
});
