// `skein forward` and `skein host drain --traffic` on a whole cluster, with real connections to two backends.

import { spawn, type ChildProcess } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, request, type Server } from 'node:http';
import { connect, type AddressInfo, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, it } from '@jest/globals';
import { builtProgram, Stack } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { lackingNamespaces } from '../kernel/support/run-scenario';
import { skipFileIf } from '../support/where-possible';

skipFileIf(await lackingNamespaces());

let stack: Stack;
/** A copy of the bundles, far from any native module. */
let laptop: string;
const backends = ['forward-a', 'forward-b'];
const servers: Promise<unknown>[] = [];
const proxies: Server[] = [];
const commands: ChildProcess[] = [];

/**
 * Port 7 echoes. Port 8 tells the container's name and then echoes. Port 9 sends without end, and
 * port 10 tells how much that was. Port 12 echoes, and port 13 tells how its connection has ended.
 */
const server = (name: string): string => `
  const serve = (port, answer) => net.createServer({ allowHalfOpen: true }, (s) => answer(s.on('error', () => {}))).listen(port);
  let sent = 0;
  serve(7, (s) => s.pipe(s));
  serve(8, (s) => { s.write('${name}'); s.pipe(s); });
  serve(9, function more(s) { s.write(Buffer.alloc(65536), (error) => { sent += 65536; if (!error) setImmediate(more, s); }); });
  serve(10, (s) => s.end(String(sent)));
  let ending;
  serve(12, (s) => { ending = events.once(s.pipe(s), 'end').then(() => 'FIN', (error) => error.code); });
  serve(13, async (s) => s.end(await ending));`;

beforeAll(async () => {
  stack = await Stack.shared();
  laptop = mkdtempSync(join(tmpdir(), 'skein-laptop-'));
  const filter = (path: string): boolean => !path.endsWith('.map');
  cpSync(dirname(builtProgram('cli')), laptop, { recursive: true, filter });
  await stack.skein('network create back --subnet 10.85.0.0/24 --services vip');
  const { control } = stack.cluster;
  for (const [at, name] of backends.entries()) {
    const { netns } = await control.call('addContainer', { name });
    const endpoint = { name, host: `h${at + 1}`, service: 'db', sandbox: { netns } };
    await stack.call('POST', '/v1/networks/back/endpoints', endpoint);
    const argv = [process.execPath, '-e', server(name)];
    servers.push(control.call('run', { container: name, argv, tag: name, timeoutMs: 300_000 }));
    await eventually(async () => expect((await open({ target: name, port: 10 })).status).toBe(200));
  }
});

afterEach(async () => {
  for (const command of commands.splice(0))
    if (command.exitCode === null && command.kill('SIGINT')) await once(command, 'exit');
  for (const proxy of proxies.splice(0)) proxy.close().closeAllConnections();
});

afterAll(async () => {
  for (const name of backends) await stack?.cluster.control.call('interrupt', { tag: name });
  await Promise.allSettled(servers);
  for (const name of backends) await stack?.cluster.control.call('removeContainer', { name });
  await stack?.stop();
  rmSync(laptop, { recursive: true, force: true });
});

const open = (body: object, headers?: Record<string, string>) =>
  stack.call('POST', '/v1/networks/back/forwards', body, headers);

/** Starts the command, and resolves with a function that connects to one of its remote ports. */
async function forward(target: string, ports: number[], env: NodeJS.ProcessEnv = {}) {
  const args = [
    join(laptop, 'cli.js'),
    'forward',
    'back',
    target,
    ...ports.map((port) => `:${port}`),
  ];
  const command = spawn(process.execPath, args, {
    env: { ...stack.environment, SKEIN_TOKEN: stack.cluster.token, ...env },
  });
  commands.push(command);
  let said = '';
  for (const output of [command.stdout, command.stderr])
    output.on('data', (text) => (said += String(text)));
  await eventually(async () => expect(said).toContain('Ctrl-C'));
  const to = (port: number): Socket => {
    const local = new RegExp(`localhost:(\\d+) to \\S+:${port} `).exec(said)?.[1];
    return connect({ port: Number(local), host: '127.0.0.1', allowHalfOpen: true });
  };
  return { to, command, said: () => said };
}

const next = async (socket: Socket): Promise<string> => String((await once(socket, 'data'))[0]);

/** The code of the error that ends the connection. */
async function reset(socket: Socket): Promise<string | undefined> {
  let code: string | undefined;
  socket.once('error', (error: NodeJS.ErrnoException) => (code = error.code));
  await eventually(async () => expect(socket.closed).toBe(true));
  return code;
}

/** Waits for the end of the connection too, because a command that is stopped resets those that are still open. */
async function nameBehind(socket: Socket): Promise<string> {
  const name = await next(socket);
  await once(socket.end().resume(), 'close');
  return name;
}

async function newToken(name: string, role: string): Promise<{ id: string; token: string }> {
  return (await stack.call('POST', '/v1/tokens', { name, role })).body;
}

