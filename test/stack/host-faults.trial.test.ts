// Faults that Skein can't repair: another product's VNI, a full disk, a container that refuses IPv6, a lost tunnel address. They must be reported
// with the reason wherever they matter.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { Stack } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { usualPlaces } from '../../apps/cli/src/doctor/agent-checks';
import { examineAll } from '../../apps/cli/src/doctor/doctor';
import { apiOf } from '../support/cli-api';

let stack: Stack;

beforeAll(async () => {
  stack = await Stack.start();
});
afterAll(() => stack?.stop());

async function attach(name: string, host: string) {
  const { netns } = await stack.cluster.control.call('addContainer', { name });
  if (name === 'refusing') {
    const argv = ['sh', '-c', 'echo 1 >/proc/sys/net/ipv6/conf/default/disable_ipv6'];
    const { code } = await stack.cluster.control.call('run', { container: name, argv });
    expect(code).toBe(0);
  }
  const spec = { host, name, sandbox: { netns } };
  return (await stack.call('POST', '/v1/networks/six/endpoints?wait=20000', spec)).body;
}

async function on(host: string, argv: string[]): Promise<void> {
  const { code, stderr } = await stack.cluster.control.call('run', { netns: `host-${host}`, argv });
  expect(`${code} ${stderr}`).toBe('0 ');
}

/** Waits until the API reports a fault with this code for the host. */
async function faultOf(host: string, code: string): Promise<object> {
  return eventually(async () => {
    const { faults = [] } = (await stack.call('GET', `/v1/hosts/${host}`)).body;
    expect(faults).toContainEqual(expect.objectContaining({ code }));
    return faults.find((fault: { code: string }) => fault.code === code);
  }, 60_000);
}

/** The problems that `skein doctor` finds on a machine without an agent. */
async function problems(): Promise<string[]> {
  const findings = await examineAll(apiOf(stack), { ...usualPlaces, settings: '/no/such/file' });
  return findings.flatMap(({ state, check, detail }) =>
    state === 'broken' ? `${check}: ${detail}` : [],
  );
}

it('avoids the VNIs of other products, and says what to do if a chosen one is in use', async () => {
  for (const vni of [1, 4096, 4097]) {
    await on('h3', `ip link add other${vni} type vxlan id ${vni} dstport 4789`.split(' '));
  }
  const faultsIn = async (network: { name: string; vni?: number }) => {
    await stack.call('POST', '/v1/networks', network);
    const endpoints = `/v1/networks/${network.name}/endpoints`;
    const { body } = await stack.call('POST', `${endpoints}?wait=20000`, { host: 'h3', name: 'a' });
    expect((await stack.call('DELETE', `${endpoints}/a`)).status).toBe(200);
    return body.hostFaults ?? [];
  };
  expect(await faultsIn({ name: 'default' })).toEqual([]);
  expect(await faultsIn({ name: 'chosen', vni: 4097 })).toMatchObject([
    { host: 'h3', message: expect.stringMatching(/^VNI 4097 is in use .* --vni: .*exists/) },
  ]);
});

it('names a host whose last attach has failed, also after its rollback', async () => {
  await faultOf('h3', 'attach_failed');
  expect(await problems()).toEqual([
    expect.stringMatching(/^host h3: The last attach failed.*VNI 4097 is in use/),
  ]);
  const findings = await examineAll(apiOf(stack), { ...usualPlaces, settings: '/no/such/file' });
  expect(findings.filter(({ state }) => state === 'ok').map(({ check }) => check)).not.toContain(
    'hosts',
  );
  await stack.call('POST', '/v1/networks/default/endpoints?wait=20000', { host: 'h3', name: 'b' });
  await eventually(async () => expect(await problems()).toHaveLength(0));
  await stack.call('DELETE', '/v1/networks/default/endpoints/b');
});

it('reports a registry whose disk is full', async () => {
  const onData = (script: string) =>
    on('h1', [
      'sh',
      '-ec',
      `for data in ${stack.cluster.record.dataDir}/registry*; do ${script}; done`,
    ]);
  const ofRegistry = async () => (await problems()).filter((text) => text.startsWith('registry'));
  expect(await ofRegistry()).toEqual([]);
  await onData('mount -t tmpfs -o size=2m full $data; fallocate -l 2m $data/filler');
  expect(await ofRegistry()).toEqual([expect.stringMatching(/the disk of .* is full/)]);
  await onData('umount $data');
  expect(await ofRegistry()).toEqual([]);
});

