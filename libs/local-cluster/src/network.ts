// Creates the physical network of a local cluster with iproute2: a bridge as the underlay, a connected network
// namespace per host, and an empty network namespace per container. The agents create the overlay networks.

import { execFile } from 'node:child_process';
import { existsSync, lstatSync, mkdirSync, readdirSync, readlinkSync, rmSync } from 'node:fs';
import { createConnection } from 'node:net';
import { dirname, resolve } from 'node:path';
import { promisify } from 'node:util';
import { SkeinError } from '@skein/errors';
import { linkGroup } from '@skein/kernel';
import { readOwnFile, replaceFile, writeMarker } from '@skein/machine';
import { resolverSocket } from '@skein/names';
import { type LocalLayout, placesOf, underlayAddress, underlayPrefixLength } from './layout';
import { agentNetnsPrefix, netnsOfHost } from './service-list';

const run = promisify(execFile);

export const netnsOfContainer = (name: string): string => `c-${name}`;
/** The port of the underlay bridge that connects a host. */
export const underlayPort = (hostId: string): string => `u-${hostId}`;

/** Runs a command. Its error names the step and contains the kernel's message. */
async function stage(
  step: string,
  program: string,
  args: readonly string[],
  input?: string,
): Promise<string> {
  try {
    const running = run(program, args);
    // A program that fails may not read its input. Its own error follows.
    if (input !== undefined) running.child.stdin?.on('error', () => undefined).end(input);
    const { stdout } = await running;
    return stdout;
  } catch (error) {
    const words = (error as { stderr?: string }).stderr?.trim() || (error as Error).message;
    const message = `Failed to ${step}: ${words}`;
    throw new SkeinError('unavailable', message, { facts: { step, program, args } });
  }
}

/** The resolver process outlives its agent, but not its socket. Resolves when it has ended. */
function endResolver(path: string): Promise<void> {
  return new Promise((ended) => {
    const socket = createConnection(path, () => rmSync(path, { force: true }));
    socket.on('error', () => undefined).on('close', () => ended());
    socket.resume();
  });
}

export class Network {
  constructor(private readonly programs: { ip: string; mount: string }) {}

  #ip(step: string, ...args: string[]): Promise<string> {
    return stage(step, this.programs.ip, args);
  }

  /** Runs several commands of `ip` in one process, in a namespace if one is given. */
  #all(step: string, commands: readonly string[], netns?: string): Promise<string> {
    const where = netns === undefined ? [] : ['-n', netns];
    return stage(step, this.programs.ip, [...where, '-batch', '-'], `${commands.join('\n')}\n`);
  }

  /** Mounts a private /run, so that the names of these network namespaces are not visible outside. Creates the underlay. */
  async prepare(): Promise<void> {
    const mountArgs = ['-t', 'tmpfs', '-o', 'mode=755', 'tmpfs', '/run'];
    await stage('mount a private /run', this.programs.mount, mountArgs);
    mkdirSync('/run/netns', { recursive: true });
    this.#keepResolverFile();
    await this.#all('create a VXLAN device', [
      'link add skeincheck type vxlan id 1 dstport 4789',
      'link del skeincheck',
    ]);
    await this.#all('create the underlay', [
      'link set lo up',
      'link add underlay type bridge',
      `addr add ${underlayAddress}/${underlayPrefixLength} dev underlay`,
      'link set underlay up',
    ]);
  }

  /** /etc/resolv.conf may be a link into /run, which is now hidden. Containers mount their own file over it. */
  #keepResolverFile(): void {
    const path = '/etc/resolv.conf';
    if (existsSync(path) || !lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink()) return;
    const target = resolve('/etc', readlinkSync(path));
    if (!target.startsWith('/run/')) return;
    mkdirSync(dirname(target), { recursive: true });
    writeMarker(target);
  }

  /** Gives the cluster the addresses and names of programs outside, to which connections are forwarded. */
  async addOutside(programs: readonly { host: string; address: string }[]): Promise<void> {
    const addresses = new Set(programs.map(({ address }) => address));
    for (const address of addresses) {
      if (address.startsWith('127.') || address === '::1') continue;
      const length = address.includes(':') ? 128 : 32;
      await this.#ip('add an address', 'addr', 'add', `${address}/${length}`, 'dev', 'lo');
    }
    const names = programs.filter(({ host, address }) => host !== address && host !== 'localhost');
    if (names.length === 0) return;
    const lines = names.map(({ host, address }) => `${address} ${host}\n`).join('');
    const file = '/run/skein-hosts';
    const text = `${readOwnFile('/etc/hosts').trimEnd()}\n${lines}`;
    replaceFile(file, text, { mode: 0o644, isVolatile: true });
    await stage('name the store', this.programs.mount, ['--bind', file, '/etc/hosts']);
  }

  /** Creates the hosts, and the places of processes that are apart, and connects them to the underlay. */
  async build(layout: LocalLayout): Promise<void> {
    const hosts = layout.hosts.map(({ id, address }) => ({
      netns: netnsOfHost(id),
      port: underlayPort(id),
      address,
    }));
    const places = [...hosts, ...placesOf(layout)];
    for (const { netns } of places) await this.#ip('create a namespace', 'netns', 'add', netns);
    const connect = places.flatMap(({ netns, port }) => [
      `link add ${port} type veth peer name eth0 netns ${netns}`,
      `link set ${port} master underlay up`,
    ]);
    await this.#all('connect the hosts to the underlay', connect);
    await Promise.all(
      places.map(({ netns, address }) => {
        const own = `addr add ${address}/${underlayPrefixLength} dev eth0`;
        const commands = [own, 'link set eth0 up', 'link set lo up'];
        return this.#all('set the address of a host', commands, netns);
      }),
    );
  }

  async addContainer(name: string): Promise<string> {
    const netns = netnsOfContainer(name);
    if (!existsSync(`/run/netns/${netns}`)) {
      await this.#ip('create a container namespace', 'netns', 'add', netns);
      await this.#ip('enable a loopback interface', '-n', netns, 'link', 'set', 'lo', 'up');
    }
    return `/run/netns/${netns}`;
  }

  /** Removes what an agent created on its host, as a reboot would. */
  async removeOverlays(hostId: string): Promise<void> {
    await endResolver(resolverSocket(undefined, agentNetnsPrefix(hostId)));
    const made = readdirSync('/run/netns').filter((name) =>
      name.startsWith(agentNetnsPrefix(hostId)),
    );
    // wireguard-go ends with its device. One that runs inside the namespace would keep it alive.
    for (const netns of made) {
      const words = ['-n', netns, 'link', 'del', 'group', String(linkGroup)];
      await this.#ip('remove the links', ...words).catch(() => undefined);
    }
    for (const netns of made) await this.#ip('remove an overlay namespace', 'netns', 'del', netns);
  }

  async removeContainer(name: string): Promise<void> {
    const netns = netnsOfContainer(name);
    if (existsSync(`/run/netns/${netns}`))
      await this.#ip('remove a container', 'netns', 'del', netns);
  }
}
