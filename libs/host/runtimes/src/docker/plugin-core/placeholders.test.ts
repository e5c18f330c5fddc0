// Network objects that name only the driver: the engine's calls, the network that is declared, and the object that replaces them.

import { describe, expect, it } from '@jest/globals';
import { SimulatedRegistry, web } from '../../../test/simulated-registry';
import { networkIdLabel, type EngineNetwork } from './network-objects';
import { networkNameOf } from '../../containers/networks/declarations';
import { declarationFor, isPlaceholder, replacementOf } from './placeholders';

const object: EngineNetwork = {
  id: 'o1',
  name: 'shop_default',
  driver: 'skein',
  addressDriver: 'default',
  internal: false,
  options: {},
  labels: { 'com.docker.compose.project': 'shop' },
  subnets: [{ cidr: '172.18.0.0/16', gateway: '172.18.0.1' }],
};
const declared = (more: Partial<EngineNetwork>) =>
  declarationFor(
    { ...object, ...more },
    { pools: [{ base: '10.200.0.0/16', size: 24 }], listsEveryGateway: false },
  );

describe('the network of a placeholder', () => {
  it('is named after it and has a subnet of the cluster', () => {
    expect(declared({})).toEqual({
      name: 'shop-default',
      internal: false,
      families: ['ipv4'],
      labels: { 'skein.docker-network': 'shop_default' },
    });
  });

  it('stays if an option names it', () => {
    const network = { name: 'db', internal: false, families: ['ipv4'] };
    expect(declared({ options: { net: 'db' } })).toEqual(network);
  });

  it.each([
    [{ cidr: '192.168.16.0/20', gateway: '192.168.16.1' }, false],
    [{ cidr: '10.200.3.0/24', gateway: '10.200.3.1' }, false],
    [{ cidr: 'fd3c:91ab:77e0:1::/64', gateway: 'fd3c:91ab:77e0:1::1' }, false],
    [{ cidr: '172.28.0.0/16' }, true],
    [{ cidr: '172.28.0.0/24', gateway: '172.28.0.1' }, true],
    [{ cidr: '172.28.0.0/16', gateway: '172.28.5.254' }, true],
    [{ cidr: 'fd00:1::/64', gateway: 'fd00:1::1' }, true],
  ])('has the subnet %j: %s', (subnet, isKept) => {
    expect((declared({ subnets: [subnet] }) as { subnets?: object }).subnets).toEqual(
      isKept ? [subnet] : undefined,
    );
  });

  it('has every option, as people type it', () => {
    const options = {
      Subnet: ' 10.9.0.0/24, fd00:9::/64',
      ip_range: '10.9.0.128/25',
      gateway: '10.9.0.2',
      reserve: 'Printer = 10.9.0.9,nas=10.9.0.8',
      ipv6: 'Yes',
      allow_overlap: '1',
      vni: '77',
      'com.docker.network.driver.mtu': '"1400"',
      internal: 'true',
      services: 'VIP',
      'label.hosts': 'zone=a,ssd',
      label: 'team=shop',
    };
    const reserved = { printer: '10.9.0.9', nas: '10.9.0.8' };
    expect(declared({ options })).toEqual({
      name: 'shop-default',
      families: ['ipv4', 'ipv6'],
      allowOverlap: true,
      internal: true,
      vni: 77,
      mtu: 1400,
      services: 'vip',
      subnets: [
        { cidr: '10.9.0.0/24', range: '10.9.0.128/25', gateway: '10.9.0.2', reserved },
        { cidr: 'fd00:9::/64' },
      ],
      labels: { hosts: 'zone=a,ssd', team: 'shop', 'skein.docker-network': 'shop_default' },
    });
  });

  it.each([
    [{ mtu: '100' }, 'expected a number from 576'],
    [{ subnet: '10.9.0.0' }, 'expected subnets'],
    [{ gateway: '10.9.0.1' }, 'needs -o subnet'],
    [{ subnet: '10.9.0.0/24', reserve: '10.9.0.9' }, 'expected NAME=ADDRESS'],
    [{ constructor: 'x' }, 'unsupported option'],
  ])('is refused with %j', (options, message) => {
    expect(declared({ options })).toMatchObject({ message: expect.stringContaining(message) });
  });

  it.each([
    ['My_App.2_default', /^my-app-2-default$/],
    ['10', /^10-[0-9a-f]{8}$/],
    ['a'.repeat(100), /^a{54}-[0-9a-f]{8}$/],
  ])('%s has a valid name', (name, pattern) => {
    expect(networkNameOf(name)).toMatch(pattern);
  });
});

it('a replacement has the name, options and labels that Compose compares', () => {
  const subnets = [{ cidr: '10.1.0.0/24', range: '10.1.0.128/25' }];
  const given = { ...object, subnets, internal: true, options: { net: 'web' } };
  const { Labels, ...rest } = replacementOf(given, { ...web, labels: { tier: 'front' } });
  expect(Labels).toEqual({ ...object.labels, [networkIdLabel]: 'n1' });
  expect(rest).toMatchObject({
    Name: 'shop_default',
    Internal: true,
    Options: { net: 'web' },
    IPAM: { Driver: 'skein', Config: [{ Subnet: '10.1.0.0/24', IPRange: '10.1.0.128/25' }] },
  });
  expect(isPlaceholder(given)).toBe(true);
  expect(isPlaceholder({ ...given, addressDriver: rest.IPAM.Driver })).toBe(false);
});

describe("the engine's calls", () => {
  const create = (registry: SimulatedRegistry, AddressSpace: string, Pool: string, id = 'o1') =>
    registry.call('NetworkDriver.CreateNetwork', {
      NetworkID: id,
      IPv4Data: [{ AddressSpace, Pool }],
    });

  it('give a container on a placeholder neither an address nor an interface', () => {
    const registry = new SimulatedRegistry();
    expect(create(registry, 'LocalDefault', '172.18.0.0/16')).toEqual({});
    const endpoint = { NetworkID: 'o1', EndpointID: 'e', Interface: { Address: '172.18.0.2/16' } };
    expect(registry.call('NetworkDriver.CreateEndpoint', endpoint)).toEqual({});
    expect(registry.call('NetworkDriver.Join', endpoint)).toEqual({ DisableGatewayService: true });
    expect(registry.endpoints.size).toBe(0);
  });

  it('know a placeholder after a restart of the agent', () => {
    const registry = new SimulatedRegistry();
    create(registry, 'LocalDefault', '172.18.0.0/16');
    registry.restart();
    const endpoint = { NetworkID: 'o1', EndpointID: 'e', Interface: { Address: '172.18.0.2/16' } };
    expect(registry.call('NetworkDriver.CreateEndpoint', endpoint)).toEqual({});
  });

  it('bind the replacement to its network, and refuse a second one', () => {
    const registry = new SimulatedRegistry();
    registry.plugin.pluginState.replacements.set('o0', {
      name: object.name,
      network: web.id,
      create: replacementOf(object, { ...web, labels: {} }),
      containers: {},
    });
    registry.restart();
    const pool = { Pool: '10.1.0.0/24' };
    expect(registry.call('IpamDriver.RequestPool', pool)).toMatchObject({
      PoolID: 'n1/10.1.0.0/24',
    });
    expect(create(registry, 'skein', pool.Pool)).toEqual({});
    expect(registry.plugin.pluginState.bindings.get('o1')).toEqual({
      network: 'n1',
      claims: false,
    });
    expect(create(registry, 'skein', pool.Pool, 'o2')).toContain('is being created already');
  });
});
