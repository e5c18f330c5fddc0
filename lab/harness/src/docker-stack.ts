// A cluster whose hosts have real Docker engines with an imported image.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import {
  DockerClient,
  enginePaths,
  hostEngines,
  imageName,
  importImage,
  lackingForEngines,
  type DockerAnswer,
} from '@skein/docker-engines';
import { SkeinError } from '@skein/errors';
import { hierarchies, type StartOptions } from '@skein/local-cluster';
import { lastingProblems } from '@skein/waiting';
import { Stack } from './stack';

export const hostIds = ['h1', 'h2', 'h3'] as const;
export type HostId = (typeof hostIds)[number];

export interface EndpointAnswer {
  readonly id: string;
  readonly name: string;
  readonly host: string;
  readonly addresses: readonly string[];
  readonly state: string;
  readonly service?: string;
}

const settleMs = 30_000;

export class DockerStack {
  private constructor(
    readonly stack: Stack,
    readonly engines: Readonly<Record<HostId, DockerClient>>,
  ) {}

  /** `path`: a PATH with other releases of the Docker programs than the machine's own. */
  static async start(
    path = process.env['PATH'] ?? '',
    options: Partial<StartOptions> = {},
  ): Promise<DockerStack> {
    const lacking = lackingForEngines(path);
    if (lacking !== null) throw new SkeinError('unavailable', `no Docker engines here: ${lacking}`);
    const stack = await Stack.start({ engines: hostEngines, path, ...options });
    try {
      const client = (host: HostId) =>
        new DockerClient(enginePaths(stack.dataDir, host).socket, path);
      const engines = { h1: client('h1'), h2: client('h2'), h3: client('h3') };
      await importImage(Object.values(engines), path);
      return new DockerStack(stack, engines);
    } catch (error) {
      await stack.stop();
      throw error;
    }
  }

  /** Creates a network through the gateway. If it is attachable, waits until the agents have created it in each engine. */
  async network(name: string, cidr: string, more: object = {}): Promise<{ vni: number }> {
    const made = await this.stack.call('POST', '/v1/networks', {
      name,
      subnets: [{ cidr }],
      ...more,
    });
    if (made.status !== 201) throw new Error(`${name}: ${JSON.stringify(made.body)}`);
    if (made.body.attachable === true) await this.hasObjects(name);
    return made.body;
  }

  async hasObjects(name: string): Promise<void> {
    const missing = await lastingProblems(async () => {
      const looks = hostIds.map((host) => this.engines[host].try('network', 'inspect', name));
      return (await Promise.all(looks)).flatMap(({ code, stderr }) => (code === 0 ? [] : [stderr]));
    }, 60_000);
    if (missing.length > 0) throw new Error(missing.join('; '));
  }

  /** Creates a Docker network for a network of the cluster by hand, and returns the outcome. */
  object(host: HostId, name: string, cidr: string, ...more: string[]): Promise<DockerAnswer> {
    const plugin = ['-d', 'skein', '--ipam-driver', 'skein', '-o', `net=${name}`];
    const ipam = ['--ipam-opt', `net=${name}`, '--subnet', cidr];
    return this.engines[host].try('network', 'create', ...plugin, ...ipam, ...more, name);
  }

  /** Starts a container that does nothing. */
  run(host: HostId, name: string, ...args: readonly string[]): Promise<string> {
    return this.engines[host].run(...runArgs(name, args));
  }

  /** Like `run`, by default without a network. Returns the pid in the cluster's namespace. */
  async container(host: HostId, name: string, ...args: readonly string[]): Promise<number> {
    await this.run(host, name, ...(args.length === 0 ? ['--network', 'none'] : args));
    return Number(await this.engines[host].run('inspect', '-f', '{{.State.Pid}}', name));
  }

  tryRun(host: HostId, name: string, ...args: readonly string[]): Promise<DockerAnswer> {
    return this.engines[host].try(...runArgs(name, args));
  }

  addressOf(host: HostId, name: string, network: string): Promise<string> {
    const format = `{{(index .NetworkSettings.Networks "${network}").IPAddress}}`;
    return this.engines[host].run('inspect', '-f', format, name);
  }

  /** Pings the address until it answers; otherwise returns the output of the last attempt. */
  unreached(host: HostId, name: string, address: string): Promise<readonly string[]> {
    return lastingProblems(async () => {
      const args = ['exec', name, 'ping', '-c', '1', '-W', '1', address];
      const { code, stdout, stderr } = await this.engines[host].try(...args);
      return code === 0 ? [] : [`${name}@${host} to ${address}: ${stdout}${stderr}`];
    }, settleMs);
  }

  async endpoints(network: string): Promise<readonly EndpointAnswer[]> {
    const { body } = await this.stack.call('GET', `/v1/networks/${network}/endpoints?limit=1000`);
    return body.endpoints;
  }

  /** Of all networks, each as `NAME@HOST in NETWORK`. */
  async allEndpoints(): Promise<string[]> {
    const { body } = await this.stack.call('GET', '/v1/networks?limit=1000');
    const lists = (body.networks as { name: string }[]).map(async ({ name: network }) =>
      (await this.endpoints(network)).map(({ name, host }) => `${name}@${host} in ${network}`),
    );
    return (await Promise.all(lists)).flat();
  }

  /** Addresses in use, without their prefix lengths. */
  async addresses(network: string): Promise<string[]> {
    const endpoints = await this.endpoints(network);
    return endpoints.flatMap((each) => each.addresses.map((text) => text.split('/')[0] ?? ''));
  }

  /** Includes addresses that are allocated without an endpoint. */
  async usedAddresses(network: string): Promise<number> {
    return (await this.stack.call('GET', `/v1/networks/${network}/addresses`)).body.used;
  }

  /** The cgroups of the containers, in every cgroup hierarchy of this machine. */
  async controlGroups(): Promise<string[]> {
    const { body } = await this.stack.call('GET', '/v1/cluster');
    const name = `skein-${body.clusterId}`;
    return hierarchies()
      .map((folder) => join(folder, name))
      .filter((group) => existsSync(group));
  }

  stop(): Promise<void> {
    return this.stack.stop();
  }
}

function runArgs(name: string, args: readonly string[]): string[] {
  return ['run', '-d', '--init', '--name', name, ...args, imageName, 'sleep', '86400'];
}
