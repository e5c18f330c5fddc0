import { describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import { address, mac, macFromAddress, macFromIpv4, makeAddress, parseMac } from './index';

fc.configureGlobal({ seed: 1 });

describe('a MAC address', () => {
  it.each([
    ['02:42:0A:00:00:05', '02:42:0a:00:00:05'],
    ['02-42-0a-00-00-05', '02:42:0a:00:00:05'],
  ])('%s is formatted as %s', (text, canonical) => {
    expect(mac(text)).toBe(canonical);
  });

  it.each([
    ['', 'not_a_mac'],
    ['02:42:0a:00:00', 'not_a_mac'],
    ['02:42:0a:00:00:05:06', 'not_a_mac'],
    ['2:42:a:0:0:5', 'not_a_mac'],
    ['01:00:5e:00:00:01', 'mac_multicast'],
    ['ff:ff:ff:ff:ff:ff', 'mac_multicast'],
  ])('%j is rejected as %s', (text, reason) => {
    const result = parseMac(text);
    expect(result.ok ? 'taken' : result.reason).toBe(reason);
  });
});

describe('a MAC address derived from an IP address', () => {
  it('contains the four bytes of IPv4', () => {
    expect(macFromIpv4(address('10.0.0.5'))).toBe('02:42:0a:00:00:05');
    expect(macFromAddress(address('10.0.0.5'))).toBe('02:42:0a:00:00:05');
  });

  it('is local and unicast, and differs for the next attempt', async () => {
    await fc.assert(
      fc.property(
        fc.bigInt({ min: 0n, max: 2n ** 128n - 1n }),
        fc.integer({ min: 0, max: 999 }),
        (value, attempt) => {
          const one = makeAddress(6, value);
          const first = Number.parseInt(macFromAddress(one, attempt).slice(0, 2), 16);
          expect(first & 3).toBe(2);
          expect(macFromAddress(one, attempt)).not.toBe(macFromAddress(one, attempt + 1));
        },
      ),
    );
  });
});
