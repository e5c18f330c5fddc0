import { describe, expect, it } from '@jest/globals';
import { addressesIn, readCall, resultOf, type CniError } from './cni-call';
import { idPrefixes } from './endpoint-ids';

const environment = ['ADD', 'c1', '/run/netns/a', 'eth0', ''];
const textOf = (config: object | string, env: readonly string[] = environment): string =>
  [...env, typeof config === 'string' ? config : JSON.stringify(config)].join('\0');
const web = { cniVersion: '1.0.0', name: 'web', type: 'skein' };

function errorOf(config: object | string, env?: readonly string[]): CniError {
  try {
    readCall(textOf(config, env));
  } catch (thrown) {
    return thrown as CniError;
  }
  throw new Error('the call was accepted');
}

describe('readCall', () => {
  it.each([
    ['NOMAD_NAMESPACE=default;NOMAD_JOB_ID=Shop;NOMAD_GROUP_NAME=web', 'shop-web'],
    ['NOMAD_NAMESPACE=staging;NOMAD_JOB_ID=shop;NOMAD_GROUP_NAME=web app', 'staging-shop-web-app'],
    ['NOMAD_JOB_ID=report/periodic-1767225600;NOMAD_GROUP_NAME=run', 'report-run'],
    ['IgnoreUnknown=1', undefined],
  ])("takes the service from Nomad's job and group: %s", (args, service) => {
    expect(readCall(textOf(web, ['ADD', 'c1', '/run/netns/a', 'eth0', args])).service).toBe(
      service,
    );
  });

  it('takes fixed addresses, MAC and names as containerd, nerdctl and Podman pass them', () => {
    const args = 'IgnoreUnknown=1;K8S_POD_NAME=db;IP=10.1.0.9;MAC=02:00:00:00:00:01';
    const podman = { ...web, runtimeConfig: { aliases: { web: ['store'], other: ['x'] } } };
    expect(readCall(textOf(podman, ['ADD', 'c1', '/run/netns/a', 'eth0', args]))).toMatchObject({
      network: 'web',
      name: 'db',
      aliases: ['store'],
      addresses: ['10.1.0.9'],
      mac: '02:00:00:00:00:01',
    });
    const runtimeConfig = { ips: ['10.1.0.7/24', 'fd00::7'], aliases: ['a'] };
    const containerd = { ...web, name: 'pods', network: 'web', runtimeConfig };
    expect(readCall(textOf(containerd))).toMatchObject({
      configName: 'pods',
      network: 'web',
      name: 'c1',
      addresses: ['10.1.0.7', 'fd00::7'],
      aliases: ['a'],
    });
  });

  it('prefers fixed addresses of capabilities to those of args, and these to CNI_ARGS', () => {
    const env = ['ADD', 'c1', '/n', 'eth0', 'IP=10.1.0.9'];
    const args = { cni: { ips: ['10.1.0.8/24'], mac: '02:00:00:00:00:08' } };
    const read = (ips: string[]) => readCall(textOf({ ...web, args, runtimeConfig: { ips } }, env));
    expect(read([])).toMatchObject({ addresses: ['10.1.0.8'], mac: args.cni.mac });
    expect(read(['10.1.0.7'])).toMatchObject({ addresses: ['10.1.0.7'] });
  });

  it('takes labels from args and annotations of the pod, and ignores other forms', () => {
    const labelsOf = (labels: unknown, runtimeConfig = {}) =>
      readCall(textOf({ ...web, args: { cni: { labels } }, runtimeConfig })).labels;
    const given = [{ key: 'skein.publish', value: '80' }, { key: 'app' }];
    const pod = { 'io.kubernetes.cri.pod-annotations': { 'skein.publish': '8080:80' } };
    expect(labelsOf(given)).toEqual({ 'skein.publish': '80', app: '' });
    expect(labelsOf(given, pod)).toEqual({ 'skein.publish': '8080:80', app: '' });
    expect([{ app: 'web' }, null, undefined].map((each) => labelsOf(each))).toEqual([{}, {}, {}]);
  });

  it('accepts unsupported fields that are empty, and any in DEL', () => {
    const empty = { ...web, ipam: { type: '' }, dns: {}, ipMasq: false };
    expect(readCall(textOf(empty)).network).toBe('web');
    expect(readCall(textOf({ ...web, mtu: 1400 }, ['DEL', 'c1', '', 'eth0', ''])).network).toBe(
      'web',
    );
  });

  it.each([
    [{ ...web, ipam: { type: 'host-local' } }, undefined, 2, `'ipam': {"type":"host-local"}`],
    [{ ...web, mtu: 1400 }, undefined, 2, "'mtu': 1400"],
    [
      { ...web, runtimeConfig: { ipRanges: [[{ subnet: '10.1.0.0/25' }]] } },
      undefined,
      2,
      'ipRanges',
    ],
    [{ ...web, args: { cni: { ips: '10.1.0.8' } } }, undefined, 7, "'args.cni.ips'"],
    ['{', undefined, 6, 'not JSON'],
    [{ ...web, cniVersion: '0.2.0' }, undefined, 1, 'cniVersion 0.2.0'],
    [{ ...web, name: '../web' }, undefined, 7, "'name'"],
    [web, ['ADD', '', '/n', 'eth0', ''], 4, 'CNI_CONTAINERID'],
    [web, ['ADD', 'c1', '', 'eth0', ''], 4, 'CNI_NETNS'],
    [web, ['DEL', 'c1', '', 'too-long-for-linux', ''], 4, 'CNI_IFNAME'],
    [web, ['ADD', 'c1', '/n', '..', ''], 4, 'CNI_IFNAME'],
  ])('refuses %j with %j by code %i', (config, env, code, message) => {
    expect(errorOf(config, env)).toMatchObject({ code });
    expect(errorOf(config, env).message).toContain(message);
  });

  it('accepts DEL without a network namespace, as after a reboot', () => {
    expect(readCall(textOf(web, ['DEL', 'c1', '', 'eth0', '']))).toMatchObject({ netns: '' });
  });
});

