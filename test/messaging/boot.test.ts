import { afterAll, afterEach, beforeAll, describe, expect, it } from '@jest/globals';
import { connect, type NatsConnection } from '@nats-io/transport-node';
import { build } from 'esbuild';
import { spawn, type ChildProcess } from 'node:child_process';
import { mkdir, mkdtemp, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { type ProcessCluster, startNatsServer } from '@skein/harness';
import { eventually } from '@skein/waiting';

let server: ProcessCluster;
let raw: NatsConnection;
let folder: string;
const started: ChildProcess[] = [];

// The bundle must be inside the work tree to find the packages.
beforeAll(async () => {
  const root = process.cwd();
  await mkdir(join(root, '.skein'), { recursive: true });
  folder = await mkdtemp(join(root, '.skein', 'boot-test-'));
  await build({
    entryPoints: [join(root, 'test/messaging/hello-service.ts')],
    outfile: join(folder, 'hello.mjs'),
    bundle: true,
    format: 'esm',
    platform: 'node',
    packages: 'external',
    tsconfig: join(root, 'tsconfig.json'),
  });
  server = await startNatsServer();
  raw = await connect({ servers: server.natsUrl });
});
afterEach(() => {
  for (const child of started.splice(0)) if (child.exitCode === null) child.kill('SIGKILL');
});
afterAll(async () => {
  await raw.close();
  await server.stop();
  await rm(folder, { recursive: true, force: true });
});

interface Started {
  readonly child: ChildProcess;
  readonly ready: Promise<void>;
  readonly exit: Promise<number | null>;
  output(): string;
}

function start(environment: Record<string, string>): Started {
  const child = spawn(process.execPath, [join(folder, 'hello.mjs')], {
    env: { PATH: process.env['PATH'], SKEIN_NATS_URL: server.natsUrl, ...environment },
    stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
  });
  started.push(child);
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream?.on('data', (chunk: Buffer) => (output += chunk.toString()));
  }
  const exit = new Promise<number | null>((resolve) => child.once('exit', resolve));
  const ready = new Promise<void>((resolve, reject) => {
    child.once('message', () => resolve());
    void exit.then((code) => reject(new Error(`ended with ${code}:\n${output}`)));
  });
  ready.catch(() => undefined);
  return { child, ready, exit, output: () => output };
}

describe('a booted service', () => {
  it('serves its contracts, answers pending requests after SIGTERM, and exits with 0', async () => {
    const { child, ready, exit, output } = start({ SKEIN_GREETING: 'ahoy' });
    await ready;
    expect((await raw.request('skein.v1.hello.greet', '{"name":"ann"}')).json()).toMatchObject({
      text: 'ahoy ann',
    });
    const refused = await raw.request('skein.v1.hello.greet', '{"name":"nobody"}');
    expect(refused.headers?.get('Nats-Service-Error')).toBe('host_not_found');
    const broken = await raw.request('skein.v1.hello.greet', '{"name":"bug"}');
    expect(broken.headers?.get('Nats-Service-Error')).toBe('internal');
    const slow = raw.request('skein.v1.hello.greet', '{"name":"slow"}', { timeout: 4_000 });
    await raw.flush();
    child.kill('SIGTERM');
    expect((await slow).json()).toMatchObject({ text: 'ahoy slow' });
    expect(await exit).toBe(0);
    const lines = output()
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as { msg: string });
    expect(lines.map(({ msg }) => msg)).toEqual(['ready', 'handler failed', 'stopping', 'stopped']);
  });

  it('gets ready although NATS has dropped it while it was too busy to answer pings', async () => {
    const strict = await startNatsServer({ config: 'ping_interval: "300ms"\nping_max: 2' });
    try {
      const { ready, output } = start({ SKEIN_NATS_URL: strict.natsUrl, SKEIN_BUSY_MS: '2500' });
      await ready;
      expect(output()).toContain('NATS connection lost');
      const client = await connect({ servers: strict.natsUrl });
      const reply = await client.request('skein.v1.hello.greet', '{"name":"ann"}');
      await client.close();
      expect(reply.json()).toMatchObject({ text: 'hello ann' });
    } finally {
      await strict.stop();
    }
  });

  it('reports all configuration errors and exits with 2', async () => {
    const { exit, output } = start({ SKEIN_LOG_LEVEL: 'loud', SKEIN_VOLUME: 'eleven' });
    expect(await exit).toBe(2);
    expect(output()).toMatch(/2 fault\(s\)[^]*SKEIN_LOG_LEVEL[^]*SKEIN_VOLUME/);
  });

  it('crashes on an unhandled rejection, and logs it as fatal', async () => {
    const { ready, exit, output } = start({});
    await ready;
    void raw.request('skein.v1.hello.greet', '{"name":"stray"}').catch(() => undefined);
    expect(await exit).toBe(1);
    expect(output()).toContain('"level":"fatal"');
  });

  it('reports that it is ready on the descriptor in SKEIN_READY_FD', async () => {
    const { output } = start({ SKEIN_READY_FD: '2' });
    await eventually(() => expect(output()).toMatch(/^ready$/m));
  });

  it('has a health file while it is ready', async () => {
    const path = join(folder, 'health');
    const { child, ready, exit } = start({ SKEIN_HEALTH_FILE: path });
    await ready;
    expect((await stat(path)).isFile()).toBe(true);
    child.kill('SIGTERM');
    expect(await exit).toBe(0);
    await expect(stat(path)).rejects.toThrow('ENOENT');
  });

  it('stops when its parent process ends, if configured', async () => {
    const { child, ready, exit } = start({ SKEIN_EXIT_WITH_PARENT: '1' });
    await ready;
    child.stdout?.destroy();
    child.disconnect();
    expect(await exit).toBe(0);
  });
});
