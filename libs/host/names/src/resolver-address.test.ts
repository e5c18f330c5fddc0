import { describe, expect, it } from '@jest/globals';
import { address, cidr, contains } from '@skein/ip';
import { maxResolverRoutes, resolverAddress, resolverOf, resolverRoute } from './resolver-address';

it.each([
  [['10.1.0.1'], resolverAddress],
  [['fd00::1', '10.1.0.1'], resolverAddress],
  [['fd00::1'], 'fd00::1'],
])('containers of a network with gateways %j use the resolver %s', (gateways, resolver) => {
  expect(resolverOf(gateways.map((gateway) => ({ gateway })))).toBe(resolver);
});

describe('route to the resolver', () => {
  const routes = Array.from({ length: maxResolverRoutes }, (_, nth) => resolverRoute(nth) ?? '');

  it('is the address itself for the first network, and a different prefix for each further one', () => {
    expect(routes.slice(0, 3)).toEqual([
      '169.254.83.107/32',
      '169.254.83.106/31',
      '169.254.83.104/30',
    ]);
    expect(new Set(routes).size).toBe(maxResolverRoutes);
  });

  it('always includes the resolver’s address', () => {
    for (const route of routes) expect(contains(cidr(route), address(resolverAddress))).toBe(true);
  });

  it('does not exist for more networks than there are prefixes', () => {
    expect(resolverRoute(maxResolverRoutes)).toBeNull();
    expect(resolverRoute(-1)).toBeNull();
  });
});
