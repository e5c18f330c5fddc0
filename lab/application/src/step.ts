// A step of the verification, and the operator's commands that steps share.

import { demand, soon } from './checks';
import type { Client, Requests } from './client';
import { succeeded, type Outcome } from './execute';
import { hostIds, type HostId, type Hosts } from './hosts';
import { distributions, type Distribution } from './systems';

/** The application's networks, as Compose names them in each engine. */
export const networks = { front: 'shop_front', back: 'shop_back' } as const;
export const nameInSkein = (network: string): string => network.replace('_', '-');
/** Published by Docker itself, on h1. */
export const dockerPort = 8080;

/** Prints a host's links, routes, rules and sysctls, except those of Docker's bridges and their ports. */
export const networkSettings = `{
  ls /sys/class/net
  for family in -4 -6; do ip $family rule; ip $family route show table all | grep -v fe80; done
  iptables -S; ip6tables -S
  sysctl -a 2>/dev/null | grep -E '^net.(bridge|ipv[46].(ip_forward|icmp|fwmark|conf.(all|default|lo|eth0)))'
} | grep -vE 'docker0|docker_gwbridge|veth[0-9a-f]{7}'`;

export interface Variant {
  readonly distribution: Distribution;
  /** The hosts are a Docker Swarm before Skein is installed. */
  readonly swarm: boolean;
  /** The cluster is set up as in release 0.1.0, and then adopted. */
  readonly adopt: boolean;
  /** Each host is in a site of its own, and two are behind NAT. */
  readonly sites: boolean;
  /** Each service of a manager is a process of its own, as it always is in an adopted cluster. */
  readonly separate?: boolean;
}

export interface Sources {
  readonly debianPackage: string;
  /** Root file system of the application's image. */
  readonly image: string;
  readonly example: string;
  /** The clone. */
  readonly home: string;
  /** Returns the path of a program of tools/setup/provide.mjs. */
  readonly provide: (program: string) => Promise<string>;
  /** Root file system of a laptop. It is made at the first call. */
  readonly laptopSystem: () => Promise<string>;
}

/** For a long step that reports each of its parts when that has ended, and goes on after one has failed. */
export interface Findings {
  readonly saw: (line: string) => void;
  readonly failed: (problem: string) => void;
  /** Whether `--only` leaves this row of the step in. */
  readonly isChosen: (row: string) => boolean;
}

export interface Step {
  /** For `--only`. */
  readonly name: string;
  readonly title: string;
  /** For `--only STEP/ROW`. */
  readonly rowNames?: readonly string[];
  /** Default: every variant. */
  readonly isFor?: (variant: Variant) => boolean;
  /** The later steps build on it, so `--only` does not leave it out before one of them. */
  readonly isNeeded?: true;
  /** Requests a second. A slow machine gets fewer, but at least the usual rate. */
  readonly rate?: number;
  /** Requests may fail during the step: any, or within these limits. They must succeed again after it. */
  readonly interrupts?: true | Pick<Requests, 'outageMs' | 'slowestMs'>;
  /** Runs before requests are counted. */
  readonly prepare?: (operator: Operator) => Promise<void>;
  /** Throws if something is wrong. Returns what it has seen. */
  readonly run: (operator: Operator, findings: Findings) => Promise<readonly string[]>;
  /** Runs after requests were counted, also if the step has failed. */
  readonly tidy?: (operator: Operator) => Promise<void>;
}

export class Operator {
  constructor(
    readonly hosts: Hosts,
    readonly client: Client,
    readonly variant: Variant,
    readonly sources: Sources,
  ) {}

  /** Boots a new machine with Docker, the application's files and its image. */
  async addMachine(host: HostId): Promise<void> {
    const { debianPackage, example, image } = this.sources;
    await this.hosts.boot(host);
    const copy =
      'cd "$world/$1/root/root"; cp "$2" skein.deb; cp -r "$3" shop; tar -C "$4" -cf shop.tar .';
    await this.hosts.outside(copy, host, debianPackage, example, image);
    await this.hosts.on(
      host,
      'systemctl start docker; docker import /root/shop.tar shop; rm /root/shop.tar',
    );
    // Debian 11 has Compose 1.25, which needs this line.
    await this.hosts.on(
      host,
      `! docker-compose version --short | grep '^1.2[0-6]' || sed -i '1i version: "2.4"' /root/shop/compose.yml`,
    );
  }

