// A simulated host with a Docker engine. Its agent has the production plugins.

import type { AgentPorts, StatePorts } from '@skein/agent';
import { silentLogger, type Logger } from '@skein/messaging';
import { Runtimes } from '@skein/runtimes';
import { DisabledIpv6, DockerPlugin, ServiceChecks } from '@skein/runtimes/plugins';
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
  runtimes = new Runtimes();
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
    this.runtimes = new Runtimes();
    super.startAgent();
    const { engine, kernel, place } = this;
    const { endpoints } = this.agent!;
    const common = { hostId: this.id, time: place.time, logger: this.logger };
    const docker = new DockerPlugin({
      ...common,
      endpoints,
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
        routesField: async () => ({}),
      },
      newEndpointId: () => `d${this.id}x${(this.endpointIds += 1)}`,
    });
    const checks = new ServiceChecks({
      ...common,
      namespaceOf: String,
      run: async ({ address }) => (this.isListeningAt(address) ? null : 'connection refused'),
    });
    void docker.start();
    this.runtimes.use([docker, new DisabledIpv6(common), checks], endpoints);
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
    const { runtimes, names } = this;
    return { ...ports, names, parts: [...ports.parts, runtimes] };
  }

  private isListeningAt(address: string): boolean {
    return this.engine.containers.some(
      ({ run, isListening }) => isListening && addressesOf(run).map(bare).includes(address),
    );
  }
}
