// Services and their published ports on a whole cluster: from the command line and from labels to the resolvers and kernels of the hosts.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { Stack } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { lackingNamespaces } from '../kernel/support/run-scenario';
import { skipFileIf } from '../support/where-possible';

skipFileIf(await lackingNamespaces());

let stack: Stack;
const backends = ['ports-a', 'ports-b'];
const containers = [...backends, 'ports-client'];

beforeAll(async () => {
  stack = await Stack.shared();
  await stack.skein('network create shop --subnet 10.81.0.0/24 --services vip');
  await stack.skein('network create plain');
  for (const [at, name] of backends.entries())
    await start(name, { host: `h${at + 1}`, service: 'my_api' });
});

async function start(name: string, fields: object): Promise<void> {
  const { control } = stack.cluster;
  const { netns } = await control.call('addContainer', { name });
  await control.call('setNameserver', { container: name, address: '10.81.0.1' });
  await attach('shop', { name, sandbox: { netns }, ...fields });
}

afterAll(async () => {
  for (const name of containers) await stack?.cluster.control.call('removeContainer', { name });
  await stack?.stop();
});

async function attach(network: string, endpoint: object): Promise<void> {
  const { body } = await stack.call('POST', `/v1/networks/${network}/endpoints`, endpoint);
  expect(body).toMatchObject({ behind: [] });
}

async function getent(container: string, ...argv: string[]): Promise<string> {
  const run = { container, argv: ['getent', ...argv] };
  return (await stack.cluster.control.call('run', run)).stdout;
}

async function resolve(name: string, container = 'ports-a'): Promise<string> {
  const lines = await getent(container, 'ahostsv4', name);
  return [...new Set(lines.match(/^\S+/gm))].sort().join(' ');
}

async function namespaces(): Promise<number> {
  const { names } = await stack.cluster.control.call('netnsList', {});
  return names.filter((name) => name.startsWith('sk-')).length;
}

it('resolves a service to its address, with or without backends, and tasks to the backends', async () => {
  await start('ports-client', { host: 'h1', addresses: ['10.81.0.100'] });
  expect(await resolve('my_api', 'ports-client')).toBe('10.81.0.191');
  await stack.skein('detach shop ports-client --yes');
  // A backend can listen on the name.
  expect(await resolve('my_api')).toBe('10.81.0.2 10.81.0.3');
  expect(await resolve('tasks.my_api')).toBe('10.81.0.2 10.81.0.3');
  expect(await getent('ports-a', 'hosts', '10.81.0.191')).toContain('my_api.shop');
  await stack.skein('service create shop empty');
  await eventually(async () => expect(await resolve('empty')).toBe('10.81.0.190'));
  await stack.skein('service delete shop empty --yes');
  await eventually(async () => expect(await resolve('empty.shop.skein.internal')).toBe(''));
});

it('traces a path through the address of a service, by name and by address', async () => {
  for (const [from, to] of [
    ['ports-a', 'my_api'],
    ['10.81.0.2', '10.81.0.191'],
  ]) {
    const traced = await stack.skein(`explain shop ${from} ${to}`);
    expect(traced).toContain('Service my_api has 10.81.0.191 and leads to 2 of 2 backends');
    expect(traced).toMatch(
      /Host h1 sends connections for 10.81.0.191 to 10.81.0.[23], 10.81.0.[23]\n/,
    );
    expect(traced).toContain('the path is complete');
  }
  expect(await stack.skein('explain shop ports-a tasks.my_api')).not.toContain('balancer');
  expect(await stack.skein('explain shop 203.0.113.9 my_api')).toContain(
    'Service my_api has no published port',
  );
  expect(await stack.skein('explain shop 203.0.113.9 ports-a')).toContain('ports-a is no service');
});

