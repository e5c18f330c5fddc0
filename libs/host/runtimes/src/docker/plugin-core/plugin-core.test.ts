// The plugin core with calls in the engine's order, repeated, out of order, and with unknown ids.

import { beforeEach, describe, expect, it } from '@jest/globals';
import { addressRequest, macOf, SimulatedRegistry, web } from '../../../test/simulated-registry';

const pool = 'n1/10.1.0.0/24';
const mac = macOf(1);
const own = { AddressSpace: 'skein', Pool: '10.1.0.0/24', Gateway: '10.1.0.1/24' };
let registry: SimulatedRegistry;
const call = (...args: Parameters<SimulatedRegistry['call']>) => registry.call(...args);
const createNetwork = (id: string, net: string, data: object[] = [own]) =>
  call('NetworkDriver.CreateNetwork', {
    NetworkID: id,
    Options: { 'com.docker.network.generic': { net } },
    IPv4Data: data,
    IPv6Data: null,
  });
const createEndpoint = (id: string, address: string, with_ = mac) =>
  call('NetworkDriver.CreateEndpoint', {
    NetworkID: 'net',
    EndpointID: id,
    Interface: { Address: address, MacAddress: with_ },
  });
const endpoint = (id: string) => ({ NetworkID: 'net', EndpointID: id });
const join = (id: string, sandbox = '/run/docker/netns/one') =>
  call('NetworkDriver.Join', { ...endpoint(id), SandboxKey: sandbox });
const release = (address: string) =>
  call('IpamDriver.ReleaseAddress', { PoolID: pool, Address: address });
const held = () => [...registry.endpoints.values()].flatMap(({ addresses }) => addresses);

beforeEach(() => {
  registry = new SimulatedRegistry();
  createNetwork('net', 'web');
});

describe('a pool', () => {
  it('is a subnet of the network that the options name', () => {
    const asked = { Pool: '10.1.0.0/24', Options: { net: 'web' } };
    expect(call('IpamDriver.RequestPool', asked)).toMatchObject({
      PoolID: pool,
      Pool: '10.1.0.0/24',
    });
  });

  it.each([
    ['without a network that is invalid', { Pool: 'nonsense' }, 'invalid_request'],
    ['of an unknown network', { Options: { net: 'nobody' } }, 'network_not_found'],
    ['of another subnet', { Options: { net: 'web' }, Pool: '10.9.0.0/24' }, 'network_differs'],
    ['that is invalid', { Options: { net: 'web' }, Pool: 'nonsense' }, 'network_differs'],
    [
      'with an unsupported option',
      { Options: { net: 'web', a: 'b' } },
      'unsupported option --ipam-opt a',
    ],
    [
      'with a range in another subnet',
      { Options: { net: 'web' }, Pool: '10.1.0.0/24', SubPool: '10.2.0.0/25' },
      'address_outside_subnet',
    ],
    [
      'of a family that the network lacks',
      { Options: { net: 'web' }, V6: true },
      'address_outside',
    ],
  ])('%s is refused', (_, body, code) => {
    expect(call('IpamDriver.RequestPool', body)).toContain(code);
  });

  it('may have a range, in which addresses are chosen, while requested ones may be outside', () => {
    const asked = { Pool: '10.1.0.0/24', SubPool: '10.1.0.128/25', Options: { net: 'web' } };
    const part = `${pool}/10.1.0.128/25`;
    expect(call('IpamDriver.RequestPool', asked)).toMatchObject({
      PoolID: part,
      Pool: '10.1.0.0/24',
    });
    const first = call('IpamDriver.RequestAddress', addressRequest(part, mac));
    expect(first).toMatchObject({ Address: '10.1.0.128/24' });
    expect(call('IpamDriver.RequestAddress', addressRequest(part, mac))).toEqual(first);
    const named = addressRequest(part, macOf(2), '10.1.0.7');
    expect(call('IpamDriver.RequestAddress', named)).toMatchObject({ Address: '10.1.0.7/24' });
    call('IpamDriver.ReleaseAddress', { PoolID: part, Address: '10.1.0.128' });
    expect(held()).toEqual(['10.1.0.7/24']);
  });

  it('may have a range in each family', () => {
    const [four, six] = ['n2/10.2.0.0/24/10.2.0.64/26', 'n2/fd00:2::/64/fd00:2::50/124'];
    call('IpamDriver.RequestAddress', addressRequest(four, mac));
    const given = call('IpamDriver.RequestAddress', addressRequest(six, mac));
    expect(given).toMatchObject({ Address: 'fd00:2::50/64' });
    expect(held()).toEqual(['10.2.0.64/24', 'fd00:2::50/64']);
  });

  it('that we chose is refused if the engine immediately requests another one', () => {
    const asked = { Options: { net: 'web' } };
    expect(call('IpamDriver.RequestPool', asked)).toMatchObject({ Pool: '10.1.0.0/24' });
    expect(call('IpamDriver.RequestPool', asked)).toContain('subnet_overlap');
    registry.nowMs += 10_000;
    expect(call('IpamDriver.RequestPool', asked)).toMatchObject({ Pool: '10.1.0.0/24' });
  });
});

