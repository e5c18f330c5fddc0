// Container runtimes that use CNI: the plugin's script is called as a runtime calls it, on hosts of a real cluster.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { Stack } from '@skein/harness';
import { identityDir } from '@skein/local-cluster';
import { eventually } from '@skein/waiting';
import { clientProgram } from '../support/client-programs';
import { callCni } from '../support/cni-plugin';
import { skein } from '../support/skein-command';
import { describeWherePossible, skipFileIf } from '../support/where-possible';
import { lackingNamespaces } from '../kernel/support/run-scenario';

skipFileIf(await lackingNamespaces());

let stack: Stack;
const netns = new Map<string, string>();

beforeAll(async () => {
  stack = await Stack.shared();
  await stack.call('POST', '/v1/networks', { name: 'pods', subnets: [{ cidr: '10.77.0.0/24' }] });
  for (const name of ['cni-a', 'cni-b', 'cni-other']) {
    netns.set(name, (await stack.cluster.control.call('addContainer', { name })).netns);
  }
});
afterAll(() => stack.stop());

interface Call {
  readonly host?: string;
  readonly config?: object;
  readonly env?: Readonly<Record<string, string>>;
}

function cni(command: string, container: string, { host = 'h1', config, env }: Call = {}) {
  const about = { host, netns: netns.get(container) ?? '', config: { name: 'pods', ...config } };
  return callCni(stack.cluster, { command, container, ...about, env });
}

async function addresses(): Promise<string[]> {
  const { body } = await stack.call('GET', '/v1/networks/pods/endpoints');
  return body.endpoints.flatMap((each: { addresses: string[] }) => each.addresses);
}

it('connects containers of two hosts, and frees their addresses', async () => {
  const a = await cni('ADD', 'cni-a');
  expect(a).toMatchObject({
    code: 0,
    cniVersion: '1.1.0',
    interfaces: [{ name: 'eth0', sandbox: netns.get('cni-a') }],
    ips: [{ interface: 0 }],
  });
  const args = 'K8S_POD_NAME=store;IP=10.77.0.99';
  const b = await cni('ADD', 'cni-b', { host: 'h2', env: { CNI_ARGS: args } });
  expect(b.ips).toEqual([{ interface: 0, address: '10.77.0.99/24', gateway: '10.77.0.1' }]);
  const argv = ['ping', '-c', '1', '-W', '1', '10.77.0.99'];
  await eventually(async () => {
    const { code, stdout } = await stack.cluster.control.call('run', { container: 'cni-a', argv });
    expect(code === 0 || stdout).toBe(true);
  }, 10_000);
  const { body } = await stack.call('GET', '/v1/networks/pods/endpoints/store');
  const container = { runtime: 'cni', id: 'cni-b' };
  expect(body).toMatchObject({ host: 'h2', addresses: ['10.77.0.99/24'], container });

  expect(await cni('CHECK', 'cni-a', { config: { prevResult: a } })).toEqual({ code: 0 });
  expect(await cni('ADD', 'cni-a')).toMatchObject({
    code: 100,
    msg: expect.stringContaining('must be detached first'),
  });
  expect(await cni('DEL', 'cni-a')).toEqual({ code: 0 });
  expect(await cni('CHECK', 'cni-a')).toMatchObject({ code: 100 });
  // As after a reboot, and again.
  for (let call = 0; call < 2; call += 1) {
    const del = await cni('DEL', 'cni-b', { host: 'h2', env: { CNI_NETNS: '' } });
    expect(del).toEqual({ code: 0 });
  }
  expect(await addresses()).toEqual([]);
  // nerdctl sends a DEL before each ADD.
  expect(await cni('ADD', 'cni-a')).toMatchObject({ code: 0 });
  const valid = [{ containerID: 'another', ifname: 'eth0' }];
  expect(
    await cni('GC', '', {
      config: { name: 'others', network: 'pods', 'cni.dev/valid-attachments': valid },
    }),
  ).toEqual({ code: 0 });
  expect(await addresses()).toHaveLength(1);
  expect(await cni('GC', '', { config: { 'cni.dev/valid-attachments': valid } })).toEqual({
    code: 0,
  });
  expect(await addresses()).toEqual([]);
});

const cnitool = clientProgram('cnitool');

describeWherePossible(cnitool.lacking, 'cnitool', () => {
  let folder: string;
  beforeAll(() => void (folder = mkdtempSync(join(tmpdir(), 'skein-cnitool-'))));
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  it('adds, checks and deletes an interface with the installed configuration', async () => {
    const { control, record } = stack.cluster;
    const calls = join(identityDir(record.dataDir, 'h1'), 'cni');
    const places = ['--bin-dir', folder, '--conf-dir', folder, '--calls', calls];
    expect(await skein('cni', 'install', '--network', 'pods', ...places)).toMatchObject({
      code: 0,
    });
    const run = (verb: string): Promise<{ code: number | null; stdout: string }> => {
      // cnitool keeps its results in /var/lib/cni.
      const script = 'mount --bind "$0" /var/lib && CNI_PATH=$0 NETCONFPATH=$0 "$@"';
      const call = [cnitool.path, verb, 'pods', netns.get('cni-a') ?? ''];
      const argv = ['unshare', '--mount', 'sh', '-c', script, folder, ...call];
      return control.call('run', { netns: 'host-h1', argv });
    };
    const added = await run('add');
    expect(added).toMatchObject({ code: 0 });
    const [address] = await addresses();
    expect(JSON.parse(added.stdout)).toMatchObject({ ips: [{ address }] });
    const shown = await control.call('run', { container: 'cni-a', argv: ['ip', 'address'] });
    expect(shown.stdout).toContain(`inet ${address} `);
    expect(await run('check')).toMatchObject({ code: 0 });
    expect(await run('del')).toMatchObject({ code: 0 });
    expect(await addresses()).toEqual([]);
    expect(await run('check')).toMatchObject({ code: 1 });
  });
});

