// A model of the Docker engine's containers. The engine locks a container while it starts or stops
// it, and tries each start once. After a boot, it answers no request until it has tried them all.

import { elapsed, type Mutex } from '@skein/basics';
import type { Place } from '../../place';
import type { Random } from '../../random';
import type { SimulatedKernel } from '../../system/kernel';
import { labelsOf, type Container, type ContainerSpec } from './container';
import { EngineNetworks, lockOf } from './engine-networks';
import { EngineError, PluginClient } from './plugin-client';

export interface EngineObserver {
  /** `isAmbiguous`: the plugin had no way to tell which container was starting. */
  started(container: Container, isAmbiguous: boolean): void;
  /** The container has got addresses, and the plugin had no way to tell that it was the one. */
  guessed(container: Container): void;
  failed(container: Container): void;
  changed(container: Container, action: string): void;
}

export interface EngineOptions {
  /** Docker 29 names the container when it requests an address. */
  readonly version: 26 | 29;
  readonly place: Place;
  readonly kernel: SimulatedKernel;
  readonly random: Random;
  readonly observer: EngineObserver;
}

const restartDelayMs = 100;
const meanProcessStartMs = 30;
const rememberedEvents = 256;

export class Engine {
  readonly containers: Container[] = [];
  readonly client: PluginClient;
  readonly networks: EngineNetworks;
  state: 'off' | 'booting' | 'up' | 'stopping' = 'off';
  /** Resolves when the engine answers requests. */
  booted: Promise<void> = Promise.resolve();
  events: string[] = [];
  onEvent: ((line: string) => void) | undefined;
  private readonly locks = new Map<Container, Mutex>();
  /** The containers that are being changed, and whether another one was changed meanwhile. */
  private readonly busy = new Map<Container, boolean>();
  private ids = 0;

  constructor(readonly options: EngineOptions) {
    this.client = new PluginClient(options.place, options.random);
    this.networks = new EngineNetworks({
      ...options,
      client: this.client,
      namesContainers: options.version >= 29,
      newId: () => this.newId(),
      onEndpoint: (container) => {
        if (this.isAmbiguous(container)) options.observer.guessed(container);
      },
    });
  }

  get isIdle(): boolean {
    return this.state === 'up' && this.busy.size === 0;
  }

  isBusyWith(container: Container): boolean {
    return this.busy.has(container);
  }

  unlocked(container: Container): Promise<void> {
    return lockOf(this.locks, container).pass(() => Promise.resolve());
  }

  boot(): void {
    this.options.place.start();
    this.state = 'booting';
    this.booted = this.restore();
  }

  async shutDown(): Promise<void> {
    this.state = 'stopping';
    await Promise.all(
      this.containers.map((container) => this.change(container, () => this.end(container))),
    );
  }

  losePower(): void {
    this.options.place.crash();
    this.state = 'off';
    this.events = [];
    for (const map of [this.locks, this.busy, this.networks.locks]) map.clear();
    for (const container of this.containers) {
      container.run = undefined;
      if (container.listed.state !== 'created') container.listed = { state: 'exited' };
    }
  }

  create(spec: ContainerSpec): Container {
    const container = this.newContainer(spec);
    this.containers.push(container);
    this.emit(container, 'create', labelsOf(container));
    return container;
  }

  /** A failure is kept in the container's `error`. */
  start(container: Container): Promise<void> {
    return this.change(container, () => this.begin(container));
  }

  stop(container: Container): Promise<void> {
    return this.change(container, () => this.terminate(container));
  }

  async restart(container: Container): Promise<void> {
    await this.stop(container);
    await this.start(container);
  }

  async crash(container: Container): Promise<void> {
    if (container.run === undefined) return;
    await this.change(container, () => this.end(container, 'restarting'));
    await elapsed(this.options.place.time, restartDelayMs);
    if (container.isWanted) await this.start(container);
  }

