// A Compose project with three members and a client: on three hosts with Skein, or on one host with
// Docker's bridge, as the control.

import { demand, soon } from '../checks';
import { hostIds, type HostId, type Hosts } from '../hosts';

export const members = [1, 2, 3] as const;
export type Member = (typeof members)[number];
export type Driver = 'skein' | 'bridge';

/** The only manager. It runs no member, so that it can stay off. */
export const managerHost = 'h4';
export const bridgeHost = 'h5';

/** Six nodes of RabbitMQ can take minutes to start on two busy cores. */
const settleMs = 240_000;

export interface ProjectFiles {
  /** Also the name of its folder in `$world/projects`. */
  readonly name: string;
  /** A member's services, without its number. The first takes the writes. */
  readonly services: readonly [string, ...string[]];
  /** For each of those services, a port on which it listens. */
  readonly ports: readonly number[];
  /** Those of the services that fail if a member's name resolves to a service address. */
  readonly needsOneAddress?: readonly string[];
  /** A module in lab/application/clusters/client. */
  readonly client: string;
  /** More options of `docker run`. */
  readonly clientOptions?: string;
}

export class Project {
  constructor(
    readonly hosts: Hosts,
    readonly driver: Driver,
    readonly files: ProjectFiles,
  ) {}

  get ownHosts(): readonly HostId[] {
    return this.driver === 'skein' ? hostIds : [bridgeHost];
  }

  /** The network's name in Skein. */
  get network(): string {
    return `${this.files.name}-default`;
  }

  hostOf(member: Member): HostId {
    return this.driver === 'skein' ? `h${member}` : bridgeHost;
  }

  servicesOf(member: Member): string {
    return this.files.services.map((service) => `${service}${member}`).join(' ');
  }

  /** Runs a shell script in the project's folder. */
  on(host: HostId, script: string): Promise<string> {
    return this.hosts.on(host, `cd /root/${this.files.name}; ${script}`);
  }

  compose(member: Member, args: string): Promise<string> {
    return this.on(this.hostOf(member), `docker-compose ${args}`);
  }

  skein(args: string): Promise<string> {
    return this.on(managerHost, `skein ${args}`);
  }

  /** The control's file lacks the two lines that name Skein's drivers. */
  async copyFiles(): Promise<void> {
    const copy = 'cp -r "$world/projects/$2" "$world/$1/root/root"';
    const targets = this.driver === 'skein' ? [...hostIds, managerHost] : [bridgeHost];
    for (const host of targets) await this.hosts.outside(copy, host, this.files.name);
    if (this.driver === 'bridge')
      await this.on(bridgeHost, "sed -i '/driver: skein/d' compose.yml");
  }

  /** Starts all members at once, and then the client, on the host of the third member. */
  async start(): Promise<void> {
    const { name, client, clientOptions = '' } = this.files;
    if (this.driver === 'bridge') await this.compose(1, 'up -d');
    else
      await Promise.all(
        members.map((member) => this.compose(member, `up -d ${this.servicesOf(member)}`)),
      );
    await this.on(
      this.hostOf(3),
      `docker run -d --init --name client --restart unless-stopped --network ${name}_default \
         -v "$PWD/client:/client:ro" -e DRIVER=${this.driver} ${clientOptions} \
         clusters python3 /client/main.py ${client}`,
    );
  }

  /** Removes the containers with their data. */
  async remove(): Promise<void> {
    const script = 'docker ps -aq | xargs -r docker rm -f; docker-compose down --volumes';
    await Promise.all(this.ownHosts.map((host) => this.on(host, script)));
  }

  /** Waits until the client can answer a question of its main.py. */
  async ask<Answer>(question: string): Promise<Answer> {
    const request = `docker exec client curl -sS --fail-with-body 127.0.0.1:8000/${question}`;
    return JSON.parse(await soon(() => this.hosts.on(this.hostOf(3), request), settleMs)) as Answer;
  }

  /** Waits for a new acknowledged write, and returns the member that took it. */
  leader(): Promise<Member> {
    return this.ask('leader');
  }

  /** Waits until all members work together, take writes, and pass their health checks. */
  async untilWhole(): Promise<void> {
    await this.ask('whole');
    await this.leader();
    const list = "docker ps -a --format '{{.Names}}: {{.Status}}'";
    for (const host of this.ownHosts)
      await soon(async () => {
        const states = await this.hosts.on(host, list);
        demand(!/starting|unhealthy|Exited|Created/.test(states), states.replaceAll('\n', ', '));
      });
  }

  /** Returns a line with the name and address of each container. */
  async addresses(): Promise<string[]> {
    const format = '{{.Name}} {{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}';
    const script = `docker ps -q | xargs -r docker inspect -f '${format}'`;
    const lists = await Promise.all(this.ownHosts.map((host) => this.hosts.on(host, script)));
    return lists.flatMap((list) => list.split('\n')).filter((line) => line !== '');
  }

  /** Returns the last lines of each container's log. */
  async logs(): Promise<string[]> {
    const script = `for name in $(docker ps -a --format '{{.Names}}'); do
      docker logs --tail 15 $name 2>&1 | cut -c -300 | sed "s/^/$name: /"; done`;
    const logs = await Promise.all(this.ownHosts.map((host) => this.hosts.try(host, script)));
    return logs.flatMap(({ stdout }) => stdout.split('\n'));
  }
}
