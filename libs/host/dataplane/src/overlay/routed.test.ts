import { expect, it } from '@jest/globals';
import { outsideRangesOf } from './routed';

const subnets = ['10.1.0.0/24', '10.1.1.0/24', 'fd00::/64'].map((cidr) => ({ cidr, gateway: '' }));
const routes = [
  { prefix: '172.16.0.0/12', gateway: '10.1.0.100' },
  { prefix: '192.168.0.0/16', gateway: '10.1.0.9' },
];
const network = { id: 'n', vni: 1, mtu: 1_450, subnets, routes };
const endpoint = { id: 'e', networkId: 'n', host: 'h', addresses: ['10.1.0.2/24'], mac: '' };

it.each([
  ['8.8.8.8/32', ['8.8.8.8']],
  ['10.0.0.0/8', ['10.0.0.0-10.0.255.255', '10.1.2.0-10.255.255.255']],
  // The subnet was added after the address was allowed.
  ['10.1.1.7/32', []],
  ['128.0.0.0/1', ['128.0.0.0-169.253.255.255', '169.255.0.0-223.255.255.255']],
  ['fd00::/63', ['fd00:0:0:1::-fd00::1:ffff:ffff:ffff:ffff']],
  ['10.1.0.100', ['172.16.0.0-172.31.255.255']],
])('an endpoint that is allowed %s may send from %j outside the subnets', (allowed, ranges) => {
  expect(outsideRangesOf(network, { ...endpoint, allowedAddresses: [allowed] })).toEqual(ranges);
});
