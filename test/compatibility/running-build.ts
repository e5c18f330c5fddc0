// A build of Skein as users have it: a folder with `dist/`, used only through its command line, REST and NATS. It runs in a temporary
// folder, so a local cluster of this clone is not affected. The cluster can use data that another build has written.

import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect, credsAuthenticator, type NatsConnection } from '@nats-io/transport-node';
import { CommandHost, type Run, saveLogs } from '@skein/harness';
import type { LocalLayout } from '@skein/local-cluster';
import { prepareCleanUp, type CleanUp } from '../support/clean-up';
import { Installation, type ProgramSettings } from './installation';

// Bodies as an untyped program sees them.
// eslint-disable-next-line @typescript-eslint/no-explicit-any
export type Json = any;

export interface Answer {
  readonly status: number;
  readonly body: Json;
}

export interface BuildOptions {
  /** Folder with the data of a local cluster; without it, the cluster is new. */
  readonly data?: string;
  /** A backup that is restored into that data before the start. */
  readonly backup?: string | undefined;
  /** The processes of a new cluster, if they are not those that `skein up` chooses. */
  readonly layout?: LocalLayout;
  readonly hosts?: number;
  /** By program, such as `consensus`. */
  readonly settings?: Readonly<Record<string, ProgramSettings>>;
}

/** Data directory of the cluster that `skein up` starts. */
const dataDirIn = (folder: string): string => join(folder, '.skein', 'run', 'local');

export class RunningBuild {
  /** Runs the more than a hundred help commands in one process. */
  readonly #host: CommandHost;

  private constructor(
    readonly installation: Installation,
    private readonly folder: string,
    readonly url: string,
    readonly token: string,
    readonly nats: NatsConnection,
    private readonly cleanUp: CleanUp,
  ) {
    this.#host = new CommandHost(join(folder, 'dist', 'cli.js'), folder, environmentIn(folder));
  }

  static async start(
    build: string,
    { data, backup, layout, settings = {}, hosts = 3 }: BuildOptions = {},
  ): Promise<RunningBuild> {
    const folder = mkdtempSync(join(tmpdir(), 'skein-build-'));
    const skein = [process.execPath, join(folder, 'dist', 'cli.js')];
    const cleanUp = prepareCleanUp(folder, skein, environmentIn(folder));
    const installation = new Installation(folder, build);
    for (const [program, each] of Object.entries(settings)) installation.configure(program, each);
    if (data !== undefined) cpSync(data, dataDirIn(folder), { recursive: true });
    if (layout !== undefined) {
      mkdirSync(dataDirIn(folder), { recursive: true });
      writeFileSync(join(dataDirIn(folder), 'layout.json'), JSON.stringify(layout));
    }
    try {
      if (backup !== undefined) {
        const restored = await run(folder, 'cluster', 'restore', backup, '--yes');
        if (restored.code !== 0) throw new Error(`the restore has failed: ${restored.stderr}`);
      }
      const { code, stderr } = await run(
        folder,
        ...['up', '--hosts', String(hosts), '--port', '0', '--nats-port', '0'],
      );
      if (code !== 0) throw new Error(`skein up ended with ${code}: ${stderr}`);
      const client = JSON.parse(
        readFileSync(join(folder, '.skein', 'client.json'), 'utf8'),
      ) as Json;
      const authenticator = credsAuthenticator(readFileSync(client.natsCreds));
      const nats = await connect({ servers: client.natsUrl, authenticator });
      return new RunningBuild(installation, folder, client.url, client.token, nats, cleanUp);
    } catch (thrown) {
      saveLogs(dataDirIn(folder));
      await cleanUp();
      throw thrown;
    }
  }

  get dataDir(): string {
    return dataDirIn(this.folder);
  }

  async stop(): Promise<void> {
    this.#host.stop();
    await this.nats.close();
    saveLogs(this.dataDir);
    await this.cleanUp();
  }

  skein(...args: string[]): Promise<Run> {
    return run(this.folder, ...args);
  }

  async help(...command: string[]): Promise<string> {
    // `skein --help` leaves out most commands.
    const args = command.length === 0 ? ['help', 'all'] : [...command, '--help'];
    return (await this.short(...args)).stdout;
  }

  /** Runs a command without standard input in a process that is used for many commands. The command must end by itself. */
  short(...args: string[]): Promise<Run> {
    return this.#host.run(args);
  }

  /** Runs a service with only these settings until it ends. */
  start(service: string, settings: Record<string, string>): Promise<Run> {
    return execute([join(this.folder, 'dist', `${service}.js`)], {
      cwd: this.folder,
      env: { PATH: process.env['PATH'], ...settings },
    });
  }

  /** Source texts of all programs. */
  programs(): string[] {
    const dist = join(this.folder, 'dist');
    const files = readdirSync(dist, { recursive: true, encoding: 'utf8' });
    return files
      .filter((name) => name.endsWith('.js'))
      .map((name) => readFileSync(join(dist, name), 'utf8'));
  }

  /** Returns the JSON output of a command; throws if it fails. */
  async told(...args: string[]): Promise<Json> {
    const { code, stdout, stderr } = await this.skein(...args, '--json');
    if (code !== 0)
      throw new Error(`skein ${args.join(' ')} ended with ${code}: ${stdout}${stderr}`);
    return JSON.parse(stdout);
  }

  async rest(
    method: string,
    path: string,
    body?: object,
    headers: Record<string, string> = {},
  ): Promise<Answer> {
    const response = await fetch(this.url + path, {
      method,
      headers: {
        authorization: `Bearer ${this.token}`,
        ...(body === undefined ? {} : { 'content-type': 'application/json' }),
        ...headers,
      },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    });
    const text = await response.text();
    const isJson = response.headers.get('content-type')?.includes('json') === true;
    return { status: response.status, body: isJson ? JSON.parse(text) : text };
  }

  /** Returns the answer as plain JSON, or the error in the headers. */
  async ask(subject: string, body: object): Promise<Json> {
    const reply = await this.nats.request(subject, JSON.stringify(body), { timeout: 10_000 });
    const error = reply.headers?.get('Nats-Service-Error') ?? '';
    return error === '' ? reply.json() : { error, ...reply.json<object>() };
  }
}

function environmentIn(folder: string): NodeJS.ProcessEnv {
  const { SKEIN_URL: _url, SKEIN_TOKEN: _token, ...inherited } = process.env;
  return { ...inherited, SKEIN_HOME: folder };
}

function run(folder: string, ...args: string[]): Promise<Run> {
  const options = { cwd: folder, env: environmentIn(folder) };
  return execute([join(folder, 'dist', 'cli.js'), ...args], options);
}

function execute(
  command: readonly string[],
  options: { readonly cwd: string; readonly env: NodeJS.ProcessEnv },
): Promise<Run> {
  const limits = { maxBuffer: 16 << 20, timeout: 120_000 };
  return new Promise((resolve) => {
    const argv = ['--no-warnings', ...command];
    const child = execFile(process.execPath, argv, { ...options, ...limits }, (_, stdout, stderr) =>
      resolve({ code: child.exitCode ?? -1, stdout, stderr }),
    );
  });
}