it('uses the last backend of a host whose agent was killed, and refuses its clients once the host is silent', async () => {
  const { control } = stack.cluster;
  await stack.call('POST', '/v1/networks', {
    name: 'shop',
    subnets: [{ cidr: '10.81.0.0/24' }],
    services: 'vip',
  });
  for (const spec of [
    { name: 'client', host: 'h1' },
    { name: 'last', host: 'h3', service: 'api' },
  ]) {
    const { netns } = await control.call('addContainer', { name: spec.name });
    await stack.call('POST', '/v1/networks/shop/endpoints?wait=20000', {
      ...spec,
      sandbox: { netns },
    });
  }
  const node = (code: string) => [process.execPath, '-e', code];
  const argv = node(`net.createServer((socket) => socket.end('served')).listen(80)`);
  const server = control.call('run', { container: 'last', argv, tag: 'last', timeoutMs: 120_000 });
  const client = node(
    `net.connect(80, '10.81.0.191').on('error', ({ code }) => console.log(code)).pipe(process.stdout)`,
  );
  const ask = async () =>
    (
      await control.call('run', { container: 'client', argv: client, timeoutMs: 5_000 })
    ).stdout.trim();
  const host = async (id: string) => (await stack.call('GET', `/v1/hosts/${id}`)).body;
  const silence =
    'table inet fault { chain in { type filter hook input priority 0; policy drop; }; }';
  await eventually(async () => expect(await ask()).toBe('served'));
  await control.call('kill', { process: 'agent-h3' });
  await eventually(async () => expect((await host('h3')).state).toBe('down'));
  const { revision } = await host('h3');
  await eventually(async () =>
    expect((await host('h1')).programmed).toBeGreaterThanOrEqual(revision),
  );
  expect(await ask()).toBe('served');

  // This agent has never heard of h3 by gossip.
  await Promise.all(['agent-h1', 'agent-h2'].map((process) => control.call('kill', { process })));
  await on('h3', ['nft', silence]);
  await Promise.all(['agent-h1', 'agent-h2'].map((process) => control.call('start', { process })));
  await eventually(async () => expect(await ask()).toBe('ECONNREFUSED'));
  await on('h3', ['nft', 'delete table inet fault']);
  await eventually(async () => expect(await ask()).toBe('served'));
  await control.call('start', { process: 'agent-h3' });
  await control.call('interrupt', { tag: 'last' });
  await server;
});

it('reports a container whose kernel refuses its address', async () => {
  const made = await stack.call('POST', '/v1/networks', {
    name: 'six',
    subnets: [{ cidr: 'fd00:6::/64' }],
  });
  expect(made.status).toBe(201);
  expect(await attach('fine', 'h1')).toMatchObject({ behind: [] });
  const refusing = await attach('refusing', 'h2');
  const fault = { endpointId: refusing.id, code: 'program_failed' };
  expect(refusing).toMatchObject({ behind: [], faults: [fault] });
  expect(refusing.faults[0].message).toContain('fd00:6::');

  expect(await faultOf('h2', 'program_failed')).toMatchObject({
    network: 'six',
    endpoint: 'refusing',
  });
  const shown = await stack.call('GET', '/v1/networks/six/endpoints/refusing');
  expect(shown.body.faults).toMatchObject([fault]);
  const { body } = await stack.call('GET', '/v1/explain?network=six&from=fine&to=refusing');
  expect(body).toMatchObject({ ok: false });
  expect(body.steps[body.firstWrong]).toMatchObject({ step: 'plugged', facts: { host: 'h2' } });
});

it('reports a host that has lost its tunnel address', async () => {
  await on('h2', ['sh', '-c', 'ip addr flush dev eth0 && ip addr add 192.0.2.99/24 dev eth0']);
  expect(await faultOf('h2', 'tunnel_address_missing')).toEqual({
    code: 'tunnel_address_missing',
    message: 'no link that is up has the tunnel address 192.0.2.2',
  });
  // Until the host has checked its kernel, only the failed probes are known.
  await eventually(async () => {
    const { body } = await stack.call('GET', '/v1/explain?network=six&from=fine&to=refusing');
    expect(body.steps[body.firstWrong]?.detail).toContain('192.0.2.2');
  }, 60_000);
});
