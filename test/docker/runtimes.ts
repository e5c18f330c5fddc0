// The container runtimes of one host behind one interface, so that each runs the same cases. All are real, except that the calls of Podman 5
// to its netavark plugin are made here: Debian 12 has no Podman that makes them.

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from '@jest/globals';
import {
  Containerd,
  imageName,
  Podman,
  type CniHost,
  type ProgramAnswer,
} from '@skein/docker-engines';
import type { DockerStack, HostId } from '@skein/harness';
import { cgroupParentOf, identityDir } from '@skein/local-cluster';
import { resolverAddress } from '@skein/names';
import { lastingProblems } from '@skein/waiting';
import { skein } from '../support/skein-command';

/** These call the agent through Docker's plugin socket. */
export const engineRuntimes = ['docker', 'swarm'] as const;
/** These start the plugin's script. */
export const scriptRuntimes = ['podman', 'containerd', 'netavark'] as const;
export const runtimeNames = [...engineRuntimes, ...scriptRuntimes] as const;
/** Swarm has no option for the address of a task, and resumes an interrupted start at a time of its own. */
export const exceptSwarm = runtimeNames.filter((runtime) => runtime !== 'swarm');
export type RuntimeName = (typeof runtimeNames)[number];

export interface ContainerSpec {
  readonly name: string;
  readonly network: string;
  readonly secondNetwork?: string;
  /** Alias, address and MAC are for the first network. Swarm has no options for the last two. */
  readonly alias?: string;
  readonly address?: string;
  readonly mac?: string;
  /** The port of the host for port 80 of the container. */
  readonly port?: number;
  /** Podman and containerd get no bridge of their own for the port. */
  readonly hasNoBridge?: boolean;
}

/** The methods reject with the runtime's error. */
export interface Runtime {
  start(spec: ContainerSpec): Promise<unknown>;
  /** Runs a program of busybox in the container, and returns its output. */
  exec(name: string, ...argv: readonly string[]): Promise<string>;
  remove(name: string): Promise<unknown>;
  /** Keeps the container, for `resume`. */
  stop?(name: string): Promise<unknown>;
  resume?(name: string): Promise<unknown>;
  rename?(name: string, next: string): Promise<unknown>;
  connect?(name: string, network: string): Promise<unknown>;
  disconnect?(name: string, network: string): Promise<unknown>;
  /** Ends the container without a call to the plugin. Containers of Docker end with their engine. */
  crash?(name: string): Promise<unknown>;
}

export interface HostRuntimes extends Readonly<Record<RuntimeName, Runtime>> {
  readonly podmanClient: Podman;
}

export interface RuntimesOptions {
  readonly folder: string;
  readonly path: string;
  readonly networks: readonly string[];
}

const server = ['httpd', '-f', '-p', '80', '-h', '/etc'];

export async function openRuntimes(
  docker: DockerStack,
  hostId: HostId,
  { folder, path, networks }: RuntimesOptions,
): Promise<HostRuntimes> {
  const { control, record } = docker.stack.cluster;
  const host: CniHost = {
    folder: join(folder, hostId),
    path,
    cgroupParent: cgroupParentOf((await docker.stack.call('GET', '/v1/cluster')).body),
    run: (argv) => control.call('run', { netns: `host-${hostId}`, argv, timeoutMs: 90_000 }),
  };
  mkdirSync(host.folder);
  const podman = new Podman(host);
  const containerd = new Containerd(host, resolverAddress);
  const calls = join(identityDir(record.dataDir, hostId), 'cni');
  for (const network of networks) {
    const install = ['cni', 'install', '--network', network, '--calls', calls];
    await output(skein(...install, ...podman.installOptions, '--netavark-dir', host.folder));
    await output(skein(...install, ...containerd.installOptions));
  }
  await output(containerd.startDaemon());
  return {
    docker: dockerRuntime(docker, hostId),
    swarm: swarmRuntime(docker, hostId),
    podman: podmanRuntime(podman, host),
    containerd: containerdRuntime(containerd),
    netavark: await netavarkRuntime(docker, host, networks),
    podmanClient: podman,
  };
}

export async function output(running: Promise<ProgramAnswer>): Promise<string> {
  const { code, stdout, stderr } = await running;
  if (code !== 0) throw new Error(`ended with ${code}: ${stdout}${stderr}`);
  return stdout;
}

