import { describe, expect, it } from '@jest/globals';
import { PublicAddress } from './public-address';

const vtep = '192.168.1.2';

describe('PublicAddress', () => {
  it.each([
    ['without the setting, also behind a proxy', undefined, '198.51.100.2', undefined],
    ['as NATS sees it', 'auto', '198.51.100.2', '198.51.100.2'],
    ['if NATS sees its own', 'auto', vtep, undefined],
    ['as it is set', '2001:db8:0::1', vtep, '2001:db8::1'],
  ])('registers the address %s', (_, publicAddress, seen, wanted) => {
    const { registration } = new PublicAddress({ vtep, publicAddress }, () => seen);
    expect(registration).toStrictEqual(wanted === undefined ? {} : { publicAddress: wanted });
  });

  it('follows a change, and keeps the address while NATS tells none', () => {
    const seen = ['198.51.100.2', '198.51.100.2', '203.0.113.2', undefined];
    const address = new PublicAddress({ vtep, publicAddress: 'auto' }, () => seen.shift());
    expect([address.update(), address.update(), address.update()]).toEqual([false, true, false]);
    expect(address.registration).toEqual({ publicAddress: '203.0.113.2' });
  });
});
