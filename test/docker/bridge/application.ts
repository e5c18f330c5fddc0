// A Compose project and some more containers, started by the same commands on one engine with Docker's bridge, or on three hosts with Skein.
// Every container answers on port 80 with its hostname.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { imageName, type DockerClient } from '@skein/docker-engines';
import { type HostId, hostIds } from '@skein/harness';
import { nameServer } from '../lookup/lookup-programs';

export interface ApplicationOptions {
  /** Of the project. The names of containers and networks begin with it. */
  readonly name: string;
  /** With the bridge, these are all one engine. */
  readonly engines: Readonly<Record<HostId, DockerClient>>;
  /** The project's network, as the Compose file defines it. */
  readonly network: { readonly driver: string };
  readonly compose: string;
  readonly folder: string;
}

const server = ['httpd', '-f', '-p', '80', '-h', '/etc'];
/** httpd takes no name, so ping resolves it with the C library. */
export const listenOnKafka = (port: string): string =>
  `httpd -h /etc -p "$(ping -c 1 -W 1 kafka | head -n 1 | tr '()' '  ' | cut -d ' ' -f 4):${port}"`;
const services: Readonly<Record<HostId, readonly string[]>> = {
  h1: ['web'],
  h2: ['pay_api', 'kafka'],
  h3: ['client', 'sick'],
};

export class Application {
  readonly name: string;
  readonly network: string;
  /** A network that Compose does not know. */
  readonly otherNetwork: string;
  readonly #options: ApplicationOptions;
  /** The id that Docker has returned for a network that was created with only a driver. */
  #createdId = '';

  constructor(options: ApplicationOptions) {
    this.#options = options;
    this.name = options.name;
    this.network = `${this.name}_default`;
    this.otherNetwork = `${this.name}-other`;
  }

  get engines(): DockerClient[] {
    return [...new Set(Object.values(this.#options.engines))];
  }

  docker(host: HostId, ...args: readonly string[]): Promise<string> {
    return this.#options.engines[host].run(...args);
  }

  async start(): Promise<void> {
    const { name, engines, network } = this.#options;
    this.#createdId = await engines.h1.run('network', 'create', '-d', network.driver, `${name}-id`);
    this.#define();
    await Promise.all(
      this.engines.map((engine) => {
        const hosts = hostIds.filter((host) => engines[host] === engine);
        return this.compose(
          hosts[0] ?? 'h1',
          'up',
          '-d',
          ...hosts.flatMap((host) => services[host]),
        );
      }),
    );
    const oneOff = (host: HostId, suffix: string, ...args: readonly string[]) =>
      this.compose(host, 'run', '-d', '--name', `${name}-${suffix}`, ...args);
    const aliases = Array.from({ length: 20 }, (_, at) => `--network-alias=alias${at}`);
    // These are the labels that `compose build` writes. It would need BuildKit.
    const built = `LABEL com.docker.compose.project=${name} com.docker.compose.service=web com.docker.compose.version=5.5.1`;
    await Promise.all([
      oneOff('h2', 'job', 'web'),
      oneOff('h3', 'job-with-ports', '--service-ports', 'web'),
      oneOff('h1', 'job-with-aliases', '--use-aliases', 'pay_api'),
      this.#runCommitted('h2', `${name}-kafka-1`, 'committed'),
      this.#run('h2', `${name}-My_db.1`, '--network-alias=10').then(() =>
        this.#runCommitted('h2', `${name}-My_db.1`, 'built', '--change', built),
      ),
      this.#run('h2', `${name}-many`, ...aliases),
      this.#run('h1', 'client'),
      this.docker('h1', 'network', 'connect', '--alias=extra', this.otherNetwork, `${name}-web-2`),
      this.docker('h3', 'network', 'connect', this.otherNetwork, `${name}-client-1`),
    ]);
  }

  async change(): Promise<void> {
    const { name } = this;
    await Promise.all([
      this.compose('h1', 'up', '-d', '--no-recreate', '--scale', 'web=1', 'web'),
      this.docker('h2', 'rename', `${name}-My_db.1`, `${name}-renamed`),
      // It listens on the name of its service, which Skein has known before this start.
      this.docker('h2', 'restart', `${name}-kafka-1`),
      this.docker('h3', 'stop', `${name}-sick-1`),
    ]);
  }

  async hasCreatedId(): Promise<boolean> {
    return (await this.docker('h1', 'network', 'ls', '-q', '--no-trunc')).includes(this.#createdId);
  }

  async remove(): Promise<void> {
    const remove = async (engine: DockerClient): Promise<void> => {
      const ids = await engine.run('ps', '-aq', '--filter', `network=${this.network}`);
      // One at a time: an engine can miscount the endpoints that it removes at once (moby#42119).
      for (const id of ids.split('\n').filter(Boolean)) await engine.run('rm', '-f', id);
      await engine.try('network', 'rm', this.network, `${this.name}-id`);
    };
    await Promise.all(this.engines.map(remove));
  }

  /** Writes the Compose file. */
  #define(): void {
    const { name, network } = this.#options;
    // Without a server that denies them, unknown names take seconds.
    const dns = { dns: nameServer, dns_search: '.' };
    const usual = {
      image: imageName,
      command: server,
      stop_signal: 'SIGKILL',
      ...dns,
    };
    const aliased = (...aliases: string[]) => ({ ...usual, networks: { default: { aliases } } });
    const all = {
      web: { ...aliased('pool'), ports: ['80'], deploy: { replicas: 2 } },
      pay_api: {
        ...aliased('Pay.Internal'),
        container_name: `${name}-Pay`,
        // Its one-off container with aliases runs on another host. A list of both hosts would
        // give it a service address, which that container alone must not do.
        labels: { 'skein.hosts': 'trusted:pay=yes' },
        expose: ['80'],
      },
      kafka: {
        ...aliased('pool'),
        hostname: 'ledger',
        command: ['sh', '-c', `exec ${listenOnKafka('80').replaceAll('$', '$$$$')} -f`],
      },
      client: { ...usual, external_links: [`${name}-kafka-1:broker`] },
      sick: {
        ...aliased('pool', 'ward'),
        labels: { 'skein.alias.ward.address': 'true' },
        healthcheck: { test: ['CMD', 'false'], interval: '1h' },
      },
    };
    writeFileSync(this.#file, JSON.stringify({ services: all, networks: { default: network } }));
  }

  async compose(host: HostId, ...args: readonly string[]): Promise<void> {
    const { engines, compose } = this.#options;
    const { code, stderr } = await engines[host].command(compose, [
      '-f',
      this.#file,
      '-p',
      this.name,
      ...args,
    ]);
    if (code !== 0) throw new Error(`compose ${args.join(' ')} ended with ${code}: ${stderr}`);
  }

  get #file(): string {
    return join(this.#options.folder, `${this.name}.yml`);
  }

  #run(host: HostId, name: string, ...args: readonly string[]): Promise<string> {
    return this.#runImage(host, imageName, name, args);
  }

  async #runCommitted(
    host: HostId,
    source: string,
    suffix: string,
    ...args: readonly string[]
  ): Promise<void> {
    const name = `${this.name}-${suffix}`;
    await this.docker(host, 'commit', '--pause=false', ...args, source, name);
    await this.#runImage(host, name, name, []);
  }

  #runImage(host: HostId, image: string, name: string, args: readonly string[]): Promise<string> {
    return this.docker(
      host,
      'run',
      '-d',
      '--name',
      name,
      '--network',
      this.network,
      ...args,
      image,
      ...server,
    );
  }
}
