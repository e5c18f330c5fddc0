// The steps of scripted tests on a simulated cluster with one manager and a reliable network. All
// checkers run meanwhile, and a step throws at the first violation.

import type { Contract, RequestOf } from '@skein/contracts';
import { calmNetwork } from '../network';
import { Simulation, type TraceOptions } from '../simulation';
import { drawSystemConditions } from '../system/options';
import type { SystemRule } from '../system/rules';
import { followsWithinMs } from './checkers/peers-follow';
import { DockerCluster, type ClusterConditions } from './docker-cluster';
import type { Container, ContainerSpec } from './docker/container';
import type { DockerHost } from './docker/docker-host';

const stepLimitMs = 120_000;

export class Scenario extends DockerCluster {
  static async start(
    engines: ClusterConditions['engines'],
    options: TraceOptions = {},
  ): Promise<Scenario> {
    const simulation = new Simulation<SystemRule>(1, options);
    const drawn = drawSystemConditions(simulation.random.fork(), {});
    const scenario = new Scenario(simulation, {
      ...drawn,
      engines,
      managerCount: 1,
      network: calmNetwork,
      gossip: calmNetwork,
    });
    await scenario.start();
    return scenario;
  }

  host(id: string): DockerHost {
    return this.hosts.get(id) as DockerHost;
  }

  /** As `docker run`. */
  async run(
    { engine }: DockerHost,
    spec: Partial<ContainerSpec> & { name: string },
  ): Promise<Container> {
    const container = engine.create({ networkId: 'n1', service: 'api', ...spec });
    await this.finish(engine.start(container));
    return container;
  }

  ask<C extends Contract>(contract: C, request: RequestOf<C>): Promise<void> {
    return this.finish(
      this.operator.messenger.request(contract, request, { retryUnavailable: true }),
    );
  }

  async boot(host: DockerHost): Promise<void> {
    host.powerOn();
    await this.finish(host.engine.booted);
  }

  async finish(work: Promise<unknown>): Promise<void> {
    let isDone = false;
    void work.catch(this.fail).then(() => (isDone = true));
    this.simulation.ran();
    await this.simulation.runUntil(() => isDone, stepLimitMs);
    this.demandClean();
    if (!isDone) throw new Error('a step has not ended');
  }

  /** By default, waits long enough for the checkers to report a host that has not followed. */
  async wait(ms = followsWithinMs + 2_000): Promise<void> {
    await this.simulation.runFor(ms);
    this.demandClean();
  }

  async endOutage(): Promise<void> {
    this.turnManagersOn();
    await this.converge();
    await this.wait();
  }

  private demandClean(): void {
    const lines = this.simulation.violations.list.map(
      ({ atMs, rule, message }) => `${atMs} ${rule}: ${message}`,
    );
    if (lines.length > 0) throw new Error(lines.join('\n'));
  }
}