  async installPackage(host: HostId): Promise<void> {
    await this.hosts.on(
      host,
      `{ ${networkSettings}; } >/root/first-settings; apt-get -qq install --no-install-recommends /root/skein.deb`,
    );
  }

  /** Runs `skein ARGUMENTS` as root. That needs a token only until the cluster is adopted. */
  trySkein(args: string, host: HostId = 'h1'): Promise<Outcome> {
    const token = this.variant.adopt ? 'env $(cat /root/client.env 2>/dev/null) ' : '';
    return this.hosts.try(host, `${token}skein ${args}`);
  }

  async skein(args: string, host?: HostId): Promise<string> {
    return succeeded(await this.trySkein(args, host));
  }

  async untilEngineHas(host: HostId, network: string): Promise<void> {
    await soon(() => this.hosts.on(host, `docker network inspect ${network}`));
  }

  /** Waits until `doctor` finds nothing broken on any host. */
  async untilHealthy(): Promise<void> {
    for (const host of hostIds)
      await soon(async () => succeeded(await this.trySkein('doctor', host)));
  }

  /** Waits until `doctor` fails with this text, and returns its line. */
  untilDoctorSays(text: string): Promise<string> {
    return soon(async () => {
      const { code, stdout } = await this.trySkein('doctor');
      const line = stdout.split('\n').find((each) => each.includes(text));
      demand(code !== 0 && line !== undefined, `doctor does not report '${text}': ${stdout}`);
      return `doctor: ${line}`;
    });
  }

  /** Changes whenever a host goes down or comes up. */
  async hostStates(asked?: HostId): Promise<string> {
    const { hosts } = JSON.parse(await this.skein('host list --json', asked)) as {
      hosts: HostState[];
    };
    return hosts.map(({ id, state, since }) => `${id} ${state} since ${since}`).join(', ');
  }

  /** The units of a manager's services. The first has its copy of the store. */
  async serviceUnits(host: HostId): Promise<[string, ...string[]]> {
    const files = await this.hosts.on(host, 'ls /etc/skein');
    if (files.includes('combined-consensus')) return ['skein@manager'];
    const names = files.includes('combined-layout')
      ? ['services']
      : ['ipam', 'registry', 'gateway'];
    return ['skein@consensus', ...names.map((name) => `skein@${name}`)];
  }

  async gatewayUnit(host: HostId): Promise<string> {
    const [first, ...others] = await this.serviceUnits(host);
    return others.at(-1) ?? first;
  }

  /** Starts a container that does nothing. */
  async run(host: HostId, name: string, options: string): Promise<void> {
    await this.hosts.on(host, `docker run -d --init --name ${name} ${options} shop sleep infinity`);
  }

  /** Runs `docker-compose ARGUMENTS` for the application. */
  compose(host: HostId, args: string): Promise<string> {
    return this.hosts.on(host, `cd /root/shop; docker-compose -f compose.yml ${args}`);
  }

  /** The name that Compose gives the first container of a service. */
  containerOf(service: string): string {
    const { compose } = distributions[this.variant.distribution];
    return ['shop', service, 1].join(compose === 1 ? '_' : '-');
  }

  /** The names of the running replicas of `web` on a host, the oldest first. */
  async replicas(host: HostId): Promise<[string, ...string[]]> {
    const list = "docker ps --filter name=shop.web --format '{{.Names}}' | tac";
    const [oldest = '', ...others] = (await this.hosts.on(host, list)).split('\n');
    demand(oldest !== '', `no replica runs on ${host}`);
    return [oldest, ...others];
  }

  addressOf(host: HostId, container: string, network: string): Promise<string> {
    const format = `{{.NetworkSettings.Networks.${network}.IPAddress}}`;
    return this.hosts.on(host, `docker inspect -f '${format}' ${container}`);
  }
}

interface HostState {
  readonly id: string;
  readonly state: string;
  readonly since: number;
}
