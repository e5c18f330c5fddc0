// Confines the containers that Docker gives its own bridge: those with `-p`, and all of a network
// without outbound traffic. In a confined network, their address and their default route are
// Skein's. Under `deny`, with egress routes or without outbound traffic, their port on that bridge
// may only reply.
//
// Docker creates a port after its last call to the plugin, and without any call when it disconnects
// one of its own networks. So while a container must be closed, the kernel holds each new port
// until it is known to belong to no such container. Invariant (P13): a closed port is opened only
// when its container is known to be free, and never because a file or the share lacks that
// container.

import type { BridgeGuardSource, Part, ShareChanges } from '@skein/agent';
import type { Time } from '@skein/basics';
import { SkeinError, type ShareEndpoint, type ShareNetwork } from '@skein/contracts';
import { dockerBridge, type BridgeGuard } from '@skein/dataplane';
import type { MappedAddress } from '@skein/kernel';
import type { Logger } from '@skein/messaging';
import type { BridgePort } from '@skein/netlink';
import type { JoinedSandbox } from '../plugin-core';
import type { BridgeLinks, WatchedBridge, WatchedSandbox } from './bridge-links';
import { confinementOf, type Confinement } from './confinement';
import type { StartRouter } from './start-router';

export interface DockerBridgeOptions {
  readonly links: BridgeLinks;
  /** Routes a container until it has started. */
  readonly starts: Pick<StartRouter, 'follow' | 'stop' | 'onRouted'>;
  readonly networks: () => readonly ShareNetwork[];
  readonly endpoint: (id: string) => ShareEndpoint | undefined;
  /** Programs `guard`. Resolves with the kernel's reason if that has failed. */
  readonly program: () => Promise<string | undefined>;
  readonly time: Pick<Time, 'after' | 'monotonicMs'>;
  readonly logger: Pick<Logger, 'failed'>;
}

interface Container {
  readonly key: string;
  wanted: Confinement;
  watch?: WatchedSandbox | undefined;
  ports: readonly number[];
  mapped: readonly MappedAddress[];
  /** Set while its ports are not known: the ports that are certainly not its own. */
  otherPorts?: readonly number[] | undefined;
  /** The kernel has announced something in its sandbox. */
  hasMessages: boolean;
  isVisitDue: boolean;
  /** Its messages wait until then. */
  pausedUntilMs: number;
  /** The last one that was logged. */
  fault?: string;
}

/** For a visit that has failed, or has not found the sandbox yet. */
const retryMs = 1_000;
/** A container that changes its routes all the time gets a tenth of the agent's time at most. */
const pausesPerVisit = 9;

export class DockerBridge implements BridgeGuardSource, Part {
  guard: BridgeGuard = { closed: [] };
  #device = dockerBridge;
  #sandboxes: readonly JoinedSandbox[] = [];
  /** By id. */
  #networks = new Map<string, ShareNetwork>();
  /** By Docker's key of the sandbox. */
  readonly #containers = new Map<string, Container>();
  readonly #closed = new Set<number>();
  /** The ports of containers that have left their last Skein network, with the time of that. */
  readonly #left = new Map<number, number>();
  /** Set while ports are closed or held. */
  #bridge: WatchedBridge | undefined;
  #ports: readonly BridgePort[] = [];
  /** The ports that were connected to a container at the last look. */
  #connected: readonly number[] | undefined;
  #cancel: (() => void) | undefined;
  #isRunning = false;

  constructor(private readonly options: DockerBridgeOptions) {
    options.starts.onRouted = ({ key, mapped }) => {
      const container = this.#containers.get(key);
      if (container === undefined || !isStarting(container.wanted)) return;
      if (container.mapped.length + mapped.length === 0) return;
      container.mapped = mapped;
      this.#look();
    };
  }

