// The socket of rootless users, with a given registry and a kernel that names the caller as told.
// test/hosts/rootless has real users and namespaces.

import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createConnection, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { withGivenRegistry } from '@skein/agent/test';
import { SkeinError, type ShareEndpoint } from '@skein/contracts';
import { admissionsName, systemTime } from '@skein/machine';
import { silentLogger } from '@skein/messaging';
import * as fc from 'fast-check';
import { socketName } from './protocol';
import { RootlessPlugin } from './rootless-plugin';

const alice = { user: 'alice', uid: 1_000, networks: ['web'], ports: [], limit: 2, since: 0 };
const web = { id: 'n1', name: 'web', subnets: [{ cidr: '10.1.0.0/24', gateway: '10.1.0.1' }] };
const ownNamespace = '/run/netns/skein-user-1000-0123456789ab';

let root: string;
let plugin: RootlessPlugin;
let kernel: { uid: number; netns: string | undefined };
let attached: Partial<ShareEndpoint>[];
/** The bodies of the requests to the registry. It refuses each attach. */
let sent: Record<string, unknown>[];

async function admit(admissions: readonly object[]): Promise<void> {
  writeFileSync(join(root, admissionsName), JSON.stringify(admissions));
  await plugin.load();
}

beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'skein-rootless-'));
  kernel = { uid: alice.uid, netns: ownNamespace };
  attached = [];
  sent = [];
  const request = async (_: never, body: Record<string, unknown>): Promise<object> => {
    sent.push(body);
    if ('sandbox' in body) throw new SkeinError('pool_exhausted', 'The attach has gone on');
    attached = attached.filter(({ id }) => id !== body['endpointId']);
    return { networks: [web] };
  };
  const share = () => ({ networks: [web], endpoints: attached });
  const { endpoints } = withGivenRegistry({ time: systemTime, request, share });
  endpoints.cluster.connect();
  plugin = new RootlessPlugin({
    hostId: 'h1',
    endpoints,
    time: systemTime,
    logger: silentLogger,
    root,
    stateDir: root,
    folder: join(root, 'public'),
    names: { expectServers: async () => undefined, useServers: () => undefined },
    searchDomains: () => [],
    accountOf: async () => alice.user,
    sandboxes: {
      callerOf: () => kernel.uid,
      mountCallers: () => kernel.netns,
      paths: () => [],
      unmountExcept: () => undefined,
      emptyAmong: () => new Set(),
    },
  });
  await admit([alice]);
});
afterEach(() => {
  plugin.stop();
  rmSync(root, { recursive: true, force: true });
});

const connect = (): Socket => createConnection(join(root, 'public', socketName));

async function send(bytes: string | Uint8Array): Promise<string> {
  const socket = connect();
  socket.write(bytes);
  const { body } = JSON.parse(await text(socket)) as { body?: { error?: string } };
  return body?.error ?? 'done';
}

const call = (command: string, input: unknown): Promise<string> =>
  send(
    `${JSON.stringify({ command, id: '0123456789', isRepeated: false, input: JSON.stringify(input) })}\n`,
  );

const container = (options: object = {}, more: object = {}): object => ({
  container_id: 'a'.repeat(64),
  container_name: 'app',
  network: { name: 'web' },
  network_options: { interface_name: 'eth0', ...options },
  ...more,
});
const running = (id: string, more: object = {}): Partial<ShareEndpoint> => ({
  id,
  host: 'h1',
  networkId: web.id,
  name: id,
  aliases: [],
  ...more,
});

it('attaches with the namespace that the kernel names, and with names in the domain of the user', async () => {
  const ports = [{ host_port: 80, container_port: 80, protocol: 'tcp' }];
  await call('setup', container({ aliases: ['DB', 'github.com'] }, { port_mappings: ports }));
  expect(sent[0]).toMatchObject({
    name: 'app.user-alice',
    aliases: ['db.user-alice', 'github.com.user-alice'],
    sandbox: { netns: ownNamespace },
  });
  expect(sent[0]?.['labels']).toEqual({ 'skein.user': 'alice' });
});

it('asks the cluster nothing for a user or a network without a permission', async () => {
  const refusals = [
    await call('setup', container({}, { network: { name: 'other' } })),
    await call('create', { name: 'other' }),
    await call('create', { name: 'web', options: { network: 'other' } }),
  ];
  kernel.uid = 1_001;
  refusals.push(await call('setup', container()), await call('create', { name: 'web' }));
  expect([...new Set(refusals)]).toEqual([expect.stringContaining('Root has not admitted you')]);
  expect(sent).toEqual([]);
});