/** `name=value` for each value that is given. */
function given(values: Readonly<Record<string, string | undefined>>): string[] {
  return Object.entries(values).flatMap(([name, value]) =>
    value === undefined ? [] : `${name}=${value}`,
  );
}

/** The commands that Docker and Podman have in common. */
function commonCommands(run: (...args: readonly string[]) => Promise<string>): Partial<Runtime> {
  return {
    stop: (name) => run('stop', '-t', '0', name),
    resume: (name) => run('start', name),
    rename: (name, next) => run('rename', name, next),
    connect: (name, network) => run('network', 'connect', network, name),
    disconnect: (name, network) => run('network', 'disconnect', network, name),
  };
}

function dockerRuntime({ engines }: DockerStack, host: HostId): Runtime {
  const engine = engines[host];
  return {
    ...commonCommands((...args) => engine.run(...args)),
    start: async ({ name, network, secondNetwork, alias, address, mac, port }) => {
      const options = given({
        '--name': name,
        '--network': network,
        '--network-alias': alias,
        '--ip': address,
        '--mac-address': mac,
        '--publish': port === undefined ? undefined : `${port}:80`,
      });
      await engine.run('run', '--detach', '--init', ...options, imageName, ...server);
      if (secondNetwork !== undefined) await engine.run('network', 'connect', secondNetwork, name);
    },
    exec: (name, ...argv) => engine.run('exec', name, ...argv),
    remove: (name) => engine.run('rm', '--force', name),
  };
}

/** A container is the only task of a service. It is not restarted, which would hide a failure. */
function swarmRuntime({ engines }: DockerStack, host: HostId): Runtime {
  const taskOf = (name: string): Promise<string> =>
    engines[host].run('ps', '-q', '--filter', `label=com.docker.swarm.service.name=${name}`);
  return {
    start: async ({ name, network, secondNetwork, alias, port }) => {
      const node = await engines[host].run('info', '--format', '{{.Swarm.NodeID}}');
      const options = given({
        '--name': name,
        '--constraint': `node.id==${node}`,
        '--restart-condition': 'none',
        '--network': `${network}_swarm`,
        // Engines do not report the network aliases of a service with its containers.
        '--hostname': alias,
        '--publish': port === undefined ? undefined : `mode=host,target=80,published=${port}`,
      });
      if (secondNetwork !== undefined) options.push(`--network=${secondNetwork}_swarm`);
      const create = ['service', 'create', '--detach', '--no-resolve-image', '--init'];
      await engines.h1.run(...create, ...options, imageName, ...server);
      let state = '';
      await lastingProblems(async () => {
        const format = ['--no-trunc', '--format', '{{.CurrentState}} {{.Error}}'];
        const { stdout, stderr } = await engines.h1.try('service', 'ps', ...format, name);
        state = stdout + stderr;
        return /^(Running|Failed|Rejected|Shutdown|no such service)/.test(state) ? [] : [state];
      }, 90_000);
      expect(state).toMatch(/^Running/);
    },
    exec: async (name, ...argv) => engines[host].run('exec', await taskOf(name), ...argv),
    remove: (name) => engines.h1.run('service', 'rm', name),
  };
}

function podmanRuntime(podman: Podman, host: CniHost): Runtime {
  return {
    ...commonCommands((...args) => output(podman.run(...args))),
    start: ({ name, network, secondNetwork, alias, address, mac, port, hasNoBridge }) => {
      const own = given({ alias, ip: address, mac }).join();
      const options = [
        `--network=${own === '' ? network : `${network}:${own}`}`,
        ...given({ '--network': secondNetwork }),
        ...(port === undefined || hasNoBridge ? [] : ['--network=podman']),
        ...(port === undefined ? [] : [`--publish=${port}:80`]),
      ];
      return output(podman.start(name, options, server));
    },
    exec: (name, ...argv) => output(podman.run('exec', name, ...argv)),
    remove: (name) => output(podman.run('rm', '--force', '--time', '0', name)),
    crash: async (name) => {
      const format = '{{.State.ConmonPid}} {{.State.Pid}} {{.NetworkSettings.SandboxKey}}';
      const facts = await output(podman.run('inspect', '--format', format, name));
      const script = 'kill -KILL "$0" "$1" && umount --lazy "$2" && rm "$2"';
      await output(host.run(['sh', '-c', script, ...facts.trim().split(' ')]));
    },
  };
}

