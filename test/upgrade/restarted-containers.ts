// Containers of real Docker engines that stop and start while a cluster has hosts of two releases.

import { expect } from '@jest/globals';
import { DockerClient, imageName, importImage } from '@skein/docker-engines';
import { enginePaths } from '@skein/local-cluster';
import { eventually } from '@skein/waiting';
import type { Json, RunningBuild } from '../compatibility/running-build';
import { hostIds } from './traffic';

const network = 'restarts';
const settleMs = 60_000;

/**
 * Each host has a client that never stops, and two servers that take turns. So each change of a
 * release finds one server running and one stopped.
 */
export class RestartedContainers {
  readonly #engines: ReadonlyMap<string, DockerClient>;
  readonly #addresses = new Map<string, string>();
  #running = 'blue';
  #stopped = 'green';

  constructor(private readonly cluster: RunningBuild) {
    this.#engines = new Map(
      hostIds.map((host) => [host, new DockerClient(enginePaths(cluster.dataDir, host).socket)]),
    );
  }

  async prepare(): Promise<void> {
    await importImage([...this.#engines.values()], process.env['PATH'] ?? '');
    await this.cluster.told('network', 'create', network, '--subnet', '10.74.0.0/24');
    await this.#onEachHost(async (engine, host) => {
      await eventually(() => engine.run('network', 'inspect', network), settleMs);
      for (const name of ['client', 'blue', 'green'].map((role) => `${role}-${host}`)) {
        const options = [`--network=${network}`, `--name=${name}`, `--hostname=${name}`];
        await engine.run('run', '-d', '--init', ...options, imageName, 'httpd', '-f', '-h', '/etc');
        this.#addresses.set(name, await addressOf(engine, name));
      }
    });
    await this.#untilListed(['blue', 'client', 'green'], []);
    await this.#onEachHost((engine, host) => engine.run('stop', `${this.#stopped}-${host}`));
  }

  /** Restarts and stops the running server of each host, and starts the other one. */
  async takeTurns(): Promise<void> {
    await this.#check();
    await this.#onEachHost((engine, host) => engine.run('restart', `${this.#running}-${host}`));
    await this.#check();
    [this.#running, this.#stopped] = [this.#stopped, this.#running];
    await this.#onEachHost(async (engine, host) => {
      await engine.run('start', `${this.#running}-${host}`);
      await engine.run('stop', `${this.#stopped}-${host}`);
    });
    await this.#check();
  }

  async #check(): Promise<void> {
    await this.#untilListed(['client', this.#running], [this.#stopped]);
    const servers = namesOf([this.#running]);
    const script = `for name in ${servers.join(' ')}; do timeout 5 wget -qO- http://$name/hostname; done`;
    await this.#onEachHost(async (engine, host) => {
      const server = `${this.#running}-${host}`;
      expect([server, await addressOf(engine, server)]).toEqual([
        server,
        this.#addresses.get(server),
      ]);
      await eventually(async () => {
        const { stdout } = await engine.try('exec', `client-${host}`, 'sh', '-c', script);
        expect([host, ...stdout.trim().split('\n')]).toEqual([host, ...servers]);
      }, settleMs);
    });
  }

  #untilListed(running: readonly string[], stopped: readonly string[]): Promise<void> {
    const listed = async (query: string): Promise<string[]> => {
      const { body } = await this.cluster.rest('GET', `/v1/networks/${network}/endpoints${query}`);
      return body.endpoints.map(({ name }: Json) => name).toSorted();
    };
    return eventually(async () => {
      expect(await listed('')).toEqual(namesOf(running));
      expect(await listed('?stopped=true')).toEqual(namesOf(stopped));
    }, settleMs);
  }

  async #onEachHost(work: (engine: DockerClient, host: string) => Promise<unknown>): Promise<void> {
    await Promise.all([...this.#engines].map(([host, engine]) => work(engine, host)));
  }
}

function namesOf(roles: readonly string[]): string[] {
  return roles.flatMap((role) => hostIds.map((host) => `${role}-${host}`)).toSorted();
}

function addressOf(engine: DockerClient, name: string): Promise<string> {
  return engine.run('inspect', '-f', `{{.NetworkSettings.Networks.${network}.IPAddress}}`, name);
}
