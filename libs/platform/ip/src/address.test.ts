import { describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import {
  addressBytes,
  addressFromSortable,
  address,
  compareAddresses,
  formatAddress,
  makeAddress,
  parseAddress,
  reverseName,
  sortableAddress,
} from './index';

fc.configureGlobal({ seed: 1 });

const v4 = fc.bigInt({ min: 0n, max: 2n ** 32n - 1n }).map((value) => makeAddress(4, value));
const v6 = fc
  .oneof(
    fc.bigInt({ min: 0n, max: 2n ** 128n - 1n }),
    fc
      .array(fc.oneof(fc.constant(0), fc.integer({ min: 0, max: 0xffff })), {
        minLength: 8,
        maxLength: 8,
      })
      .map((groups) => groups.reduce((value, group) => (value << 16n) | BigInt(group), 0n)),
  )
  .map((value) => makeAddress(6, value));
const anyAddress = fc.oneof(v4, v6);

describe('parsing an address', () => {
  it.each([
    ['', 'empty'],
    ['10.0.0', 'octet_count'],
    ['10.0.0.0.1', 'octet_count'],
    ['10..0.1', 'octet_count'],
    ['10.0.0.256', 'octet_range'],
    ['10.0.0.1000', 'octet_range'],
    ['10.0.0.01', 'leading_zero'],
    ['010.0.0.1', 'leading_zero'],
    ['0x0a.0.0.1', 'not_an_address'],
    ['10.0.0.1 ', 'not_an_address'],
    ['web', 'not_an_address'],
    ['fe80::1%eth0', 'zone_not_allowed'],
    ['::g', 'not_an_address'],
    ['1::2::3', 'group_count'],
    ['1:2:3:4:5:6:7', 'group_count'],
    ['1:2:3:4:5:6:7:8:9', 'group_count'],
    ['1:2:3:4::5:6:7:8', 'group_count'],
    ['1:2:3:4:5:6:7:', 'group_range'],
    [':1:2:3:4:5:6:7', 'group_range'],
    [':::', 'group_range'],
    ['12345::', 'group_range'],
    ['::ffff:10.0.0.01', 'leading_zero'],
    ['10.0.0.1::', 'octet_count'],
  ])('rejects %j as %s', (text, reason) => {
    const result = parseAddress(text);
    expect(result.ok ? formatAddress(result.value) : result.reason).toBe(reason);
  });

  it.each([
    ['0.0.0.0', '0.0.0.0'],
    ['255.255.255.255', '255.255.255.255'],
    ['2001:DB8:0:0:0:0:0:1', '2001:db8::1'],
    ['2001:db8:0:1:1:1:1:1', '2001:db8:0:1:1:1:1:1'],
    ['2001:0:0:1:0:0:0:1', '2001:0:0:1::1'],
    ['2001:db8:0:0:1:0:0:1', '2001:db8::1:0:0:1'],
    ['::', '::'],
    ['::1', '::1'],
    ['1::', '1::'],
    ['0:0:0:0:0:ffff:c000:0201', '::ffff:192.0.2.1'],
    ['64:ff9b::192.0.2.33', '64:ff9b::c000:221'],
    ['0001:0:0:0:0:0:0:0', '1::'],
    ['1:2:3:4:5:6:7::', '1:2:3:4:5:6:7:0'],
  ])('parses %s and formats it as %s', (text, canonical) => {
    expect(formatAddress(address(text))).toBe(canonical);
  });

  it('parses every address that it formats', async () => {
    await fc.assert(
      fc.property(anyAddress, (one) => {
        expect(address(formatAddress(one))).toEqual(one);
        expect(addressFromSortable(sortableAddress(one))).toEqual(one);
        expect(BigInt(`0x${Buffer.from(addressBytes(one)).toString('hex')}`)).toBe(one.value);
      }),
    );
  });

  it('never throws, whatever the text', async () => {
    await fc.assert(
      fc.property(fc.oneof(fc.string(), fc.ipV4Extended(), fc.ipV6()), (text) => {
        const result = parseAddress(text);
        if (result.ok) expect(address(formatAddress(result.value))).toEqual(result.value);
      }),
    );
  });

  it('parses every IPv6 form of RFC 4291', async () => {
    await fc.assert(fc.property(fc.ipV6(), (text) => expect(parseAddress(text).ok).toBe(true)));
  });
});

describe('the sortable form of an address', () => {
  it('has a fixed width', () => {
    expect(sortableAddress(address('10.0.0.5'))).toBe('4-0a000005');
    expect(sortableAddress(address('2001:db8::5'))).toBe('6-20010db8000000000000000000000005');
  });

  it('sorts in the order of addresses', async () => {
    await fc.assert(
      fc.property(anyAddress, anyAddress, (a, b) => {
        const [left, right] = [sortableAddress(a), sortableAddress(b)];
        const byText = left < right ? -1 : left > right ? 1 : 0;
        expect(Math.sign(compareAddresses(a, b))).toBe(byText);
      }),
    );
  });

  it('rejects any other text', () => {
    for (const text of ['4-0a00005', '6-0a000005', '4-0A000005', '5-0a000005']) {
      expect(() => addressFromSortable(text)).toThrow();
    }
  });
});

describe('makeAddress', () => {
  it('rejects numbers outside the family’s range', () => {
    expect(() => makeAddress(4, 2n ** 32n)).toThrow();
    expect(() => makeAddress(6, -1n)).toThrow();
  });
});

describe('reverse name', () => {
  it('follows RFC 1035 and RFC 3596', () => {
    expect(reverseName(address('10.1.2.3'))).toBe('3.2.1.10.in-addr.arpa');
    expect(reverseName(address('2001:db8::567:89ab'))).toBe(
      'b.a.9.8.7.6.5.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.8.b.d.0.1.0.0.2.ip6.arpa',
    );
  });
});
