// Booted hosts and their internet, in namespaces that end with this process. hosts.sh and guest.sh do the work.

import { spawn, type ChildProcess, type ChildProcessByStdio } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import type { Readable, Writable } from 'node:stream';
import { execute, succeeded, type Outcome } from './execute';

/** The hosts of the application. Some steps add h4, and the clustered systems also h5. */
export const hostIds = ['h1', 'h2', 'h3'] as const;
export type HostId = `h${number}`;
export const addressOf = (host: HostId): string => `192.0.2.${host.slice(1)}`;
/** The hosts' router and name server. Their internet is the namespace with the bridge between them. */
export const internetAddress = '192.0.2.254';

/** With sites, each of these is behind a NAT that has the address `addressOf` it. */
export const natHosts = ['h2', 'h3'] as const;
export const privateAddressOf = (host: HostId): string => `192.168.1.${host.slice(1)}`;

/** `skein init` takes minutes on an emulated processor. */
const guestTimeoutMs = 900_000;

export interface HostsOptions {
  readonly home: string;
  /** Root file system of the hosts. */
  readonly system: string;
  readonly hasSites: boolean;
  /** These boot like unprivileged LXC guests with nesting: in a user namespace. Default: none. */
  readonly unprivileged?: readonly HostId[];
  readonly signal: AbortSignal;
}

export class Hosts {
  readonly #options: HostsOptions;
  readonly #script: string;
  readonly #guests = new Set<HostId>();
  readonly #off = new Set<HostId>();
  /** The address, router and bridge of each host in a site. */
  readonly #places = new Map<HostId, readonly string[]>();
  #env: NodeJS.ProcessEnv = process.env;
  #world: ChildProcess | undefined;
  /** Runs a command in the world. */
  #enter: readonly string[] = [];

  constructor(options: HostsOptions) {
    this.#options = options;
    this.#script = this.file('hosts.sh');
  }

