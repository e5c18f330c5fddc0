// A NATS server for a test, on a random loopback port. It can be stopped and restarted on the same port.

import { spawn, type ChildProcess } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { eventually } from '@skein/waiting';
import { freePort } from '@skein/free-port';

export interface NatsServer {
  readonly url: string;
  readonly port: number;
  readonly pid: number;
  /** Stops the server and removes its folder. */
  stop(): Promise<void>;
  /** Restarts the server on the same port. */
  restart(): Promise<void>;
  /** Stops the server but keeps its port for a later `start`. */
  pause(): Promise<void>;
  start(): Promise<void>;
}

export interface NatsServerOptions {
  /** Additional lines for its configuration file. */
  readonly config?: string;
  /** Default: 127.0.0.1. */
  readonly address?: string;
}

const startLimitMs = 10_000;

export async function startNatsServer(options: NatsServerOptions = {}): Promise<NatsServer> {
  const folder = await mkdtemp(join(tmpdir(), 'skein-nats-'));
  const configPath = join(folder, 'nats.conf');
  await writeFile(configPath, options.config ?? '');
  const { address = '127.0.0.1' } = options;
  let running = await launch(folder, configPath, address, await freePort());
  const port = running.port;
  return {
    url: `nats://${address}:${port}`,
    port,
    get pid() {
      return running.child.pid ?? 0;
    },
    async stop() {
      await end(running.child);
      await rm(folder, { recursive: true, force: true });
    },
    async restart() {
      await end(running.child);
      running = await launch(folder, configPath, address, port);
    },
    async pause() {
      await end(running.child);
    },
    async start() {
      running = await launch(folder, configPath, address, port);
    },
  };
}

/** Looks in PATH first, then uses SKEIN_NATS_SERVER, then the one that `skein setup` has fetched. */
function natsServerPath(): string {
  const given = process.env['SKEIN_NATS_SERVER'];
  const candidates = [
    ...(process.env['PATH'] ?? '').split(':').map((folder) => join(folder, 'nats-server')),
    '/usr/sbin/nats-server',
    ...(given === undefined ? [] : [given]),
    join(process.cwd(), '.skein/tools/nats-server/nats-server'),
  ];
  const found = candidates.find((path) => existsSync(path));
  if (found === undefined) throw new Error('nats-server is not installed');
  return found;
}

interface Running {
  readonly child: ChildProcess;
  readonly port: number;
}

async function launch(
  folder: string,
  configPath: string,
  address: string,
  port: number,
): Promise<Running> {
  for (const name of await readdir(folder))
    if (name.endsWith('.ports')) await rm(join(folder, name));
  const child = spawn(
    natsServerPath(),
    ['-c', configPath, '-a', address, '-p', String(port), '--ports_file_dir', folder],
    { stdio: ['ignore', 'ignore', 'pipe'] },
  );
  let output = '';
  child.stderr?.on('data', (chunk: Buffer) => (output = (output + chunk.toString()).slice(-4_000)));
  const look = async () => child.exitCode !== null || (await readPort(folder)) !== undefined;
  await eventually(look, startLimitMs).catch(() => undefined);
  const bound = await readPort(folder);
  if (bound !== undefined) return { child, port: bound };
  await end(child);
  throw new Error(`nats-server did not start:\n${output}`);
}

/** The server writes `nats-server_<pid>.ports` when it listens. */
async function readPort(folder: string): Promise<number | undefined> {
  const name = (await readdir(folder)).find((each) => each.endsWith('.ports'));
  if (name === undefined) return undefined;
  try {
    const ports = JSON.parse(await readFile(join(folder, name), 'utf8')) as { nats: string[] };
    return Number(new URL(ports.nats[0] ?? '').port);
  } catch {
    return undefined;
  }
}

async function end(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const ended = new Promise((resolve) => child.once('exit', resolve));
  child.kill('SIGKILL');
  await ended;
}