describe('an address', () => {
  it('that a reboot has freed goes to the next container, although the engine never released it', () => {
    call('IpamDriver.RequestAddress', addressRequest(pool, mac, '10.1.0.7'));
    createEndpoint('before', '10.1.0.7/24');
    registry.endpoints.clear();
    call('IpamDriver.RequestAddress', addressRequest(pool, macOf(2), '10.1.0.7'));
    expect(createEndpoint('after', '10.1.0.7/24', macOf(2))).toEqual({ Interface: {} });
  });

  it('that is reserved or a gateway is the same each time, and belongs to no endpoint', () => {
    const gateway = { PoolID: pool, Options: { RequestAddressType: 'com.docker.network.gateway' } };
    for (let time = 0; time < 2; time += 1) {
      expect(call('IpamDriver.RequestAddress', gateway)).toMatchObject({ Address: '10.1.0.1/24' });
      expect(
        call('IpamDriver.RequestAddress', { PoolID: pool, Address: '10.1.0.9', Options: null }),
      ).toMatchObject({ Address: '10.1.0.9/24' });
      expect(release('10.1.0.1')).toEqual({});
    }
    expect(held()).toEqual([]);
  });

  it.each([
    [
      'another gateway',
      { Address: '10.1.0.7', Options: { RequestAddressType: 'com.docker.network.gateway' } },
      'network_differs',
    ],
    ['outside of the pool', addressRequest(pool, mac, '10.9.0.1'), 'address_outside_subnet'],
    ['that is invalid', addressRequest(pool, mac, 'ten'), 'invalid_request'],
    ['for an invalid MAC address', addressRequest(pool, 'mac'), 'invalid_request'],
    ['of an unknown pool', addressRequest('n9/10.9.0.0/24', mac), 'network_not_found'],
    ['of an invalid pool', addressRequest('', mac), 'network_not_found'],
    ['that is not reserved, without a MAC address', { Address: '10.1.0.8' }, 'invalid_request'],
  ])('%s is refused', (_, body, code) => {
    expect(call('IpamDriver.RequestAddress', { PoolID: pool, ...body })).toContain(code);
    expect(held()).toEqual([]);
  });

  it('is attached before the engine gets it, and only once for repeated calls', () => {
    for (let time = 0; time < 3; time += 1) {
      expect(call('IpamDriver.RequestAddress', addressRequest(pool, mac))).toEqual({
        Address: '10.1.0.2/24',
        Data: {},
      });
    }
    expect(held()).toEqual(['10.1.0.2/24']);
  });

  it('that is requested replaces the one that was chosen for the same MAC address', () => {
    call('IpamDriver.RequestAddress', addressRequest(pool, mac));
    expect(call('IpamDriver.RequestAddress', addressRequest(pool, mac, '10.1.0.77'))).toMatchObject(
      {
        Address: '10.1.0.77/24',
      },
    );
    expect(held()).toEqual(['10.1.0.77/24']);
  });

  it('is attached once if the agent restarts during the attach and the engine repeats the call', () => {
    registry.isEnding = true;
    call('IpamDriver.RequestAddress', addressRequest(pool, mac));
    expect(call('IpamDriver.RequestAddress', addressRequest(pool, mac))).toMatchObject({
      Address: '10.1.0.2/24',
    });
    expect(held()).toEqual(['10.1.0.2/24']);
    registry.isEnding = true;
    call('IpamDriver.RequestAddress', addressRequest(pool, mac, '10.1.0.50'));
    call('IpamDriver.RequestAddress', addressRequest(pool, mac, '10.1.0.60'));
    expect(held()).toEqual(['10.1.0.60/24']);
  });

  it('is released once, and releases of other addresses have no effect', () => {
    call('IpamDriver.RequestAddress', addressRequest(pool, mac));
    for (const text of ['10.1.0.2', '10.1.0.2', '10.1.0.200', 'nonsense', '']) {
      expect(release(text)).toEqual({});
    }
    expect(held()).toEqual([]);
    expect(registry.plugin.pluginState.holds.size).toBe(0);
  });

  it('of each family belongs to the same endpoint', () => {
    const [four, six] = ['n2/10.2.0.0/24', 'n2/fd00:2::/64'];
    expect(call('IpamDriver.RequestAddress', addressRequest(four, mac))).toMatchObject({
      Address: '10.2.0.2/24',
    });
    expect(call('IpamDriver.RequestAddress', addressRequest(six, mac))).toMatchObject({
      Address: 'fd00:2::2/64',
    });
    expect(registry.endpoints.size).toBe(1);
    call('IpamDriver.RequestAddress', addressRequest(six, mac, 'fd00:2::99'));
    expect(held()).toEqual(['10.2.0.2/24', 'fd00:2::99/64']);
  });
});

