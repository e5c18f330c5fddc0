// Network objects that name Skein's address driver but no network: the engine's calls, and which object a pool belongs to.

import { beforeEach, describe, expect, it } from '@jest/globals';
import { addressRequest, macOf, SimulatedRegistry } from '../../../test/simulated-registry';
import { isLateBound, isNeutral, latePoolId, objectsOfPool } from './late-binding';
import { networkIdLabel, type EngineNetwork } from './network-objects';
import { declarationFor, isPlaceholder } from './placeholders';
import type { Binding } from './plugin-state';

const objectOf = (name: string, cidr: string, more = {}): EngineNetwork => ({
  id: `id-${name}`,
  name,
  driver: 'skein',
  addressDriver: 'skein',
  internal: false,
  options: {},
  labels: {},
  subnets: [{ cidr }],
  ...more,
});

describe("the engine's calls", () => {
  let registry: SimulatedRegistry;
  beforeEach(() => void (registry = new SimulatedRegistry()));

  const pool = (asked = {}) =>
    registry.call('IpamDriver.RequestPool', asked) as { PoolID: string; Pool: string };
  const create = (Pool: string) =>
    registry.call('NetworkDriver.CreateNetwork', {
      NetworkID: 'o1',
      IPv4Data: [{ AddressSpace: 'skein', Pool }],
    });
  const bind = (network: string, ...pools: string[]) =>
    registry.plugin.pluginState.bindings.set('o1', { network, claims: false, pools });
  const address = (poolId: string, wanted = '') =>
    registry.call('IpamDriver.RequestAddress', addressRequest(poolId, macOf(1), wanted));

  it('give each object a neutral subnet of its own', () => {
    const subnets = Array.from({ length: 500 }, (_, nth) => {
      const { Pool } = pool({ V6: nth % 2 === 1 });
      expect(create(Pool)).toEqual({});
      return Pool;
    });
    expect(new Set(subnets).size).toBe(500);
    expect(subnets.filter((subnet) => !isNeutral(subnet))).toEqual([]);
    expect(registry.plugin.pluginState.placeholders.size).toBe(0);
  });

  it('create the object although the agent restarts between them', () => {
    const { Pool } = pool();
    registry.restart();
    expect(create(Pool)).toEqual({});
  });

  it('end when the engine rejects one neutral subnet after the other', () => {
    const answers = Array.from({ length: 101 }, () => pool());
    expect(answers.at(-1)).toContain('this host has a route to 240.0.0.0/5');
    expect(pool()).toHaveProperty('Pool');
  });

  it('give a container no address until the pool is bound', () => {
    expect(address(pool().PoolID)).toContain('must be bound first');
    expect(registry.endpoints.size).toBe(0);
  });

  it("give it one of the network's subnet, and release it after a restart of the agent", () => {
    const { PoolID } = pool();
    bind('n1', PoolID);
    expect(address(PoolID)).toMatchObject({ Address: '10.1.0.2/24' });
    registry.restart();
    registry.call('IpamDriver.ReleaseAddress', { PoolID, Address: '10.1.0.2' });
    expect(registry.endpoints.size).toBe(0);
  });

  it.each([
    ['', '10.1.0.128/24'],
    ['10.1.0.7', '10.1.0.7/24'],
  ])("keep the user's subnet, range and fixed address '%s'", (wanted, Address) => {
    const { PoolID } = pool({ Pool: '10.1.0.1/24', SubPool: '10.1.0.128/25' });
    expect(create('10.1.0.0/24')).toEqual({});
    bind('n1', PoolID);
    expect(address(PoolID, wanted)).toMatchObject({ Address });
  });

  it('add the IPv6 address that the object has no pool for', () => {
    const { PoolID } = pool();
    bind('n2', PoolID);
    const { Address } = address(PoolID) as { Address: string };
    const Interface = { Address, MacAddress: macOf(1) };
    expect(
      registry.call('NetworkDriver.CreateEndpoint', {
        NetworkID: 'o1',
        EndpointID: 'e',
        Interface,
      }),
    ).toEqual({ Interface: { AddressIPv6: 'fd00:2::2/64' } });
  });

  it('refuse an address of a family that the network lacks', () => {
    const { PoolID } = pool({ V6: true });
    bind('n1', PoolID);
    expect(address(PoolID)).toContain('network web has no IPv6 subnet');
  });
});

describe('a late-bound object', () => {
  const engine = { pools: [], listsEveryGateway: false };

  it('is never replaced', () => {
    const object = objectOf('shop_default', '240.1.2.4/30');
    expect([isLateBound(object), isPlaceholder(object)]).toEqual([true, false]);
    for (const more of [{ addressOptions: { net: 'web' } }, { labels: { [networkIdLabel]: 'n' } }])
      expect(isLateBound({ ...object, ...more })).toBe(false);
  });

  it.each([
    ['240.1.2.4/30', false],
    ['203.0.113.0/24', false],
    ['240.1.2.0/24', true],
    ['172.28.0.0/16', true],
  ])('declares the subnet %s: %s', (cidr, isKept) => {
    const subnets = [{ cidr, gateway: cidr.replace(/\d+\/.*/, '1') }];
    const declared = declarationFor(objectOf('shop_default', cidr, { subnets }), engine);
    expect((declared as { subnets?: object }).subnets).toEqual(isKept ? subnets : undefined);
  });
});

describe('the object of a pool', () => {
  const subnet = '10.9.0.0/24';
  const idOf = (token: string) => latePoolId({ subnet, token, range: '' });
  const [a, b] = [objectOf('a', subnet), objectOf('b', '10.9.0.1/24')];
  const none = new Map<string, Binding>();

  it('is the one with its subnet', () => {
    expect(objectsOfPool(idOf('x'), [objectOf('c', '10.8.0.0/24'), b], none)).toEqual([b]);
    expect(objectsOfPool(idOf('x'), [], none)).toMatchObject({ code: 'network_not_found' });
  });

  it('is not guessed among those of several networks', () => {
    expect(objectsOfPool(idOf('x'), [a, b], none)).toMatchObject({ code: 'subnet_overlap' });
  });

  it('is not one that has another pool with that subnet', () => {
    const bindings = new Map([[a.id, { network: 'n1', claims: false, pools: [idOf('x')] }]]);
    expect(objectsOfPool(idOf('y'), [a, b], bindings)).toEqual([b]);
  });

  it('may be any of those that name the same network', () => {
    const both = [a, b].map((object) => ({ ...object, options: { net: 'web' } }));
    expect(objectsOfPool(idOf('x'), both, none)).toEqual(both);
  });
});
