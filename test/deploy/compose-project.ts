// docker-compose.yml on its own Docker engine: the build folder, the commands that users run, and
// the state of the containers.

import { execFile, execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { home } from '../support/skein-command';
import { importBaseImages } from './base-images';
import { LoneEngine } from './lone-engine';

const run = promisify(execFile);
const limitMs = 240_000;
/** Nothing listens on this port of a container, so each request to the proxy fails. */
const proxy = 'http://127.0.0.1:3128';
const proxies = { default: { httpProxy: proxy, httpsProxy: proxy } };

export interface Container {
  readonly name: string;
  readonly service: string;
  readonly number: number;
  readonly health: string;
  readonly state: string;
}

export class ComposeProject {
  private constructor(
    readonly engine: LoneEngine,
    private readonly clone: string,
  ) {}

  /**
   * Prepares everything before the first `up`: an engine, base images, and a copy of the clone with
   * built bundles instead of sources. Its user has the strictest umask, and is behind a proxy.
   */
  static async prepare(): Promise<ComposeProject> {
    const engine = await LoneEngine.start();
    try {
      const clone = join(engine.folder, 'clone');
      mkdirSync(clone);
      cpSync(join(home, 'deploy'), join(clone, 'deploy'), { recursive: true });
      for (const file of ['.dockerignore', 'docker-compose.yml'])
        cpSync(join(home, file), join(clone, file));
      const prepared = join(clone, 'prepared');
      execFileSync(process.execPath, [join(home, 'tools/program-folder.mjs'), prepared]);
      execFileSync('chmod', ['-R', 'go=', clone]);
      execFileSync('chown', ['-R', '1000:1000', clone]);
      mkdirSync(join(engine.folder, '.docker'));
      writeFileSync(join(engine.folder, '.docker/config.json'), JSON.stringify({ proxies }));
      await importBaseImages(engine.client);
      return new ComposeProject(engine, clone);
    } catch (thrown) {
      await engine.stop();
      throw thrown;
    }
  }

  /** Types a line in the root of the clone, and returns its output. Exported variables stay set. */
  async type(line: string, ...args: readonly string[]): Promise<string> {
    const env = {
      PATH: `${process.env['PATH'] ?? ''}:${join(import.meta.dirname, 'stand-ins')}`,
      HOME: this.engine.folder,
      DOCKER_HOST: `unix://${this.engine.socket}`,
      // Use the engine's classic builder: the newer one is a plugin that few machines have.
      DOCKER_BUILDKIT: '0',
      COMPOSE_HTTP_TIMEOUT: '200',
    };
    const script = `exec </dev/null; touch ~/exports; . ~/exports; ${line}; export -p >~/exports`;
    const [nsenter = '', ...inside] = this.engine.inside;
    const options = { cwd: this.clone, env, timeout: limitMs, maxBuffer: 16 << 20 };
    return (await run(nsenter, [...inside, 'sh', '-ec', script, 'sh', ...args], options)).stdout;
  }

  compose(...args: readonly string[]): Promise<string> {
    return this.type('docker-compose "$@"', ...args);
  }

  /** Runs the clone's own command line, with the variables that the README's commands have set. */
  skein(...args: readonly string[]): Promise<string> {
    return this.type('"$@"', process.execPath, join(home, 'dist/cli.js'), ...args);
  }

  /** Runs a command in a container, faster than `docker-compose exec`. */
  async inside(service: string, number: number, ...command: readonly string[]): Promise<string> {
    const labels = { service, 'container-number': number };
    const filters = Object.entries(labels).flatMap(([label, value]) => [
      '--filter',
      `label=com.docker.compose.${label}=${value}`,
    ]);
    const id = await this.engine.client.run('ps', '-q', ...filters);
    return this.engine.client.run('exec', id, ...command);
  }

  async containers(): Promise<Container[]> {
    const label = (name: string) => `{{index .Config.Labels "com.docker.compose.${name}"}}`;
    const health = '{{if .State.Health}}{{.State.Health.Status}}{{end}}';
    const parts = ['{{.Name}}', label('service'), label('container-number'), health];
    const text = await this.#inspect([...parts, '{{.State.Status}}'].join('\t'));
    return text.map((line) => {
      const [name = '', service = '', number = '', of = '', state = ''] = line.split('\t');
      return { name: name.slice(1), service, number: Number(number), health: of, state };
    });
  }

  /** Prints one line for each container. */
  async #inspect(format: string): Promise<string[]> {
    const { client } = this.engine;
    const ids = (await client.run('ps', '-a', '-q')).split('\n').filter((id) => id !== '');
    if (ids.length === 0) return [];
    return (await client.run('inspect', '--format', format, ...ids)).split('\n');
  }

  /** The privileges of each container, by service. */
  async limits(): Promise<Map<string, { user: string; isReadOnly: boolean; adds: string[] }>> {
    const format = '{{json .Config.Labels}}\t{{json .Config.User}}\t{{json .HostConfig}}';
    const found = (await this.#inspect(format)).map((line) => {
      const [labels, user, host] = line.split('\t').map((part) => JSON.parse(part));
      const { ReadonlyRootfs: isReadOnly, CapAdd, CapDrop, Privileged, Memory, SecurityOpt } = host;
      const gainsNothing =
        CapDrop?.includes('ALL') && SecurityOpt.includes('no-new-privileges:true');
      const isBound = gainsNothing && !Privileged && Memory > 0;
      const limits = { user, isReadOnly: isReadOnly && isBound, adds: CapAdd ?? [] };
      return [labels['com.docker.compose.service'], limits] as const;
    });
    return new Map(found);
  }

  stop(): Promise<void> {
    return this.engine.stop();
  }
}
