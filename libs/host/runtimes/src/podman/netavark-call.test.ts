import { expect, it } from '@jest/globals';
import { createdNetwork, declarationOfCall, readContainer, statusOf } from './netavark-call';

const network = {
  name: 'web',
  id: 'a1',
  driver: 'skein',
  network_interface: '',
  dns_enabled: true,
  subnets: null,
  internal: false,
  options: { network: 'pods' },
  ipam_options: null,
};

const subnet = '10.1.0.0/24';

function create(options: object, internal = false): Promise<object> {
  const subnets = [{ cidr: subnet, gateway: '10.1.0.1', reserved: {} }];
  return createdNetwork(JSON.stringify({ ...network, ...options }), async (name) => {
    if (name === 'shop_default') throw new Error('Network not found');
    const ofEngine = name === 'of-h2' && { 'skein.docker-network': name };
    return { id: 'n1', name, subnets, internal, labels: { ...ofEngine } };
  });
}

it.each([
  {},
  { ipam_options: { driver: 'host-local' } },
  { subnets: [{ subnet, gateway: '10.1.0.1' }], internal: true },
])(
  'keeps the network that Podman creates with %j, but lets Skein choose addresses',
  async (options) => {
    const ipam = { ipam_options: { driver: 'none' } };
    expect(await create(options, true)).toEqual({ ...network, ...options, ...ipam });
  },
);

it.each([
  [{ internal: true }, "Network 'pods' is not internal"],
  [{ ipv6_enabled: true }, 'has no IPv6 subnet'],
  [{ subnets: [{ subnet: '10.2.0.0/24' }] }, 'has 10.1.0.0/24, not 10.2.0.0/24'],
  [{ subnets: [{ subnet, gateway: '10.1.0.9' }] }, 'gateway 10.1.0.1, not 10.1.0.9'],
  [{ subnets: [{ subnet, lease_range: { start_ip: '10.1.0.9' } }] }, '--ip-range is not'],
  [{ routes: [{ destination: '10.3.0.0/24', gateway: '10.1.0.9' }] }, '--route is not'],
  [{ options: { network: 'pods', metric: '9' } }, 'unsupported option -o metric'],
  [{ options: { mtu: 'big' } }, 'invalid option -o mtu=big'],
  [{ ipam_options: { driver: 'dhcp' } }, '--ipam-driver dhcp is not'],
  [{ ipam_options: { other: '1' } }, 'IPAM option other is not'],
  [{ network_dns_servers: ['192.0.2.53'] }, '--dns is not'],
  [{ network_interface: 'br7' }, '--interface-name is not'],
])('refuses to create a network with %j', async (options, message) => {
  await expect(create(options)).rejects.toThrow(message);
});

const labels = { 'com.docker.compose.project': 'shop' };
const ofCompose = { name: 'shop-default', labels: { 'skein.docker-network': 'shop_default' } };

it.each([
  [{ labels }, { ...ofCompose, internal: false }],
  [
    { labels, options: { encrypted: 'true' }, internal: true, subnets: [{ subnet }] },
    { ...ofCompose, encrypted: true, internal: true, subnets: [{ cidr: subnet }] },
  ],
  [
    { labels, ipv6_enabled: true },
    { ...ofCompose, internal: false, families: ['ipv4', 'ipv6'] },
  ],
  [{ options: { network: 'pods', mtu: '1400' } }, { name: 'pods', internal: false, mtu: 1_400 }],
  [{ labels, options: { network: 'pods' } }, undefined],
  [{ name: 'pods' }, undefined],
  [{}, { ...ofCompose, internal: false }],
  [
    { name: 'of-h2' },
    { name: 'of-h2', labels: { 'skein.docker-network': 'of-h2' }, internal: false },
  ],
])('a container in a network created with %j declares %j', async (given, declaration) => {
  const created = await create({ name: 'shop_default', options: null, ...given });
  const call = JSON.stringify({
    container_id: 'c1',
    container_name: 'db',
    network: { ...created, labels: undefined },
    network_options: { interface_name: 'eth0' },
  });
  expect(declarationOfCall(call)).toEqual(declaration);
  if (declaration)
    expect(readContainer(call, '/n', { isNew: true }).network).toBe(declaration.name);
});

it('refuses to attach a container with an unknown option, but detaches it', () => {
  const container = JSON.stringify({
    container_id: 'c1',
    container_name: 'db',
    network,
    network_options: { interface_name: 'eth0', options: { host_interface_name: 'v1' } },
  });
  expect(() => readContainer(container, '/n', { isNew: true })).toThrow(
    'host_interface_name is not',
  );
  expect(readContainer(container, '/n', { isNew: false })).toMatchObject({ containerId: 'c1' });
});

it('reads the container, and reports its interface', () => {
  const container = {
    container_id: 'c1',
    container_name: 'db',
    network,
    port_mappings: [{ host_port: 8080, container_port: 80, protocol: 'tcp', range: 2 }],
    network_options: {
      aliases: ['db', 'store'],
      interface_name: 'eth0',
      static_ips: ['10.1.0.9'],
      static_mac: null,
      options: null,
    },
  };
  const spec = readContainer(JSON.stringify(container), '/run/netns/a', { isNew: true });
  expect(spec).toEqual({
    runtime: 'podman',
    configName: 'web',
    containerId: 'c1',
    ifname: 'eth0',
    netns: '/run/netns/a',
    network: 'pods',
    name: 'db',
    aliases: ['store'],
    addresses: ['10.1.0.9'],
    mac: undefined,
    ports: [
      { hostPort: 8080, containerPort: 80, protocol: 'tcp' },
      { hostPort: 8081, containerPort: 81, protocol: 'tcp' },
    ],
  });
  const mac = '02:42:0a:01:00:09';
  const attached = {
    addresses: ['10.1.0.9/24'],
    defaultGateways: [],
    gateways: ['10.1.0.1'],
    mac,
    mtu: 1_450,
  };
  const dns = { nameservers: ['169.254.83.107'], search: ['skein.internal'] };
  expect(statusOf(spec, { ...attached, dns })).toEqual({
    interfaces: {
      eth0: { mac_address: mac, subnets: [{ ipnet: '10.1.0.9/24', gateway: '10.1.0.1' }] },
    },
    dns_server_ips: ['169.254.83.107'],
    dns_search_domains: ['skein.internal'],
  });
});

it('names what is wrong with a request', async () => {
  expect(() => readContainer('{}', '/n', { isNew: true })).toThrow(/container_id/);
  await expect(create({ name: 7 })).rejects.toThrow(/not valid/);
});
