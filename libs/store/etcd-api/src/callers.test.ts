import { Metadata } from '@grpc/grpc-js';
import { describe, expect, it } from '@jest/globals';
import { Callers, demandUsersKeys } from './callers';

describe("writes to Skein's own keys", () => {
  it.each([
    ['a key', { type: 'put', key: '/skein/x', value: '' }],
    ['a range that holds them', { type: 'delete', key: '/a', rangeEnd: '/z' }],
    ['a range that ends among them', { type: 'delete', key: '/a', rangeEnd: '/skein/x' }],
  ] as const)('are refused, also in nested transactions: %s', (_, operation) => {
    const nested = { type: 'txn' as const, compare: [], success: [], failure: [operation] };
    for (const each of [operation, nested]) {
      expect(() => demandUsersKeys([each])).toThrow('permission denied');
    }
  });

  it.each([
    ['a key beside them', { type: 'put', key: '/skein', value: '' }],
    ['the range before them', { type: 'delete', key: '/a', rangeEnd: '/skein/' }],
    ['the range after them', { type: 'delete', key: '/skein0', rangeEnd: '/z' }],
    ['a read', { type: 'range', key: '/skein/', rangeEnd: '/skein0' }],
  ] as const)('do not include %s', (_, operation) => {
    expect(() => demandUsersKeys([operation])).not.toThrow();
  });
});

it('refuses to compare a hidden value, which would give it away bit by bit', () => {
  const comparing = (key: string, rangeEnd?: string) => () => {
    const compare = [
      { key, rangeEnd, target: 'value' as const, operator: '>' as const, value: '{' },
    ];
    demandUsersKeys([{ type: 'txn', compare, success: [], failure: [] }]);
  };
  expect(comparing('/skein/endpoint/n1/e1')).toThrow('permission denied');
  expect(comparing('/', '0')).toThrow('permission denied');
  expect(comparing('/skein/network/n1')).not.toThrow();
});

it('demands a valid token with at least the role', async () => {
  const callers = new Callers(async (token) => (token === 'good' ? 'operator' : undefined));
  const as = (token: string): Metadata => {
    const metadata = new Metadata();
    metadata.set('token', token);
    return metadata;
  };
  await callers.demand('viewer', as('Bearer good'));
  await callers.demand('operator', as('good'));
  await expect(callers.demand('admin', as('good'))).rejects.toThrow('permission denied');
  await expect(callers.demand('viewer', as('bad'))).rejects.toThrow('invalid auth token');
  await expect(callers.demand('viewer', new Metadata())).rejects.toThrow('user name is empty');
});