describe('a network object', () => {
  it.each([
    ['names no network', {}, [own], 'invalid_request'],
    ['names an unknown network', { net: 'nobody' }, [own], 'network_not_found'],
    ['has another subnet', { net: 'web' }, [{ ...own, Pool: '10.9.0.0/24' }], 'network_differs'],
    [
      'has another gateway',
      { net: 'web' },
      [{ ...own, Gateway: '10.1.0.2/24' }],
      'network_differs',
    ],
    [
      'has an unsupported option',
      { net: 'web', parent: 'eth0' },
      [own],
      'invalid_request: unsupported option -o parent',
    ],
    ['has a wrong value', { net: 'web', services: 'ipvs' }, [own], 'expected dns or vip'],
    [
      'has an option that the network lacks',
      { net: 'web', outbound: 'yes' },
      [own],
      'network_differs: Network web has another value of outbound',
    ],
    [
      'reserves an address that the network does not',
      { net: 'web' },
      [{ ...own, AddressSpace: 'LocalDefault', AuxAddresses: { printer: '10.1.0.8/24' } }],
      'network_differs: Address 10.1.0.8 is not reserved on network web',
    ],
  ])('that %s is refused', (_, generic, IPv4Data, code) => {
    const body = { NetworkID: 'x', Options: { 'com.docker.network.generic': generic }, IPv4Data };
    expect(call('NetworkDriver.CreateNetwork', body)).toContain(code);
    expect(registry.plugin.pluginState.bindings.has('x')).toBe(false);
  });

  it('declares a network with its options, as people type them', () => {
    const generic = { net: 'new', 'skein.Services': ' VIP', host_access: '', outbound: 'off' };
    const IPv4Data = [{ AddressSpace: 'LocalDefault', Pool: '10.5.0.0/24' }];
    const Options = { 'com.docker.network.generic': generic };
    expect(call('NetworkDriver.CreateNetwork', { NetworkID: 'x', Options, IPv4Data })).toEqual({});
    expect(registry.find('new')).toMatchObject({
      services: 'vip',
      hostAccess: true,
      outbound: false,
    });
  });

  it('with addresses of another driver declares a new network', () => {
    const data = { AddressSpace: 'LocalDefault', Pool: '10.5.0.0/24', Gateway: '10.5.0.1/24' };
    expect(createNetwork('new', 'fresh', [data])).toEqual({});
    expect(registry.find('fresh')?.subnets).toEqual([
      { cidr: '10.5.0.0/24', gateway: '10.5.0.1', reserved: {} },
    ]);
    expect(registry.plugin.pluginState.bindings.get('new')).toEqual({
      network: 'declared-fresh',
      claims: true,
    });
  });

  it('can be deleted repeatedly', () => {
    for (let time = 0; time < 2; time += 1) {
      expect(call('NetworkDriver.DeleteNetwork', { NetworkID: 'net' })).toEqual({});
    }
    expect(registry.plugin.pluginState.bindings.size).toBe(0);
  });
});