it('publishes a port on every host, also on one without endpoints, and removes it again', async () => {
  const before = await namespaces();
  expect(
    await stack.skein('service publish shop My_API 18080:80 127.0.0.1:17000-17009/udp'),
  ).toMatch(
    /^service My_API publishes 127.0.0.1:17000-17009:17000-17009\/udp, 18080:80\/tcp on 3 hosts at revision \d+\n$/i,
  );
  expect(await namespaces()).toBe(before + 1);
  expect(await stack.skein('service list shop')).toContain('18080:80/tcp');
  expect(await stack.skein('service show shop my_api')).toContain(
    'address is hidden from ports-a, ports-b',
  );
  const traced = await stack.skein('explain shop 203.0.113.9 my_api');
  expect(traced).toContain('Host h3 sends connections for port 18080:80/tcp to 10.81.0.');
  expect(traced).toContain('the path is complete');
  expect(await stack.skein('service publish shop my_api 80:http')).toContain(
    "Invalid port '80:http'",
  );
  expect(await stack.skein('service unpublish shop my_api 18081')).toContain('port_not_found');
  expect(await stack.skein('service unpublish shop my_api all')).toContain('publishes no ports');
  expect(await namespaces()).toBe(before);
  expect(await stack.skein('service publish shop my_api 18080:80 --hosts zone=none')).toContain(
    'No host accepts',
  );
});

it('leads a client through a host without a backend, and names a host where a program has the port', async () => {
  const { control } = stack.cluster;
  const node = (code: string) => [process.execPath, '-e', code];
  const server = (port: number) =>
    node(`net.createServer((s) => s.end(s.remoteAddress)).listen(${port}, '0.0.0.0')`);
  const places = [{ container: 'ports-a' }, { container: 'ports-b' }, { netns: 'host-h2' }];
  const servers = places.map((place, at) =>
    control.call('run', {
      ...place,
      argv: server('netns' in place ? 18081 : 80),
      tag: `ports-${at}`,
      timeoutMs: 120_000,
    }),
  );
  const vtepOf = async (host: string): Promise<string> =>
    (await stack.call('GET', `/v1/hosts/${host}`)).body.vtep;
  const ask = async (host: string, port: number): Promise<string> => {
    const argv = node(`net.connect(${port}, '${await vtepOf(host)}').pipe(process.stdout)`);
    return (await control.call('run', { world: true, argv, timeoutMs: 5_000 })).stdout;
  };
  try {
    await eventually(async () => expect(await ask('h2', 18081)).not.toBe(''));
    const client = await ask('h2', 18081);
    expect(await stack.skein('service publish shop my_api 18081:80')).toMatch(
      /not yet on h2\nwarning: Host h2: .*18081/,
    );
    await eventually(async () => expect(await ask('h3', 18081)).toBe('10.81.0.1'));
    await stack.skein('network update shop --outbound');
    await eventually(
      async () => !(await stack.skein('service show shop my_api')).includes('hidden'),
    );
    await eventually(async () => expect(await ask('h3', 18081)).toBe(client));
    await stack.skein('service unpublish shop my_api 18081');
    expect(await ask('h3', 18081)).toBe('');
  } finally {
    for (const at of places.keys()) await control.call('interrupt', { tag: `ports-${at}` });
    await Promise.allSettled(servers);
  }
});

it('publishes the port of a label only if it is free at the start, and removes it with its network', async () => {
  const labels = { 'skein.publish': '18080:8000' };
  await attach('plain', { host: 'h3', name: 'solo', labels });
  const shows = (text: string) =>
    eventually(async () => expect(await stack.skein('service show plain solo')).toContain(text));
  await shows('service my_api of network shop has 18080:80/tcp');
  await stack.skein('service unpublish shop my_api 18080');
  await shows('was taken when solo first asked for it');
  await stack.call('DELETE', '/v1/networks/plain/endpoints/solo');
  await attach('plain', { host: 'h3', name: 'solo', labels });
  await shows('18080:8000/tcp (by label)');
  await stack.call('DELETE', '/v1/networks/plain/endpoints/solo');
  expect((await stack.call('DELETE', '/v1/networks/plain')).status).toBe(200);
  const accept = { accept: 'application/json' };
  await eventually(async () => {
    const { body } = await stack.call(
      'GET',
      '/v1/events?from=0&prefix=service.unpublished',
      undefined,
      accept,
    );
    return JSON.stringify(body).includes('18080:8000/tcp');
  });
  expect((await stack.call('GET', '/v1/kv?prefix=/skein/ports/')).body.count).toBe(0);
});