it('carries both directions whole and in order, also while the gateway restarts', async () => {
  const socket = (await forward('db', [7])).to(7);
  const data = randomBytes(24 << 20);
  socket.end(data);
  const received = createHash('sha256');
  let restart: Promise<unknown> | undefined;
  for await (const chunk of socket) {
    received.update(chunk as Buffer);
    const { control } = stack.cluster;
    restart ??= control
      .call('stop', { process: 'gateway' })
      .then(() => control.call('start', { process: 'gateway' }));
  }
  await restart;
  expect(received.digest('hex')).toBe(createHash('sha256').update(data).digest('hex'));
});

type Refusal = readonly [status: number, body: string];

/** Returns the URL of a proxy for the gateway. It passes on the requests that get no refusal. */
async function startProxy(refusalFor: (path: string) => Refusal | undefined): Promise<string> {
  const proxy = createServer((asked, reply) => {
    const { url = '', method, headers } = asked;
    const refusal = refusalFor(url);
    if (refusal !== undefined) return void reply.writeHead(refusal[0]).end(refusal[1]);
    const passed = request(stack.cluster.url + url, { method, headers }, (answer) =>
      answer.pipe(reply.writeHead(answer.statusCode ?? 0, answer.headers)),
    );
    asked.pipe(passed).on('error', () => reply.destroy());
  });
  proxies.push(proxy);
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
}

/** Sends data to an echo, and calls `midway` when half of it has returned. */
async function expectEcho(socket: Socket, midway = (): unknown => undefined): Promise<void> {
  const data = randomBytes(8 << 20);
  const chunks: Buffer[] = [];
  socket.write(data.subarray(0, 6 << 20));
  for await (const chunk of socket) {
    chunks.push(chunk as Buffer);
    if (socket.bytesRead < data.length / 2 || socket.writableEnded) continue;
    midway();
    socket.end(data.subarray(6 << 20));
  }
  expect(Buffer.concat(chunks).equals(data)).toBe(true);
}

it.each<Refusal>([
  [502, '<html>Bad Gateway</html>'],
  [503, '{"code":"unavailable","detail":"NATS is not connected"}'],
])('goes on with another gateway when the first answers %d', async (...refusal) => {
  let failing = 1;
  const urls = await Promise.all(
    [0, 1].map((at) => startProxy(() => (at === failing ? refusal : undefined))),
  );
  const contexts = [{ name: 'both', urls, token: stack.cluster.token }];
  mkdirSync(join(laptop, 'skein'), { recursive: true });
  writeFileSync(join(laptop, 'skein/contexts.json'), JSON.stringify({ contexts }));
  const env = { SKEIN_URL: undefined, SKEIN_CONTEXT: 'both', XDG_CONFIG_HOME: laptop };
  const { to } = await forward('db', [7], env);
  await expectEcho(to(7), () => (failing = 0));
});

it('sends bytes, and goes on in base64 when the gateway refuses their size', async () => {
  const verbs = new Set<string | undefined>();
  let isLimited = false;
  const url = await startProxy((path) => {
    if (!isLimited) verbs.add(/:([\w-]+)/.exec(path)?.[1]);
    return isLimited && path.includes('-bytes') ? [413, '{"code":"payload_too_large"}'] : undefined;
  });
  await expectEcho((await forward('db', [7], { SKEIN_URL: url })).to(7), () => (isLimited = true));
  expect(verbs).toEqual(new Set([undefined, 'read-bytes', 'write-bytes']));
});

it("keeps to a token's limit for bodies", async () => {
  const limited = { name: 'forward-small', role: 'operator', maxBodyBytes: 128 << 10 };
  const { id, token } = (await stack.call('POST', '/v1/tokens', limited)).body;
  const { status } = await fetch(
    `${stack.cluster.url}/v1/hosts/h1/forwards/k3x9d0qa:write-bytes?chunk=0`,
    {
      method: 'POST',
      headers: { authorization: `Bearer ${token}`, 'content-type': 'application/octet-stream' },
      body: Buffer.alloc(limited.maxBodyBytes + 1),
    },
  );
  expect(status).toBe(413);
  await expectEcho((await forward('db', [7], { SKEIN_TOKEN: token })).to(7));
  await stack.call('DELETE', `/v1/tokens/${id}`);
});

it.each([
  ['end', 'FIN'],
  ['resetAndDestroy', 'ECONNRESET'],
] as const)("passes a client's `%s` to the container as %s", async (method, ending) => {
  const { to } = await forward('forward-a', [12, 13]);
  const socket = to(12).on('error', () => undefined);
  socket.write('a part');
  await next(socket);
  socket[method]();
  expect(await nameBehind(to(13))).toBe(ending);
});