it('takes null in GC for an empty list, as programs in Go write it', () => {
  const gc = { ...web, 'cni.dev/valid-attachments': null };
  const environment = ['GC', '', '', '', ''];
  expect(readCall(textOf(gc, environment)).valid).toEqual([]);
  expect(readCall(textOf(web, environment)).valid).toBeUndefined();
});

it('names a container of ctr after its id', () => {
  const environment = ['ADD', 'default-cache', '/proc/7/ns/net', 'eth0', ''];
  expect(readCall(textOf(web, environment)).name).toBe('cache');
});

it.each([
  { hostPort: 8080, containerPort: 80 },
  { HostPort: 8080, ContainerPort: 80, Protocol: 'tcp', HostIP: '' },
])('reads the port %j', (port) => {
  const { ports } = readCall(textOf({ ...web, runtimeConfig: { portMappings: [port] } }));
  const hostAddress = 'HostIP' in port ? port.HostIP : undefined;
  expect(ports).toEqual([{ hostPort: 8080, containerPort: 80, protocol: 'tcp', hostAddress }]);
});

it('keeps a configured interface in GC, and collects no others of the chain', () => {
  const config = { ...web, interface: 'eth1' };
  const { configName, containerId: containerID, ifname } = readCall(textOf(config));
  const listed = { ...config, 'cni.dev/valid-attachments': [{ containerID, ifname: 'eth0' }] };
  const gc = readCall(textOf(listed, ['GC', '', '', '', '']));
  expect(ifname).toBe('eth1');
  expect(gc).toMatchObject({ configName, valid: [{ containerID, ifname }] });
  expect(configName).not.toBe(readCall(textOf(web)).configName);
});

describe('resultOf', () => {
  const attached = {
    addresses: ['10.1.0.5/24', 'fd00::5/64'],
    mac: '02:42:0a:01:00:05',
    mtu: 1_450,
    defaultGateways: [],
    gateways: ['10.1.0.1', undefined],
    dns: { nameservers: ['169.254.83.107'], search: ['skein.internal'] },
  };

  it('adds its interface to what earlier plugins of the chain have returned', () => {
    const prevResult = {
      interfaces: [{ name: 'cni0' }, { name: 'eth0', sandbox: '/run/netns/a' }],
      ips: [{ address: '10.88.0.2/16', interface: 1 }],
      dns: { nameservers: ['192.0.2.53'] },
    };
    const env = ['ADD', 'c1', '/run/netns/a', 'eth1', ''];
    const call = readCall(textOf({ ...web, prevResult }, env));
    const result = resultOf(call, attached);
    expect(result).toEqual({
      cniVersion: '1.0.0',
      interfaces: [
        ...prevResult.interfaces,
        { name: 'eth1', mac: attached.mac, sandbox: '/run/netns/a' },
      ],
      ips: [
        ...prevResult.ips,
        { address: '10.1.0.5/24', interface: 2, gateway: '10.1.0.1' },
        { address: 'fd00::5/64', interface: 2 },
      ],
      routes: [],
      dns: prevResult.dns,
    });
    const check = readCall(textOf({ ...web, prevResult: result }, ['CHECK', ...env.slice(1)]));
    expect(addressesIn(check)).toEqual(attached.addresses);
  });

  it('has the default routes that earlier plugins have not set', () => {
    const call = readCall(textOf({ ...web, prevResult: { routes: [{ dst: '0.0.0.0/0' }] } }));
    expect(resultOf(call, { ...attached, defaultGateways: ['10.1.0.1', 'fd00::1'] })).toMatchObject(
      {
        routes: [{ dst: '0.0.0.0/0' }, { dst: '::/0', gw: 'fd00::1' }],
      },
    );
  });

  it('adds its resolver if earlier plugins have none', () => {
    const call = readCall(textOf({ ...web, prevResult: { dns: {} } }));
    expect(resultOf(call, attached)).toMatchObject({ dns: { nameservers: ['169.254.83.107'] } });
  });

  it.each([
    ['0.4.0', { version: '4' }, {}],
    ['1.0.0', {}, {}],
    ['1.1.0', {}, { mtu: 1_450 }],
  ])('has the form of version %s', (cniVersion, ofAddress, ofInterface) => {
    const [address = ''] = attached.addresses;
    const result = resultOf(readCall(textOf({ ...web, cniVersion })), {
      ...attached,
      addresses: [address],
    });
    const { mac } = attached;
    expect(result).toMatchObject({
      ips: [{ address, interface: 0, ...ofAddress }],
      interfaces: [{ name: 'eth0', mac, sandbox: '/run/netns/a', ...ofInterface }],
      dns: attached.dns,
    });
  });
});

it('gives interfaces of different containers and configurations different ids', () => {
  const prefixes = ['a', 'b'].flatMap((configName) =>
    ['c1', 'c2'].flatMap((containerId) =>
      ['eth0', 'eth1'].map((ifname) => idPrefixes({ configName, containerId, ifname }).ofInterface),
    ),
  );
  expect(new Set(prefixes).size).toBe(8);
  for (const each of prefixes) expect(`${each}0123456789`).toMatch(/^[A-Za-z0-9_-]{1,64}$/);
});
