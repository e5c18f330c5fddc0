// A simulated host with a Docker engine. Its agent has the production plugins.

import type { AgentPorts, Part, StatePorts } from '@skein/agent';
import { silentLogger, type Logger } from '@skein/messaging';
import { DisabledIpv6, DockerPlugin, Enrolment, Runtimes, ServiceChecks } from '@skein/runtimes';
import { Place } from '../../place';
import { bare } from '../../system/committed';
import { Host, type HostWorld } from '../../system/host';
import { AnnouncedNames } from '../announced-names';
import { addressesOf } from './container';
import { Engine, type EngineOptions } from './engine';
import { connectTo } from './engine-connection';
import { PluginDisk } from './plugin-disk';

export class DockerHost extends Host {
  readonly engine: Engine;
  names = new AnnouncedNames();
  runtimes = new Runtimes([]);
  /** The parts of the agent that runs, to which its plugins are added. */
  private parts: Part[] = [];
  private readonly pluginDisk = new PluginDisk();
  private readonly notes = new Map<string, object>();
  private readonly logger: Logger;
  private endpointIds = 0;

  constructor(
    index: number,
    world: HostWorld & { readonly trace: (line: string) => void },
    engine: Pick<EngineOptions, 'version' | 'observer'>,
  ) {
    super(index, world);
    const random = world.random.fork();
    const place = new Place(`docker-${this.id}`, world.queue, random, world.onRun);
    this.engine = new Engine({ ...engine, place, random, kernel: this.kernel });
    const log = (facts: unknown, message?: string): void =>
      world.trace(`${this.id} logs: ${message} ${JSON.stringify(facts)}`);
    this.logger = { ...silentLogger, warn: log, error: log };
  }

  override startAgent(): void {
    if (this.place.isUp || !this.isOn) return;
    super.startAgent();
    const { engine, kernel, place } = this;
    const { endpoints } = this.agent!;
    const common = { hostId: this.id, time: place.time, logger: this.logger };
    const enrolment = new Enrolment({ ...common, cluster: endpoints.side });
    const docker = new DockerPlugin({
      ...common,
      endpoints,
      enrolment,
      bootId: this.bootId,
      createServer: (handler) => ({
        start: async () => engine.client.agentStarted(handler),
        stop: () => Promise.resolve(),
      }),
      connectToEngine: () => connectTo(engine, place),
      file: this.pluginDisk.open(),
      noteFile: (name) => ({
        read: () => this.notes.get(name),
        write: (value) => void this.notes.set(name, value),
      }),
      sandboxes: {
        isNamespace: (path) => kernel.sandboxes.has(path),
        areShared: () => true,
        routesField: async () => ({}),
      },
      newEndpointId: () => `d${this.id}x${(this.endpointIds += 1)}`,
    });
    const checks = new ServiceChecks({
      ...common,
      cluster: endpoints.side,
      namespaceOf: String,
      run: async ({ address }) => (this.isListeningAt(address) ? null : 'connection refused'),
    });
    const disabledIpv6 = new DisabledIpv6({ ...common, endpoints });
    this.runtimes = new Runtimes([docker]);
    this.parts.push(enrolment, docker, disabledIpv6, checks, this.runtimes);
    void docker.listen();
    disabledIpv6.start();
    if (engine.state === 'off') engine.boot();
  }

  override killAgent(): void {
    super.killAgent();
    this.engine.client.agentEnded();
  }

  override powerOff(): void {
    this.engine.losePower();
    this.pluginDisk.losePower(this.engine.options.random);
    this.names = new AnnouncedNames();
    super.powerOff();
  }

  /** Stops the containers, in the order of systemd's units. */
  async shutDown(): Promise<void> {
    await this.agent?.withdrawHost();
    await this.engine.shutDown();
  }

  /** Copies the agent's folder. Returns a function that puts the copy back. */
  snapshot(): () => void {
    const state = this.stateDisk.text;
    const pluginState = this.pluginDisk.text;
    return () => {
      this.stateDisk.replace(state);
      this.pluginDisk.replace(pluginState);
    };
  }

  protected override statePorts(messenger: StatePorts['messenger']): StatePorts {
    return { ...super.statePorts(messenger), logger: this.logger };
  }

  protected override ports(): AgentPorts {
    const ports = super.ports();
    this.parts = [...ports.parts];
    return { ...ports, names: this.names, parts: this.parts };
  }

  private isListeningAt(address: string): boolean {
    return this.engine.containers.some(
      ({ run, isListening }) => isListening && addressesOf(run).map(bare).includes(address),
    );
  }
}