it('holds the container back while the client does not read, and serves other connections', async () => {
  const { to } = await forward('forward-b', [9, 10]);
  const stalled = to(9).on('error', () => undefined);
  let before = -1;
  await eventually(async () => {
    const [last, now] = [before, Number(await nameBehind(to(10)))];
    before = now;
    expect(now).toBeGreaterThan(0);
    expect(now).toBe(last);
  });
  // The rest is in the buffers of the kernel's four sockets.
  expect(before).toBeLessThan(32 << 20);
  stalled.destroy();
});

it('follows a service away from a drained host, whose drain waits for the connection', async () => {
  const { to } = await forward('db', [8]);
  const socket = to(8);
  const first = await next(socket);
  const [host, otherHost] = first === 'forward-a' ? ['h1', 'h2'] : ['h2', 'h1'];
  try {
    expect(await stack.skein(`host drain ${host}`)).toContain(`host drain ${host} --traffic`);
    expect(await nameBehind(to(8))).toBe(first);
    const busy = await stack.skein(`host drain ${host} --traffic --timeout 0`);
    expect(busy).toMatch(new RegExp(`still has \\d open connections?: \\d to ${first} on back`));
    expect(await stack.skein('service show back db')).toContain('its host is drained');
    expect(await nameBehind(to(8))).not.toBe(first);
    socket.end();
    expect(await stack.skein(`host drain ${host} --traffic`)).toContain('1 backend withdrawn');
    expect(await stack.skein(`host drain ${otherHost} --traffic`)).toMatch(
      /still use .*\n {2}db on back/,
    );
  } finally {
    for (const each of ['h1', 'h2']) await stack.skein(`host undrain ${each}`);
  }
  expect(await stack.skein('service show back db')).not.toContain('drained');
});

it('needs a rule of its own under deny, and ends when that rule goes', async () => {
  await stack.skein('policy allow back --from any --to any');
  await stack.skein('policy allow back --from host --to any');
  await stack.skein('network update back --policy deny');
  try {
    const rule = 'policy allow back --from via=forward --to db --port 8';
    expect(await stack.skein('forward back db :8')).toContain(`skein ${rule}`);
    expect(await stack.skein(`${rule} --name laptop`)).not.toContain('warning');
    expect((await open({ target: 'db', port: 7 })).body.code).toBe('forbidden');
    const socket = (await forward('db', [8])).to(8);
    await next(socket);
    const ended = reset(socket);
    expect((await stack.call('DELETE', '/v1/networks/back/policy/rules?names=laptop')).status).toBe(
      200,
    );
    expect(await ended).toBe('ECONNRESET');
  } finally {
    await stack.skein('network update back --policy allow');
  }
});

it('leaves an event, serves only the token that has opened it, and ends with that token', async () => {
  const [bob, alice] = [
    await newToken('forward-bob', 'viewer'),
    await newToken('forward-alice', 'operator'),
  ];
  const viewer = { authorization: `Bearer ${bob.token}` };
  expect((await open({ target: 'db', port: 8 }, viewer)).status).toBe(403);
  const { token } = alice;
  const { id, host } = (await open({ target: 'db', port: 8 }, { authorization: `Bearer ${token}` }))
    .body;
  const read = await stack.call('POST', `/v1/hosts/${host}/forwards/${id}:read`, { chunk: 0 });
  expect(read.body.code).toBe('forward_not_found');

  const { to, command, said } = await forward('Forward-A', [8], { SKEIN_TOKEN: token });
  const socket = to(8);
  await next(socket);
  expect(await stack.skein('events --prefix forward')).toMatch(
    /forward\.opened .*target=Forward-A .*name=forward-a host=h1 port=8 by=forward-alice from=/,
  );
  const ends = Promise.all([reset(socket), once(command, 'exit')]);
  for (const each of [alice, bob]) await stack.skein(`token revoke ${each.id} --yes`);
  expect((await ends)[0]).toBe('ECONNRESET');
  expect([command.exitCode === 0, said()]).toEqual([
    false,
    expect.stringContaining('unauthenticated'),
  ]);
});

it.each([
  ['forward back nobody 8', 'endpoint_not_found'],
  ['forward none db 8', 'network_not_found'],
  ['forward back db 8/udp', 'expected a TCP port'],
  ['forward back db 70000:8', 'expected a TCP port'],
])('refuses `%s` at once', async (line, reason) => {
  expect(await stack.skein(line)).toContain(reason);
});

it('resets a connection to a port at which nothing listens, and says so', async () => {
  const { to, said } = await forward('db', [11]);
  expect(await reset(to(11))).toBe('ECONNRESET');
  await eventually(async () =>
    expect(said()).toMatch(/Port 11 of 10\.85\.0\.\d refuses connections/),
  );
});

it('does not ask a client to repeat a request for a host that does not exist', async () => {
  const path = '/v1/hosts/nowhere/forwards/k3x9d0qa';
  const read = await stack.call('POST', `${path}:read`, { chunk: 0 });
  expect(read).toMatchObject({ status: 404, body: { code: 'forward_not_found' } });
  expect((await stack.call('DELETE', path)).status).toBe(200);
});
