import { describe, expect, it } from '@jest/globals';
import { maxHostRoutes, reservedPrefixes } from './inspect';

describe('the routes of a host', () => {
  it('are its prefixes, each once', () => {
    const prefixes = ['192.168.1.0/24', 'fd12::/48', '192.168.1.0/24', '10.7.0.9/32'];
    expect(reservedPrefixes(prefixes)).toEqual(['10.7.0.9/32', '192.168.1.0/24', 'fd12::/48']);
  });

  it.each([
    '0.0.0.0/0',
    '::/0',
    '0.0.0.0/1',
    '8.0.0.0/6',
    'fc00::/7',
    'fe80::/64',
    '169.254.0.0/16',
    'ff00::/8',
  ])('do not include %s', (prefix) => {
    expect(reservedPrefixes([prefix])).toEqual([]);
  });

  it('are limited to the maximum of a host record', () => {
    const many = Array.from({ length: 5_000 }, (_, at) => `10.${at >> 8}.${at & 255}.0/24`);
    expect(reservedPrefixes(many)).toHaveLength(maxHostRoutes);
  });
});