it('says why a container cannot be connected, and leaves nothing behind', async () => {
  expect(await cni('ADD', 'cni-a', { config: { network: 'none' } })).toMatchObject({
    code: 100,
    details: 'network_not_found',
  });
  const gone = await cni('ADD', 'cni-a', { env: { CNI_NETNS: '/run/netns/none' } });
  expect(gone).toMatchObject({ code: 100, details: 'sandbox_not_found' });
  expect(await addresses()).toEqual([]);
  expect(await cni('STATUS', '')).toEqual({ code: 0 });
  expect(await cni('STATUS', '', { config: { network: 'none' } })).toMatchObject({
    code: 50,
    details: 'network_not_found',
  });
  const noAgent = { SKEIN_CNI_DIR: join(stack.cluster.record.dataDir, 'none') };
  expect(await cni('STATUS', '', { env: noAgent })).toMatchObject({ code: 50 });
});

it('changes no interface of another program, and checks what the namespace really has', async () => {
  const inOther = async (script: string): Promise<string> => {
    const call = { container: 'cni-other', argv: ['sh', '-ec', script] };
    const { code, stdout } = await stack.cluster.control.call('run', call);
    expect(code).toBe(0);
    return stdout;
  };
  await inOther('ip link add eth0 type veth peer name far');
  const show = 'ip address; ip route';
  const before = await inOther(show);
  expect(await cni('ADD', 'cni-other')).toMatchObject({
    code: 100,
    msg: expect.stringContaining('already has an interface eth0'),
  });
  expect(await inOther(show)).toBe(before);
  expect(await addresses()).toEqual([]);

  const mac = '02:00:00:00:77:77';
  const added = await cni('ADD', 'cni-a', {
    config: { args: { cni: { ips: ['10.77.0.77'], mac } } },
  });
  expect(added).toMatchObject({ interfaces: [{ mac }], ips: [{ address: '10.77.0.77/24' }] });
  // The agent would repair the container's own namespace, so CHECK is given the other one.
  const check = async (path = netns.get('cni-other') ?? ''): Promise<string | undefined> =>
    (await cni('CHECK', 'cni-a', { env: { CNI_NETNS: path } })).msg;
  for (const [script, fault] of [
    ['true', expect.stringContaining(`not ${mac}`)],
    [`ip link set eth0 address ${mac}`, 'eth0 is down'],
    ['ip link set eth0 up', 'eth0 does not have the address 10.77.0.77/24'],
    ['ip address add 10.77.0.77/24 dev eth0', undefined],
    ['ip link del eth0', expect.stringContaining('has no interface eth0')],
  ] as const) {
    await inOther(script);
    expect(await check()).toEqual(fault);
  }
  expect(await check('/run/netns/none')).toBe('/run/netns/none is not a network namespace');
  expect(await cni('DEL', 'cni-a')).toEqual({ code: 0 });
});

it('reaches a reused address at once from peers that know its previous MAC', async () => {
  const { control } = stack.cluster;
  const subnets = [{ cidr: '10.77.1.0/24' }, { cidr: 'fd00:77:1::/64' }];
  await stack.call('POST', '/v1/networks', { name: 'reused', subnets });
  const config = { name: 'reused' };
  const peers = Object.entries({ 'cni-peer1': 'h1', 'cni-peer2': 'h2' });
  for (const [name, host] of peers) {
    netns.set(name, (await control.call('addContainer', { name })).netns);
    expect(await cni('ADD', name, { host, config })).toMatchObject({ code: 0 });
  }
  const reused = ['10.77.1.99', 'fd00:77:1::99'];
  for (const [round, host] of ['h1', 'h1', 'h2'].entries()) {
    const env = { CNI_ARGS: `IP=${reused.join()};MAC=02:00:00:00:77:0${round}` };
    expect(await cni('ADD', 'cni-a', { host, config, env })).toMatchObject({ code: 0 });
    // A single packet, which is lost if it goes to the previous MAC.
    const pings = peers.flatMap(([container]) =>
      reused.map(async (address) => {
        const argv = ['ping', '-c', '1', '-W', '8', address];
        const { code } = await control.call('run', { container, argv });
        return code === 0 ? [] : [`round ${round}: ${container} to ${address}`];
      }),
    );
    expect((await Promise.all(pings)).flat()).toEqual([]);
    expect(await cni('DEL', 'cni-a', { host, config })).toEqual({ code: 0 });
  }
  for (const [name, host] of peers) await cni('DEL', name, { host, config });
});