it('refuses -p under the policy deny, unless root has permitted the port', async () => {
  Object.assign(web, { policy: 'deny' });
  using _ = { [Symbol.dispose]: () => void Reflect.deleteProperty(web, 'policy') };
  const ports = [{ host_port: 8_080, container_port: 80, protocol: 'tcp' }];
  const start = () => call('setup', container({}, { port_mappings: ports }));
  expect(await start()).toContain('would get past the policy deny of web');
  expect(sent).toEqual([]);
  await admit([{ ...alice, ports: [8_080] }]);
  await start();
  expect(sent[0]).toMatchObject({ name: 'app.user-alice' });
});

it('refuses a namespace that the caller does not own', async () => {
  kernel.netns = undefined;
  expect(await call('setup', container())).toContain('is not yours');
  expect(sent).toEqual([]);
});

it.each([
  [{ static_ips: ['10.1.0.9'] }, 'cannot choose its addresses'],
  [{ static_mac: '02:00:00:00:00:01' }, 'cannot choose its addresses'],
  [{ interface_name: '../x' }, 'The name of the interface'],
  [{ aliases: 'a b c d e f g h i'.split(' ') }, 'may have 8 aliases'],
])('refuses %j', async (options, refusal) => {
  expect(await call('setup', container(options))).toContain(refusal);
  expect(sent).toEqual([]);
});

it("attaches a container that has the name of root's container under its full name", async () => {
  attached = [running('app')];
  expect(await call('setup', container())).toContain('The attach has gone on');
  expect(sent[0]).toMatchObject({ name: 'app.user-alice' });
});

it('refuses a container past the limit', async () => {
  attached = [running('cni-u1000-a-1'), running('cni-u1000-b-1')];
  expect(await call('setup', container())).toContain('You have 2 containers');
});

it('refuses long calls, many calls at once, and many calls in a row', async () => {
  expect(await send('x'.repeat(65 * 1_024))).toContain('The limit of a call');
  const silent = Array.from({ length: 16 }, connect);
  expect(await call('create', { name: 'web' })).toContain('16 calls under way');
  for (const socket of silent) socket.destroy();
  let answer = '';
  for (let count = 0; count < 2_000 && !answer.includes('too often'); count += 1)
    answer = await call('create', { name: 'web' });
  expect(answer).toContain('too often');
});

it("detaches a user's endpoints with the permission, but not because its file is gone", async () => {
  attached = [running('cni-u1000-a-1', { user: 'alice' }), running('cni-12345678-a-1')];
  rmSync(join(root, admissionsName));
  await plugin.load();
  await plugin.enforce();
  expect(attached).toHaveLength(2);
  await admit([]);
  await plugin.enforce();
  expect(attached.map(({ id }) => id)).toEqual(['cni-12345678-a-1']);
  expect(existsSync(join(root, 'public'))).toBe(false);
});

it('answers random calls, and passes on nothing that belongs to others', async () => {
  attached = [running('cni-12345678-a-1', { name: 'db' })];
  const any = fc.oneof(
    fc.jsonValue({ maxDepth: 2 }),
    fc.constantFrom('db', 'web', '../x', '\0', ['db']),
  );
  const changed = (...keys: string[]) =>
    fc.dictionary(fc.constantFrom(...keys), any, { maxKeys: 2 });
  const inputs = fc.oneof(
    any,
    fc
      .tuple(fc.string(), fc.array(fc.domain()))
      .map(([name, aliases]) => container({ aliases }, { container_name: name })),
    fc
      .tuple(
        changed('aliases', 'interface_name', 'static_ips', 'options'),
        changed('container_id', 'container_name', 'network', 'port_mappings', 'name', 'options'),
      )
      .map(([options, more]) => container(options, more)),
  );
  const commands = fc.constantFrom('setup', 'setup', 'teardown', 'create', 'ADD');
  const property = fc.asyncProperty(
    commands,
    inputs,
    fc.uint8Array(),
    async (command, input, bytes) => {
      expect((await call(command, input)).length).toBeLessThan(600);
      expect(await send(Uint8Array.of(...bytes, 10))).toMatch(/^invalid_request/);
    },
  );
  await fc.assert(property, { seed: 1, numRuns: 500 });
  const attaches = sent.filter((body) => 'sandbox' in body);
  expect(attaches.length).toBeGreaterThan(20);
  for (const { name, aliases = [], sandbox, addresses } of attaches) {
    for (const own of [name, aliases].flat())
      expect(own).toMatch(/^ep-[0-9a-f]{12}$|\.user-alice$/);
    expect([sandbox, addresses]).toMatchObject([{ netns: ownNamespace }, undefined]);
  }
  for (const { endpointId = 'cni-u1000-' } of sent) expect(endpointId).toMatch(/^cni-u1000-/);
});
