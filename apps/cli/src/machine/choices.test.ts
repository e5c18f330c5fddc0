import { adviceOf } from '@skein/problems';
import { describe, expect, it } from '@jest/globals';
import {
  addressFault,
  candidatesOf,
  givenAddress,
  givenDnsName,
  givenPublicAddress,
  hostIdOf,
  lastingAddress,
} from './choices';

const own = [
  { device: 'eth0', address: '2001:db8::1' },
  { device: 'eth0', address: '192.0.2.1' },
  { device: 'br-lan', address: '198.51.100.1' },
  ...['docker0', 'docker_gwbridge', 'br-0123456789ab', 'podman0', 'virbr0', 'skup100'].map(
    (device, at) => ({ device, address: `172.${17 + at}.0.1` }),
  ),
];

describe('the public address of a first manager', () => {
  it.each([
    [' 203.0.113.1/32 ', '203.0.113.1'],
    ['[2001:DB8:0::1]', '2001:db8::1'],
  ])('can be given as %j', (given, address) => expect(givenPublicAddress(given)).toBe(address));

  it.each(['', 'example.test', '203.0.113.1:8480', '0.0.0.0', '127.0.0.1', '224.0.0.1', '::'])(
    'is not %j',
    (given) => {
      expect(() => givenPublicAddress(given)).toThrow('is not an IP address at which');
    },
  );
});

describe('the address of a new host', () => {
  it('is not that of a bridge for containers, and IPv6 only without IPv4', () => {
    expect(candidatesOf(own)).toEqual([own[1], own[2]]);
    expect(candidatesOf([own[0]!, ...own.slice(3)])).toEqual([own[0]]);
  });

  it.each([
    [' 192.0.2.1 ', '192.0.2.1'],
    ['192.0.2.1/24', '192.0.2.1'],
    ['eth0', '192.0.2.1'],
    ['[2001:DB8:0::1]', '2001:db8::1'],
  ])('can be given as %j', (given, address) => expect(givenAddress(given, own)).toBe(address));

  it.each(['192.0.2.9', '127.0.0.1', 'eth9', ''])('is not %j', (given) => {
    expect(() => givenAddress(given, own)).toThrow('it has 192.0.2.1 (eth0), 198.51.100.1');
  });
});

describe('the id of a new host', () => {
  it.each([
    [undefined, 'Web_1.example.org', 'web-1'],
    [' H2 ', 'other', 'h2'],
  ])('from %j on %s is %s', (given, machine, id) => expect(hostIdOf(given, machine)).toBe(id));

  it.each(['a b', '-a', 'a.b', 'a"', ''])('is not %j', (given) => {
    expect(() => hostIdOf(given, 'h1')).toThrow("Field 'host-id'");
  });
});

it.each([
  ['192.0.2.9', 'worker', /^none$/],
  [
    '192.0.2.1',
    'worker',
    /192\.0\.2\.1; this machine has 192\.0\.2\.9 \(eth0\).*join --address 192\.0\.2\.9$/,
  ],
  ['192.0.2.1', 'manager', /skein init --address 192\.0\.2\.9$/],
] as const)('tells whether the address %s of a %s is gone', (address, role, expected) => {
  const own = [{ device: 'eth0', address: '192.0.2.9' }];
  const values = addressFault({ address, role }, own);
  expect(values ? adviceOf('address_gone', values) : 'none').toMatch(expected);
});

describe('a DNS name', () => {
  it.each([
    [' M1.Example.COM. ', 'm1.example.com'],
    ['m1', 'm1'],
  ])('%j is read as %s', (given, name) => expect(givenDnsName(given)).toBe(name));

  it.each(['', '192.0.2.1', '2001:db8::1', 'localhost', 'm1:8480', 'https://m1', 'a"b', 'a..b'])(
    'is not %j',
    (given) => expect(() => givenDnsName(given)).toThrow('is not a name'),
  );
});

it.each([
  ['2001:db8::7', '2001:db8::2'],
  ['2001:db8::2', '2001:db8::2'],
  ['fd00::1', 'fd00::1'],
  ['192.0.2.1', '192.0.2.1'],
])('a host that sends from %s gets the address %s', (source, address) => {
  const table = [
    'fd000000000000000000000000000001 02 40 00 80     eth0',
    '20010db8000000000000000000000007 02 40 00 01     eth0',
    '20010db8000000000000000000000002 02 40 00 00     eth0',
  ];
  expect(lastingAddress(source, table.join('\n'))).toBe(address);
});