describe('an endpoint', () => {
  beforeEach(() => void call('IpamDriver.RequestAddress', addressRequest(pool, mac)));

  it.each(['speed', 'com.docker.network.endpoint.ifname'])(
    'with the unsupported option %s is refused',
    (option) => {
      const Options = { 'com.docker.network.portmap': [], [option]: 'x' };
      const body = { NetworkID: 'net', EndpointID: 'one', Interface: null, Options };
      const message = `invalid_request: unsupported option --driver-opt ${option}`;
      expect(call('NetworkDriver.CreateEndpoint', body)).toContain(message);
    },
  );

  it('is created with a reply that contains the MAC address only if the engine sent none', () => {
    expect(createEndpoint('one', '10.1.0.2/24')).toEqual({ Interface: {} });
    expect(createEndpoint('one', '10.1.0.2/24', '')).toEqual({ Interface: { MacAddress: mac } });
    expect(registry.endpoints.size).toBe(1);
  });

  it('is joined with its interface, a route to the resolver and no gateway', () => {
    createEndpoint('one', '10.1.0.2/24');
    const reply = join('one');
    expect(reply).toEqual(join('one'));
    expect(reply).toEqual({
      InterfaceName: { SrcName: expect.stringMatching(/^s[0-9a-f]{12}$/), DstPrefix: 'eth' },
      StaticRoutes: [{ Destination: '169.254.83.107/32', RouteType: 1 }],
    });
  });

  it.each([
    ['its gateway', null, false, '10.1.0.1'],
    ['no gateway if the engine must publish ports', [{ Port: 80 }], false, undefined],
    ['no gateway through an internal object', [], true, undefined],
  ])('of an outbound network gets %s', (_, ports, isInternal, gateway) => {
    registry.networks[0] = { ...web, outbound: true };
    const Options = {
      'com.docker.network.generic': { net: 'web' },
      'com.docker.network.internal': isInternal,
    };
    call('NetworkDriver.CreateNetwork', { NetworkID: 'net', Options, IPv4Data: [own] });
    createEndpoint('one', '10.1.0.2/24');
    const body = { ...endpoint('one'), Options: { 'com.docker.network.portmap': ports } };
    const { Gateway, InterfaceName } = call('NetworkDriver.Join', body) as Record<string, unknown>;
    expect([Gateway, InterfaceName]).toEqual([gateway, expect.anything()]);
  });

  it('is not joined before the host has its interface', () => {
    registry.isPlugging = false;
    const second = '02:42:ff:00:00:02';
    call('IpamDriver.RequestAddress', addressRequest(pool, second));
    createEndpoint('one', '10.1.0.3/24', second);
    expect(join('one')).toContain('unavailable');
    registry.isPlugging = true;
    expect(join('one')).toMatchObject({ InterfaceName: { DstPrefix: 'eth' } });
  });

  it('of a second network in one sandbox has another route to the resolver', () => {
    createEndpoint('one', '10.1.0.2/24');
    join('one');
    call('IpamDriver.RequestAddress', addressRequest('n2/10.2.0.0/24', mac));
    const other = {
      NetworkID: 'n',
      EndpointID: 'two',
      Interface: { Address: '10.2.0.2/24', MacAddress: mac },
    };
    call('NetworkDriver.CreateEndpoint', other);
    expect(join('two')).toMatchObject({
      StaticRoutes: [{ Destination: '169.254.83.106/31', RouteType: 1 }],
      DisableGatewayService: true,
    });
  });

  it('of a network that overlaps another one of the container is not joined', () => {
    const lab = { ...web, id: 'n3', name: 'lab', subnets: [{ ...web.subnets[0]!, reserved: {} }] };
    registry.networks.push(lab);
    createEndpoint('one', '10.1.0.2/24');
    join('one');
    const given = call('IpamDriver.RequestAddress', addressRequest('n3/10.1.0.0/24', macOf(3)));
    createNetwork('lab-net', 'lab');
    const Interface = { ...(given as { Address: string }), MacAddress: macOf(3) };
    const other = { NetworkID: 'lab-net', EndpointID: 'two', Interface };
    call('NetworkDriver.CreateEndpoint', other);
    expect(join('two')).toContain('10.1.0.0/24 overlaps with 10.1.0.0/24 of network web');
    expect(join('two', '/run/docker/netns/two')).toMatchObject({ InterfaceName: {} });
  });

  it('that is unknown cannot be joined, but leave and delete succeed', () => {
    expect(join('stranger')).toContain('endpoint_not_found');
    expect(call('NetworkDriver.Leave', endpoint('stranger'))).toEqual({});
    expect(call('NetworkDriver.DeleteEndpoint', endpoint('stranger'))).toEqual({});
    expect(held()).toEqual(['10.1.0.2/24']);
  });

  it('keeps its address when another container uses the same MAC address', () => {
    createEndpoint('one', '10.1.0.2/24');
    expect(call('IpamDriver.RequestAddress', addressRequest(pool, mac))).toContain('mac_taken');
    expect(createEndpoint('two', '10.1.0.2/24')).toContain('address_taken');
    // The engine then releases the address on behalf of the second container.
    expect(release('10.1.0.2')).toEqual({});
    expect(held()).toEqual(['10.1.0.2/24']);
    expect(join('one')).toMatchObject({ InterfaceName: {} });
  });

  it('is detached for any order of release, leave and delete', () => {
    createEndpoint('one', '10.1.0.2/24');
    join('one');
    release('10.1.0.2');
    call('NetworkDriver.DeleteEndpoint', endpoint('one'));
    call('NetworkDriver.Leave', endpoint('one'));
    expect(held()).toEqual([]);
    expect(registry.plugin.pluginState.holds.size).toBe(0);
  });

  it('can be detached after restarts of the agent', () => {
    createEndpoint('one', '10.1.0.2/24');
    registry.restart();
    join('one');
    registry.restart();
    call('NetworkDriver.Leave', endpoint('one'));
    call('NetworkDriver.DeleteEndpoint', endpoint('one'));
    registry.restart();
    release('10.1.0.2');
    expect(held()).toEqual([]);
  });

  it('with an address of another driver is attached when it is created, and detached when it is deleted', () => {
    const data = {
      AddressSpace: 'LocalDefault',
      Pool: web.subnets[0]!.cidr,
      Gateway: '10.1.0.1/24',
    };
    createNetwork('net', 'web', [data]);
    expect(createEndpoint('one', '10.1.0.30/24', '')).toMatchObject({
      Interface: { MacAddress: expect.any(String) },
    });
    expect(createEndpoint('two', '10.1.0.30/24', '')).toContain('address_taken');
    expect(held()).toContain('10.1.0.30/24');
    call('NetworkDriver.DeleteEndpoint', endpoint('one'));
    expect(held()).toEqual(['10.1.0.2/24']);
  });
});
