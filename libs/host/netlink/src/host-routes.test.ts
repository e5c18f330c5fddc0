import { describe, expect, it } from '@jest/globals';
import { maxHostRoutes, reservedPrefixes } from './host-routes';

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

  it('keep the LAN when a VPN has a route for each of its machines', () => {
    const machines = Array.from({ length: 500 }, (_, at) => `100.64.${at >> 8}.${at & 255}/32`);
    const lan = ['192.168.1.0/24', 'fd12::/64'];
    expect(reservedPrefixes([...machines, ...lan])).toEqual(expect.arrayContaining(lan));
  });

  it('are limited to the maximum of a host record', () => {
    const many = Array.from({ length: 5_000 }, (_, at) => `10.${at >> 8}.${at & 255}.0/24`);
    expect(reservedPrefixes(many)).toHaveLength(maxHostRoutes);
  });
});