  /** Takes the name of the bridge's device. */
  setDevice(device: string): void {
    if (device === this.#device) return;
    this.#device = device;
    this.#unwatchBridge();
    for (const container of this.#containers.values()) {
      unwatch(container);
      container.isVisitDue = true;
    }
    this.#decide();
    this.#look();
  }

  adopt({ device = dockerBridge, closed, earlier }: BridgeGuard): void {
    if (this.#device === dockerBridge) this.#device = device;
    const indexesOf = (names: readonly string[]): number[] =>
      (names.length === 0 ? [] : this.#readPorts())
        .filter(({ name }) => names.includes(name))
        .map(({ index }) => index);
    for (const port of indexesOf(closed)) this.#closed.add(port);
    this.#connected ??= earlier && indexesOf(earlier);
    this.guard = { closed, earlier };
    this.#isRunning = true;
    this.#readNetworks();
    this.#decide();
    // An earlier agent may have left routes that are no longer wanted.
    for (const container of this.#containers.values()) container.isVisitDue = true;
    this.#look();
  }

  /** Leaves the kernel as it is (P4). */
  stop(): void {
    this.#isRunning = false;
    this.#cancel?.();
    this.options.starts.stop();
    this.#unwatchBridge();
    for (const container of this.#containers.values()) unwatch(container);
  }

  /** Takes all Docker containers on Skein's networks. */
  follow(sandboxes: readonly JoinedSandbox[]): void {
    this.#sandboxes = sandboxes.filter(({ endpoints }) =>
      endpoints.some(({ needsNoBridge }) => !needsNoBridge),
    );
    this.#decide();
    this.#look();
  }

  /** Invariant (P10): the guard changes together with the share, before the push is confirmed. */
  shareChanged(changes: ShareChanges | null): void {
    if (changes?.endpoints.some(({ after }) => after?.engine) === false) return;
    if (changes === null) this.#readNetworks();
    this.#decide();
    this.#look();
  }

  /** Resolves when Docker may give this sandbox a port and a default route. */
  async expect(key: string): Promise<void> {
    const { state = 'unknown' } = this.#containers.get(key)?.wanted ?? {};
    const mayBeClosed = state === 'closed' || state === 'unknown';
    const fault = mayBeClosed ? await this.options.program() : undefined;
    await this.#followStarts();
    if (fault === undefined) return;
    throw new SkeinError('unavailable', `failed to apply the policy to Docker's bridge: ${fault}`);
  }

  #readNetworks(): void {
    this.#networks = new Map(this.options.networks().map((network) => [network.id, network]));
  }

  #decide(): void {
    if (!this.#isRunning) return;
    const { endpoint } = this.options;
    const share = { endpoint, network: (id: string) => this.#networks.get(id) };
    const gone = new Map(this.#containers);
    for (const sandbox of this.#sandboxes) {
      const { key } = sandbox;
      const wanted = confinementOf(sandbox, share);
      const container = this.#containers.get(key);
      gone.delete(key);
      if (container === undefined) {
        const idle = { ports: [], mapped: [], hasMessages: false, pausedUntilMs: 0 };
        this.#containers.set(key, { key, wanted, isVisitDue: wanted.state !== 'free', ...idle });
        continue;
      }
      const staysFree = wanted.state === 'free' && container.wanted.state === 'free';
      container.isVisitDue ||=
        !staysFree && JSON.stringify(wanted) !== JSON.stringify(container.wanted);
      container.wanted = wanted;
    }
    for (const container of gone.values()) this.#release(container);
    void this.#followStarts();
  }

  #followStarts(): Promise<void> {
    const starting = [...this.#containers.values()].filter(({ wanted }) => isStarting(wanted));
    const device = this.#device;
    return this.options.starts.follow(
      starting.map(({ key, wanted: { path, exits } }) => ({ key, path, device, exits })),
    );
  }

  /** A network of Swarm may still need Docker's bridge, so the container gets Docker's routes. */
  #release(container: Container): void {
    this.#containers.delete(container.key);
    for (const port of container.ports) this.#left.set(port, this.options.time.monotonicMs());
    this.#attempt(container, () => container.watch?.route([]));
    unwatch(container);
  }

  /**
   * The ports are read before the sandboxes. A port has a carrier only after its other end has come
   * into a sandbox, so the kernel has announced that there by then.
   */
  #look(): void {
    if (!this.#isRunning) return;
    const containers = [...this.#containers.values()];
    const mustClose = containers.some(({ wanted }) => wanted.state === 'closed');
    const ports = mustClose || this.#closed.size > 0 ? this.#readPorts() : [];
    const connected = ports.flatMap(({ index, hasCarrier }) => (hasCarrier ? index : []));
    for (const container of containers) {
      const mayHaveNewPort = ports !== this.#ports && container.wanted.state === 'closed';
      if (container.hasMessages || mayHaveNewPort) {
        container.hasMessages = false;
        if (container.watch?.takeChanges()) container.isVisitDue = true;
      }
      if (container.isVisitDue) this.#visit(container, this.#connected ?? connected);
    }
    this.#ports = ports;
    this.#connected = connected;
    this.#forgetPorts(containers);
    const isHolding = mustClose || this.#closed.size > 0;
    if (!isHolding) this.#unwatchBridge();
    this.#setGuard(isHolding ? this.#openPorts(containers, connected) : undefined);
    this.#cancel?.();
    // At rest there is no next look: the kernel announces each change.
    if (this.#left.size > 0 || containers.some(({ isVisitDue }) => isVisitDue))
      this.#cancel = this.options.time.after(retryMs, () => this.#look());
  }

  #readPorts(): readonly BridgePort[] {
    this.#bridge ??= this.options.links.watchBridge(this.#device, () => this.#look());
    return this.#bridge.ports();
  }

  #unwatchBridge(): void {
    this.#bridge?.close();
    this.#bridge = undefined;
    this.#connected = undefined;
  }

  #visit(container: Container, checkedPorts: readonly number[]): void {
    const { links, time } = this.options;
    const { state, path, exits, isStarted } = container.wanted;
    const sandbox = { key: container.key, path, device: this.#device };
    const startMs = time.monotonicMs();
    const needsGuard = state === 'closed' || container.ports.length > 0;
    container.isVisitDue = state !== 'unknown' && (needsGuard || !isStarting(container.wanted));
    if (!container.isVisitDue) return;
    container.otherPorts ??= checkedPorts;
    this.#attempt(container, () => {
      container.watch ??= links.watchSandbox(sandbox, () => this.#wake(container));
      // The sandbox of a container that has started is missing only if the container has ended.
      if (container.watch === undefined && !isStarted) return;
      container.ports = container.watch?.readPorts() ?? container.ports;
      container.otherPorts = undefined;
      for (const port of container.ports) {
        this.#left.delete(port);
        if (state === 'closed') this.#closed.add(port);
        else this.#closed.delete(port);
      }
      if (!isStarting(container.wanted)) container.mapped = container.watch?.route(exits) ?? [];
      container.isVisitDue = false;
      if (state === 'free') unwatch(container);
    });
    const endMs = time.monotonicMs();
    container.pausedUntilMs = isStarted ? endMs + pausesPerVisit * (endMs - startMs) : 0;
  }

  #wake(container: Container): void {
    const { time } = this.options;
    const look = (): void => {
      container.hasMessages = true;
      this.#look();
    };
    const pauseMs = container.pausedUntilMs - time.monotonicMs();
    if (pauseMs > 0) time.after(Math.ceil(pauseMs), look);
    else look();
  }

  #attempt(container: Container, work: () => void): void {
    try {
      work();
    } catch (thrown) {
      const facts = { sandbox: container.key, fault: String(thrown) };
      const level = facts.fault === container.fault ? 'debug' : 'warn';
      this.options.logger.failed("route a container past Docker's bridge", facts, level);
      container.fault = facts.fault;
    }
  }

  #forgetPorts(containers: readonly Container[]): void {
    // A container may have got its port since the list of ports was read.
    const existing = new Set([
      ...this.#ports.map(({ index }) => index),
      ...containers.flatMap(({ ports }) => ports),
    ]);
    for (const port of this.#closed) if (!existing.has(port)) this.#closed.delete(port);
    for (const [port, leftAtMs] of this.#left) {
      // Docker deletes the port just after its call, unless a network of Swarm still needs it.
      if (this.#closed.has(port) && this.options.time.monotonicMs() - leftAtMs < retryMs) continue;
      this.#left.delete(port);
      this.#closed.delete(port);
    }
  }

  /** Returns the connected ports that belong to no closed container. */
  #openPorts(containers: readonly Container[], connected: readonly number[]): number[] {
    const known = new Set(containers.flatMap(({ ports }) => ports));
    const unseen = containers.flatMap(({ wanted, otherPorts }) =>
      wanted.state === 'closed' && otherPorts ? [otherPorts] : [],
    );
    return connected
      .filter((port) => !this.#closed.has(port))
      .filter((port) => known.has(port) || unseen.every((others) => others.includes(port)));
  }

  /** A closed port that is newer than `#ports` is held until the next look. */
  #setGuard(open: readonly number[] | undefined): void {
    const namesOf = (indexes: ReadonlySet<number>): string[] =>
      this.#ports.flatMap(({ index, name }) => (indexes.has(index) ? name : []));
    // `lo` keeps the list from being empty.
    const earlier = open && ['lo', ...namesOf(new Set(open))];
    const mapped = [...this.#containers.values()].flatMap(({ mapped: own, wanted: { ports } }) =>
      own.map((address) => ({ ...address, ports })),
    );
    const guard = { device: this.#device, mapped, closed: namesOf(this.#closed), earlier };
    if (JSON.stringify(guard) === JSON.stringify(this.guard)) return;
    const moved = movedAddresses(this.guard.mapped ?? [], mapped);
    this.guard = guard;
    void this.options
      .program()
      .then(() => this.options.links.forgetNeighbors(guard.device, moved))
      .catch((thrown: unknown) =>
        this.options.logger.failed('move mapped ports', { fault: String(thrown) }),
      );
  }
}

/** Returns the addresses on the bridge for which another interface answers now. */
function movedAddresses(
  before: readonly MappedAddress[],
  after: readonly MappedAddress[],
): string[] {
  const [one, other] = [before, after].map(
    (list) => new Map(list.map(({ bridged, networkId }) => [bridged, networkId])),
  );
  const all = [...before, ...after].map(({ bridged }) => bridged);
  return all.filter((address) => one?.get(address) !== other?.get(address));
}

function isStarting({ state, isStarted }: Confinement): boolean {
  return !isStarted && (state === 'routed' || state === 'closed');
}

function unwatch(container: Container): void {
  container.watch?.close();
  container.watch = undefined;
}
