// The commands of an operator who runs Compose projects on a simulated cluster. Each command is
// told to the checker of P16, and ends when the cluster has settled and the checker has looked.

import { moveServiceContract, updateNetworkContract, type KeyValue } from '@skein/contracts';
import { natsName } from '../system/simulated-nats';
import { backUp, restore } from './backups';
import { MeantTargets } from './checkers/meant-targets';
import { NamedHosts } from './checkers/named-hosts';
import type { Container, ContainerSpec } from './docker/container';
import type { DockerHost } from './docker/docker-host';
import { Scenario } from './scenario';

export class Projects {
  readonly #named = new NamedHosts();
  readonly #targets: MeantTargets;
  /** The hosts that are cut off from all others. */
  readonly #cutOff = new Set<string>();
  #backup: readonly KeyValue[] = [];

  private constructor(readonly cluster: Scenario) {
    const { hosts, simulation } = cluster;
    this.#targets = new MeantTargets({ hosts, violations: simulation.violations }, this.#named);
  }

  /** Each host gets a container of no project, which is a client of all. */
  static async start(): Promise<Projects> {
    const cluster = await Scenario.start([26, 29, 26]);
    const change = { services: 'auto', spares: 4 } as const;
    await cluster.ask(updateNetworkContract, { network: 'n1', change });
    for (const host of cluster.hosts.values())
      await cluster.run(host, { name: `proxy-${host.id}`, service: `proxy-${host.id}` });
    const projects = new Projects(cluster);
    await projects.settle();
    return projects;
  }

  get containers(): Container[] {
    const all = [...this.cluster.hosts.values()].flatMap(({ engine }) => engine.containers);
    return all.filter(({ spec }) => spec.project);
  }

  proxyOn(hostId: string): Container {
    return this.cluster.host(hostId).engine.containers[0] as Container;
  }

  hostOf(container: Container): DockerHost {
    const hosts = [...this.cluster.hosts.values()];
    return hosts.find(({ engine }) => engine.containers.includes(container)) as DockerHost;
  }

  /** Returns where a name leads the client, as in "shop on h1". */
  reached(client: Container, name: string): string[] {
    const found = this.#targets.reached(this.hostOf(client), client, name);
    return found.map(({ host, container }) => `${container.spec.project} on ${host}`);
  }

  create(host: string, project: string, service: string, more: Partial<ContainerSpec> = {}) {
    const names = { name: `${project}-${service}-1`, networkId: 'n1', project, service };
    return this.cluster.host(host).engine.create({ ...names, ...more });
  }

  /** As Compose does, it creates all containers before it starts one. */
  async up<Service extends string>(
    host: string,
    project: string,
    services: readonly Service[],
    more: Partial<ContainerSpec> = {},
  ): Promise<Record<Service, Container>> {
    const created = services.map((service) => this.create(host, project, service, more));
    for (const container of created) await this.#command('start', container);
    await this.settle();
    const byService = created.map((container) => [container.spec.service, container]);
    return Object.fromEntries(byService) as Record<Service, Container>;
  }

  async run(command: Command, container: Container): Promise<void> {
    await this.#command(command, container);
    await this.settle();
  }

  async move(project: string, service: string, host: string): Promise<void> {
    const request = { network: 'n1', service: `${service}.${project}`, host };
    await this.cluster.ask(moveServiceContract, request);
    this.#named.moved({ project, service }, host);
    await this.settle();
  }

  async setSpread(spread: boolean): Promise<void> {
    await this.cluster.ask(updateNetworkContract, { network: 'n1', change: { spread } });
    this.#named.isSpread = spread;
    await this.settle();
  }

  async reboot(hostId: string, offMs: number, meanwhile?: () => Promise<unknown>): Promise<void> {
    const host = this.cluster.host(hostId);
    this.cluster.turnOff(host);
    await this.cluster.wait(offMs);
    await meanwhile?.();
    await this.cluster.boot(host);
    await this.settle(15_000);
  }

  async cutOff(hostId: string): Promise<void> {
    this.#cutOff.add(hostId);
    for (const [network, from, to] of this.#linksOf(hostId)) network.cut(from, to);
    await this.settle(15_000);
  }

  async reconnect(hostId: string): Promise<void> {
    for (const [network, from, to] of this.#linksOf(hostId)) network.heal(from, to);
    this.#cutOff.delete(hostId);
    this.#named.reconnected(hostId);
    await this.settle(20_000);
  }

  backUp(): void {
    this.#backup = backUp(this.cluster);
  }

  async restore(): Promise<void> {
    await this.cluster.finish(restore(this.cluster, this.#backup));
    await this.settle(30_000);
  }

  async settle(ms = 3_000): Promise<void> {
    await this.cluster.wait(ms);
    this.#targets.look((hostId) => !this.#cutOff.has(hostId));
    await this.cluster.wait(1);
  }

  async #command(command: Command, container: Container): Promise<void> {
    const { id: host, engine } = this.hostOf(container);
    const { startedAtMs } = container;
    await this.cluster.finish(engine[command](container, container.spec));
    const isCutOff = this.#cutOff.has(host);
    if (command === 'remove') this.#named.removed(container);
    else if (command === 'stop' || (container.run && container.startedAtMs === startedAtMs)) return;
    else {
      const fault = this.#named.tried(container, { host, isCutOff });
      if (fault !== undefined) this.cluster.simulation.violations.report('P16', fault);
    }
  }

  #linksOf(hostId: string) {
    const { nats, overlay, hosts } = this.cluster;
    const links = [
      { network: nats.network, other: natsName },
      ...[...hosts.keys()].map((other) => ({ network: overlay, other })),
    ];
    return links.flatMap(({ network, other }) => [
      [network, hostId, other] as const,
      [network, other, hostId] as const,
    ]);
  }
}

type Command = 'start' | 'stop' | 'restart' | 'remove' | 'recreate';
