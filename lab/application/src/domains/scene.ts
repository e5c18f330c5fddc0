// A network with containers of Docker and Podman on one worker, and web sites in the internet.

import { join } from 'node:path';
import { demand, demandEqual, soon } from '../checks';
import { addressOf, internetAddress } from '../hosts';
import type { Operator } from '../step';
import { distributions } from '../systems';

export const network = 'guarded';
/** A row kills this host's resolver, which no container of the application needs there. */
export const host = 'h3';
export const nameServer = '192.0.2.249';
/** The address of `other.test`, which no rule ever allows. */
export const forbidden = '198.18.0.2';
const sitePrefixes = ['198.18.0.0/15', '10.99.0.0/24', '2001:db8:5::/64'];
const program = '/root/site-client.py';

export interface Container {
  readonly runtime: 'docker' | 'podman';
  readonly name: string;
  /** The host's port for the container's HTTP, and for its DNS over UDP. */
  readonly port?: number;
}

export class Scene {
  readonly runtimes: readonly Container['runtime'][];
  /** One of each runtime without `-p`, and one with it. All belong to the service `web`. */
  readonly containers: readonly Container[];
  #stopSites: (() => Promise<void>) | undefined;

  constructor(readonly operator: Operator) {
    const { hasPodman5 } = distributions[operator.variant.distribution];
    this.runtimes = hasPodman5 ? ['docker', 'podman'] : ['docker'];
    this.containers = this.runtimes.flatMap((runtime, at) => [
      { runtime, name: `${runtime}-plain` },
      { runtime, name: `${runtime}-ports`, port: 9_100 + at },
    ]);
  }

  async setUp(): Promise<void> {
    const { hosts, sources } = this.operator;
    const folder = join(sources.home, 'lab/application');
    await hosts.outside(
      `${internetSettings('add')}; cp "$1/site-client.py" "$world/${host}/root${program}"`,
      folder,
    );
    this.#stopSites = hosts.startScript(
      'exec "$@"',
      process.execPath,
      join(folder, 'web-sites.mjs'),
      nameServer,
    );
    await this.sh(`${hostSettings('add')}; echo nameserver ${nameServer} >/etc/resolv.conf`);
    if (this.runtimes.includes('podman')) await this.sh('docker save shop | podman load -q');
    await this.operator.skein(`network create ${network} --ipv4 --ipv6 --outbound`);
    for (const container of this.containers) await this.start(container);
    for (const container of this.containers)
      await soon(() => this.demandReached(container, ['other.test']));
  }

  async remove(): Promise<void> {
    for (const runtime of this.runtimes)
      await this.sh(`${runtime} ps -aq --filter label=sites | xargs -r -n 1 ${runtime} rm -f`);
    await this.sh(
      `${hostSettings('delete')}; echo nameserver ${internetAddress} >/etc/resolv.conf`,
    );
    await this.#stopSites?.();
    await this.operator.hosts.outside(internetSettings('delete'));
    await soon(() =>
      this.operator.skein(`network delete ${network} --yes --end policy,encryption`),
    );
  }

  sh(script: string): Promise<string> {
    return this.operator.hosts.on(host, script);
  }

  /** Returns the start of a command that runs a container of the service `web`. */
  runCommand({ runtime, name, port }: Container, options = `--network ${network}`): string {
    const ports = port === undefined ? '' : `-p ${port}:80 -p ${port}:53/udp`;
    const labels = '--label sites --label com.docker.compose.service=web';
    return `${runtime} run --name ${name} --stop-signal KILL ${labels} -v ${program}:${program} ${ports} ${options}`;
  }

  async start(container: Container, options?: string): Promise<void> {
    await this.sh(
      `${this.runCommand(container, options)} -d shop python3 ${program} serve ${forbidden}`,
    );
  }

  /** Calls a function of site-client.py in the container. */
  call({ runtime, name }: Container, line: string): Promise<string> {
    return this.sh(`${runtime} exec ${name} python3 ${program} ${line}`);
  }

  /** Tries each host once, those in `refused` first. */
  async demandReached(
    container: Container,
    allowed: readonly string[],
    refused: readonly string[] = [],
  ): Promise<void> {
    const reached = await this.call(container, `reached ${[...refused, ...allowed].join(' ')}`);
    demandEqual(`the sites that ${container.name} reaches`, reached, allowed.join(' '));
  }

  /** Asks from the internet, at the container's ports of TCP and UDP. Returns how many answer. */
  async answeringPorts({ port }: Container): Promise<number> {
    const at = `${addressOf(host)}:${port}`;
    const script = `const names = new dns.promises.Resolver({ timeout: 2000, tries: 1 });
      names.setServers(['${at}']);
      Promise.allSettled([fetch('http://${at}', { signal: AbortSignal.timeout(3000) }), names.resolve4('any.test')])
        .then((all) => console.log(all.filter(({ value }) => value).length));`;
    return Number(await this.operator.hosts.outside('"$1" --eval "$2"', process.execPath, script));
  }

  /** All containers reach only an allowed name, at a new address, and serve their ports. */
  async demandEnforced(): Promise<void> {
    for (const container of this.containers) {
      await this.demandReached(
        container,
        ['api.allowed.test', 'moving.allowed.test'],
        ['other.test', forbidden],
      );
      demandEqual(
        `the open interfaces of ${container.name}`,
        await this.call(container, `around ${forbidden}`),
        '',
      );
      if (container.port === undefined) continue;
      demand(
        (await this.answeringPorts(container)) === 2,
        `a port of ${container.name} does not answer`,
      );
    }
  }

  /** Returns all that a command prints, whatever its exit code is. */
  async printedBy(line: string): Promise<string> {
    const { stdout, stderr } = await this.operator.trySkein(line);
    return stdout + stderr;
  }
}

function internetSettings(verb: 'add' | 'delete'): string {
  return [
    `ip address ${verb} ${nameServer}/32 dev br0`,
    `ip address ${verb} 2001:db8:1::fe/64 dev br0 nodad`,
    ...sitePrefixes.map((prefix) => `ip route ${verb} local ${prefix} dev lo`),
  ].join('; ');
}

function hostSettings(verb: 'add' | 'delete'): string {
  return `ip route ${verb} 2001:db8:5::/64 via 2001:db8:1::fe dev eth0 onlink; ip address ${verb} 2001:db8:1::2/64 dev eth0 nodad`;
}
