import { expect, it } from '@jest/globals';
import { createdNetwork, readContainer, statusOf } from './netavark-call';

const network = {
  ...{ name: 'web', id: 'a1', driver: 'skein', network_interface: '', dns_enabled: true },
  ...{ subnets: null, internal: false, options: { network: 'pods' }, ipam_options: null },
};

it('keeps the network that Podman creates, but lets Skein choose addresses', () => {
  const options = { ipam_options: { driver: 'host-local', other: '1' } };
  const created = createdNetwork(JSON.stringify({ ...network, ...options }));
  expect(created).toEqual({ ...network, ipam_options: { driver: 'none', other: '1' } });
  expect(createdNetwork(JSON.stringify(network))).toMatchObject({ id: 'a1', driver: 'skein' });
});

it('reads the container, and reports its interface', () => {
  const container = {
    ...{ container_id: 'c1', container_name: 'db', network },
    port_mappings: [{ host_port: 8080, container_port: 80, protocol: 'tcp', range: 2 }],
    network_options: {
      ...{ aliases: ['db', 'store'], interface_name: 'eth0' },
      ...{ static_ips: ['10.1.0.9'], static_mac: null, options: null },
    },
  };
  const spec = readContainer(JSON.stringify(container), '/run/netns/a');
  expect(spec).toEqual({
    ...{ runtime: 'podman', configName: 'web', containerId: 'c1' },
    ...{ ifname: 'eth0', netns: '/run/netns/a' },
    ...{ network: 'pods', name: 'db', aliases: ['store'], addresses: ['10.1.0.9'] },
    mac: undefined,
    ports: [
      { hostPort: 8080, containerPort: 80, protocol: 'tcp' },
      { hostPort: 8081, containerPort: 81, protocol: 'tcp' },
    ],
  });
  const mac = '02:42:0a:01:00:09';
  const attached = { addresses: ['10.1.0.9/24'], gateways: ['10.1.0.1'], mac, mtu: 1_450 };
  expect(statusOf(spec, { ...attached, nameserver: '169.254.83.107' })).toEqual({
    interfaces: {
      eth0: { mac_address: mac, subnets: [{ ipnet: '10.1.0.9/24', gateway: '10.1.0.1' }] },
    },
    dns_server_ips: ['169.254.83.107'],
    dns_search_domains: [],
  });
});

it('names what is wrong with a request', () => {
  expect(() => readContainer('{}', '/n')).toThrow(/container_id/);
  expect(() => createdNetwork('{')).toThrow(/not valid/);
});