  /** Replaces the container by one of the same name, as Compose does. */
  recreate(container: Container, spec: ContainerSpec): Promise<void> {
    return this.change(container, async () => {
      await this.terminate(container);
      this.emit(container, 'destroy', labelsOf(container));
      Object.assign(container, this.newContainer(spec));
      await this.begin(container);
    });
  }

  remove(container: Container): Promise<void> {
    return this.change(container, async () => {
      await this.terminate(container);
      this.containers.splice(this.containers.indexOf(container), 1);
      this.emit(container, 'destroy', labelsOf(container));
    });
  }

  setHealth(container: Container, isHealthy: boolean): void {
    container.isHealthy = isHealthy;
    this.emit(container, 'health_status');
  }

  private async restore(): Promise<void> {
    const { place, random } = this.options;
    await elapsed(place.time, random.between(200, 1_500));
    for (const container of this.containers) await this.networks.disconnect(container);
    const wanted = this.containers.filter(({ isWanted }) => isWanted);
    await Promise.all(random.shuffle(wanted).map((container) => this.start(container)));
    this.state = 'up';
  }

  private change(container: Container, action: () => Promise<void>): Promise<void> {
    return lockOf(this.locks, container).pass(async () => {
      if (!this.containers.includes(container)) return;
      for (const other of this.busy.keys()) this.busy.set(other, true);
      this.busy.set(container, this.busy.size > 0);
      await action();
      this.busy.delete(container);
    });
  }

  private async begin(container: Container): Promise<void> {
    const { place, random, observer } = this.options;
    if (container.run !== undefined || this.state === 'stopping') return;
    try {
      const endpoint = await this.networks.connect(container);
      await elapsed(place.time, random.duration(meanProcessStartMs));
      container.run = endpoint;
      container.listed = { state: 'running', endpoint };
    } catch (thrown) {
      if (!(thrown instanceof EngineError)) throw thrown;
      container.error = thrown.message;
      if (container.listed.state === 'restarting') container.listed = { state: 'exited' };
      return observer.failed(container);
    }
    container.isWanted = true;
    container.error = '';
    container.startedAtMs = place.time.wallMs();
    observer.started(container, this.isAmbiguous(container));
    this.emit(container, 'start');
  }

  private isAmbiguous(container: Container): boolean {
    const isOneOfMany = this.state === 'booting' || this.busy.get(container) === true;
    return this.options.version < 29 && isOneOfMany;
  }

  private async terminate(container: Container): Promise<void> {
    container.isWanted = false;
    if (container.run !== undefined) this.emit(container, 'kill', { signal: '15' });
    await this.end(container);
  }

  private async end(
    container: Container,
    state: 'exited' | 'restarting' = 'exited',
  ): Promise<void> {
    if (container.listed.state === 'created') return;
    container.run = undefined;
    await this.networks.disconnect(container);
    container.listed = { state };
    this.emit(container, 'disconnect');
    this.emit(container, 'die');
  }

  private emit(container: Container, Action: string, Attributes: object = {}): void {
    const { place, observer } = this.options;
    const Type = Action === 'disconnect' ? 'network' : 'container';
    const Actor = { ID: container.id, Attributes };
    const line = JSON.stringify({ Type, Action, Actor, timeNano: place.time.wallMs() * 1e6 });
    this.events = [...this.events, line].slice(-rememberedEvents);
    this.onEvent?.(line);
    observer.changed(container, Action);
  }

  private newContainer(spec: ContainerSpec): Container {
    return {
      id: this.newId(),
      spec,
      isHealthy: true,
      isListening: true,
      isWanted: false,
      run: undefined,
      endpoint: undefined,
      listed: { state: 'created' },
      error: '',
      startedAtMs: 0,
    };
  }

  /** An id has twelve characters, as a short one of Docker has. */
  private newId(): string {
    this.ids += 1;
    const host = this.options.place.name.replace('docker-', '');
    return `${host}-${String(this.ids).padStart(9, '0')}`;
  }
}