  /** Leaves nothing behind if it fails. */
  async start(): Promise<void> {
    await this.#startWorld().catch(async (thrown: unknown) => {
      await this.stop();
      throw thrown;
    });
  }

  async #startWorld(): Promise<void> {
    const { home, signal, unprivileged = [] } = this.#options;
    const output = async (...command: string[]): Promise<string> =>
      succeeded(await execute(command, { signal })).split('\n')[0] ?? '';
    const cgroups = await output('findmnt', '-no', 'TARGET', '-t', 'cgroup2');
    const name = `skein-application-${process.pid}`;
    this.#env = {
      ...process.env,
      world: join(home, '.skein', name),
      groups: join(cgroups, name),
      unprivileged: unprivileged.join(' '),
    };
    // The world's first process ends when its input is closed, also if this process is killed.
    const world = spawn(this.#script, ['in_world', 'bash', '-c', 'echo ready; cat; exit'], {
      env: this.#env,
      detached: true,
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    this.#world = world;
    await Promise.race([once(world.stdout, 'data'), once(world, 'exit')]);
    const first = await output('pgrep', '-P', await output('pgrep', '-P', String(world.pid)));
    this.#enter = ['nsenter', '-t', first, '--net', '--mount', '--pid'];
    await this.outside(`ip address add ${internetAddress}/24 dev br0`);
    if (!this.#options.hasSites) return;
    for (const host of natHosts) await this.site('add_site', host, addressOf(host));
    // For the application's clients.
    await this.site('forward', 'h3', privateAddressOf('h3'), '80');
  }

  /** Calls a function of sites.sh. A site has the name of its host. */
  async site(name: string, host: HostId, ...args: readonly string[]): Promise<void> {
    succeeded(await this.#inWorld(this.file('sites.sh'), name, host, ...args));
  }

  /** Slows the link of a site until the input of the process is closed. */
  delay(host: HostId, { delayMs, lossPercent }: { delayMs: number; lossPercent: number }) {
    const call = [this.file('sites.sh'), 'delay', host, String(delayMs), String(lossPercent)];
    return this.startOutside([...call, process.execPath, this.file('delay.mjs')]);
  }

  /** The path of the network namespace of the hosts' internet. */
  get networkNamespace(): string {
    return `/proc/${this.#enter[2]}/ns/net`;
  }

  /** Returns the path of a script of the lab. */
  file(name: string): string {
    return join(this.#options.home, 'lab/application', name);
  }

  async stop(): Promise<void> {
    const world = this.#world;
    if (world === undefined || world.exitCode !== null || world.signalCode !== null) return;
    world.stdin?.end();
    await once(world, 'exit');
  }

  /** Runs a shell script in the root folder of a host that has not booted yet. */
  async prepareDisk(host: HostId, script: string): Promise<void> {
    succeeded(
      await this.#inWorld(this.#script, 'make_host', host, this.#options.system, internetAddress),
    );
    await this.outside(`cd "$world/$1/root"; ${script}`, host);
  }

  /** Gives a machine that has not booted yet a copy of a host's disk. */
  async copyDisk(original: HostId, copy: HostId): Promise<void> {
    succeeded(await this.#inWorld(this.#script, 'copy_host', original, copy, this.#options.system));
  }

  /** From its next boot on, the host has this address in the site of `router`. */
  putInSite(host: HostId, address: string, router: HostId): void {
    this.#places.set(host, [address, '192.168.1.1', `lan-${router}`]);
  }

  /** Resolves when systemd runs, not when its units do. */
  async boot(host: HostId, system = this.#options.system): Promise<void> {
    const { hasSites } = this.#options;
    if (hasSites && host !== 'h1' && !this.#places.has(host))
      this.putInSite(host, privateAddressOf(host), host);
    const place = this.#places.get(host) ?? [addressOf(host), internetAddress];
    succeeded(await this.#inWorld(this.#script, 'boot', host, system, ...place));
    this.#off.delete(host);
    if (!hasSites) return;
    await this.outside(
      'echo "nameserver $2" >"$world/$1/root/etc/resolv.conf"',
      host,
      internetAddress,
    );
  }

  /** Starts a QEMU guest with the kernel of its system, and with the package installed if one is given. Resolves before it has booted. */
  async startGuest(host: HostId, system: string, debianPackage = ''): Promise<void> {
    const args = [host, system, addressOf(host), internetAddress, debianPackage];
    succeeded(await this.#inWorld(this.file('guest.sh'), 'boot', ...args));
    this.#guests.add(host);
  }

  async shutDown(host: HostId): Promise<void> {
    succeeded(await this.#inWorld(this.#script, 'shut_down', host));
    this.#off.add(host);
  }

  async cutPower(...hosts: readonly HostId[]): Promise<void> {
    succeeded(await this.#inWorld(this.#script, 'cut_power', ...hosts));
    for (const host of hosts) this.#off.add(host);
  }

  /** Boots those of the hosts that were shut down or have lost their power. */
  async bootAgain(...hosts: readonly HostId[]): Promise<void> {
    await Promise.all(hosts.filter((host) => this.#off.has(host)).map((host) => this.boot(host)));
  }

  /** Its disk is lost too, so the next boot is that of a new machine. */
  async destroy(host: HostId): Promise<void> {
    if (!this.#off.has(host)) await this.cutPower(host);
    await this.outside('umount "$world/$1/root"; rm -r "$world/$1"', host);
  }

  /** Runs a shell script as root. */
  try(host: HostId, script: string): Promise<Outcome> {
    const call = ['on', host, 'sh', '-ec', script];
    if (!this.#guests.has(host)) return this.#inWorld(this.#script, ...call);
    const options = { signal: this.#options.signal, env: this.#env, timeoutMs: guestTimeoutMs };
    return execute([...this.#enter, this.file('guest.sh'), ...call], options);
  }

  /** Returns the output. Throws if the script fails. */
  async on(host: HostId, script: string): Promise<string> {
    return succeeded(await this.try(host, script));
  }

  onAll(script: string): Promise<string[]> {
    return Promise.all(hostIds.map((host) => this.on(host, script)));
  }

  /** Runs a shell script in the internet, which sees this machine's files, and those of a host in `$world/HOST/root`. */
  async outside(script: string, ...args: readonly string[]): Promise<string> {
    return succeeded(await this.#inWorld('sh', '-ec', script, 'sh', ...args));
  }

  /** Runs a script of this folder with Node, as another machine on the hosts' link. Returns the output. */
  async runBeside(address: string, script: string, ...args: readonly string[]): Promise<string> {
    const command = [process.execPath, this.file(script), ...args];
    return succeeded(await this.#inWorld(this.#script, 'beside', address, ...command));
  }

  /** Starts a program in the internet. It ends with the hosts. */
  startOutside(command: readonly string[]): ChildProcessByStdio<Writable, Readable, null> {
    const [program = '', ...args] = [...this.#enter, ...command];
    return spawn(program, args, { env: this.#env, stdio: ['pipe', 'pipe', 'inherit'] });
  }

  /** Starts a shell script in the internet, which should end with `exec`. Returns a function that stops it. */
  startScript(script: string, ...args: readonly string[]): () => Promise<void> {
    const untilClosed = `(${script}) >/dev/null & cat; kill $! 2>/dev/null; wait`;
    const child = this.startOutside(['sh', '-c', untilClosed, 'sh', ...args]);
    const ended = once(child, 'exit');
    return async () => {
      child.stdin.end();
      await ended;
    };
  }

  /** Starts a web server in the internet, which answers with the address of its client. */
  serveOutside(): void {
    const server = `http.createServer((request, reply) => reply.end(request.socket.remoteAddress)).listen(80, '${internetAddress}')`;
    this.startOutside([process.execPath, '--eval', server]);
  }

  /** Starts a name server in the internet. It knows the records `NAME=ADDRESS`, and denies all other names. */
  serveNames(address: string, ...records: readonly string[]): void {
    this.startOutside([process.execPath, this.file('name-server.mjs'), address, ...records]);
  }

  #inWorld(...command: readonly string[]): Promise<Outcome> {
    return execute([...this.#enter, ...command], { signal: this.#options.signal, env: this.#env });
  }
}