/** `ctr` has no options for networks, so they stand in the configuration. */
function containerdRuntime(containerd: Containerd): Runtime {
  let execs = 0;
  const remove = (name: string): Promise<string> => output(containerd.remove(name));
  return {
    start: ({ name, network, secondNetwork, alias, address, mac, port, hasNoBridge }) => {
      const portMappings =
        port === undefined ? [] : [{ hostPort: port, containerPort: 80, protocol: 'tcp' }];
      const runtimeConfig = {
        aliases: alias && [alias],
        ips: address && [address],
        mac,
        portMappings,
      };
      const own = { ...containerd.installed(network), runtimeConfig };
      const plugins: object[] =
        port === undefined || hasNoBridge
          ? [own]
          : [...standardChain(portMappings), { ...own, interface: 'eth1' }];
      if (secondNetwork !== undefined) {
        plugins.push({ ...containerd.installed(secondNetwork), interface: 'eth2' });
      }
      containerd.configure(network, plugins);
      return output(containerd.start(name, server));
    },
    exec: (name, ...argv) =>
      output(containerd.run('task', 'exec', '--exec-id', `e${(execs += 1)}`, name, ...argv)),
    remove,
    crash: (name) => output(containerd.run('task', 'kill', '--signal', 'KILL', name)),
  };
}

function standardChain(portMappings: readonly object[]): object[] {
  const ipam = { type: 'host-local', subnet: '10.89.0.0/24', routes: [{ dst: '0.0.0.0/0' }] };
  return [
    { type: 'bridge', isGateway: true, ipMasq: true, ipam },
    { type: 'portmap', runtimeConfig: { portMappings } },
    { type: 'bandwidth', ingressRate: 100_000_000, ingressBurst: 1_000_000 },
    { type: 'tuning', sysctl: { 'net.core.somaxconn': '777' } },
  ];
}

interface NetavarkRequest {
  readonly network: object | undefined;
  readonly [field: string]: unknown;
}

/** A container is a network namespace. */
async function netavarkRuntime(
  { stack }: DockerStack,
  host: CniHost,
  names: readonly string[],
): Promise<Runtime> {
  const { control } = stack.cluster;
  const setups = new Map<
    string,
    { readonly netns: string; readonly requests: NetavarkRequest[] }
  >();
  const networks = new Map<string, object>();
  const call = (body: object, ...args: readonly string[]): Promise<string> => {
    const plugin = [join(host.folder, 'skein'), ...args];
    return output(host.run(['sh', '-c', 'printf %s "$0" | "$@"', JSON.stringify(body), ...plugin]));
  };
  for (const name of names) {
    networks.set(name, JSON.parse(await call({ name, driver: 'skein' }, 'create')));
  }
  const crash = (name: string): Promise<unknown> => control.call('removeContainer', { name });
  return {
    start: async ({ name, network, secondNetwork, alias, address, mac, port }) => {
      const { netns } = await control.call('addContainer', { name });
      const request = (on: string, options: object): NetavarkRequest => ({
        container_id: name,
        container_name: name,
        port_mappings: port && [{ host_port: port, container_port: 80, protocol: 'tcp', range: 1 }],
        network: networks.get(on),
        network_options: options,
      });
      const own = { aliases: alias && [alias], static_ips: address && [address], static_mac: mac };
      const requests = [request(network, { interface_name: 'eth0', ...own })];
      if (secondNetwork !== undefined) {
        requests.push(request(secondNetwork, { interface_name: 'eth1' }));
      }
      setups.set(name, { netns, requests });
      for (const each of requests) {
        const [nameserver] = JSON.parse(await call(each, 'setup', netns)).dns_server_ips;
        await control.call('setNameserver', { container: name, address: nameserver });
      }
    },
    exec: (container, ...argv) =>
      output(control.call('run', { container, argv: ['busybox', ...argv] })),
    connect: async (name, network) => {
      const { netns = '', requests = [] } = setups.get(name) ?? {};
      const options = { interface_name: `eth${requests.length}` };
      const request = { ...requests[0], network: networks.get(network), network_options: options };
      requests.push(request);
      await call(request, 'setup', netns);
    },
    disconnect: async (name, network) => {
      const { netns = '', requests = [] } = setups.get(name) ?? {};
      const at = requests.findIndex((each) => each.network === networks.get(network));
      for (const each of requests.splice(at, 1)) await call(each, 'teardown', netns);
    },
    remove: async (name) => {
      const { netns = '', requests = [] } = setups.get(name) ?? {};
      for (const each of requests) await call(each, 'teardown', netns);
      await crash(name);
    },
    crash,
  };
}
