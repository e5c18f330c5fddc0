// The users of the simulated system: they start and attach containers and detach them, and containers end or are lost with their machine.
// They know only what the system has answered.

import {
  attachOwnContract,
  createEndpointsContract,
  deleteEndpointContract,
  detachOwnContract,
  SkeinError,
  withRetry,
} from '@skein/contracts';
import type { Conversations } from '@skein/messaging';
import { elapsed } from '@skein/basics';
import type { Random } from '../random';
import type { Host } from './host';
import type { Place } from '../place';
import { drawAttachOptions, drawService, type AttachOptions } from './attach-options';

export interface Container {
  readonly name: string;
  readonly network: string;
  readonly host: Host;
  /** The value of the host's `shifts` when this container started. */
  readonly shift: number;
  readonly sandbox: string;
  readonly attachOptions: AttachOptions;
  /** The host chose the endpoint's id, as Docker's plugin does, and detaches by that id. */
  readonly isOwn: boolean;
  /** `ending`: a detach was requested; `gone`: the system has confirmed that nothing is left. */
  state: 'attaching' | 'live' | 'ending' | 'gone';
  endpointId: string | null;
  /** Until this time an unanswered attach may still take effect. */
  lateUntilMs: number;
}

export interface WorkloadObserver {
  attached(container: Container, revision: number): void;
  /** A detach was requested, or the machine is lost. */
  released(container: Container): void;
  detached(container: Container, revision: number, behind: readonly string[]): void;
  said(line: string): void;
}

export interface WorkloadOptions {
  readonly place: Place;
  readonly messenger: Conversations;
  readonly random: Random;
  readonly hosts: readonly Host[];
  readonly networks: readonly string[];
  readonly clients: number;
  readonly meanThinkMs: number;
  readonly maxContainers: number;
  readonly observer: WorkloadObserver;
}

const waitMs = 3_000;
/** How late a request may take effect: a paused server still has the time that was left when it received the request. */
const lateMs = 15_000;
/** Like the gateway, waits while no replica serves. */
const asking = { retryUnavailable: true };
/** How long the gateway repeats a request that a replaced registry has refused. */
const electionMs = 1_500;

export class Workloads {
  readonly containers: Container[] = [];
  readonly counts = { attached: 0, detached: 0, refused: 0, unknown: 0 };
  private isStopped = false;
  private started = 0;

  constructor(private readonly options: WorkloadOptions) {}

  start(): void {
    for (let client = 0; client < this.options.clients; client += 1) void this.live();
  }

  stop(): void {
    this.isStopped = true;
  }

  bySandbox(path: string): Container | undefined {
    return this.containers.find(({ sandbox }) => sandbox === path);
  }

  byName(name: string): Container | undefined {
    return this.containers.find((container) => container.name === name);
  }

  get alive(): Container[] {
    return this.containers.filter(({ state }) => state === 'live');
  }

  /** The endpoint was detached because its host was down; the container may still be running. */
  reclaimed(endpointId: string): void {
    for (const container of this.containers) {
      if (container.endpointId === endpointId && container.state === 'live') {
        container.state = 'gone';
      }
    }
  }

  /** Ends all containers on the host and requests their detachment. */
  allEnded(host: Host): void {
    host.shifts += 1;
    for (const container of this.containers) {
      if (container.host !== host) continue;
      this.closeSandbox(container);
      if (container.state === 'gone') continue;
      if (container.state === 'live') void this.end(container);
      this.options.observer.released(container);
    }
  }

  /** Attaches and detaches one container, to test whether the system serves. Throws the error of a refused attach after cleaning up. */
  async attachOne(host: Host, network: string): Promise<readonly string[]> {
    const container = this.make(host, network);
    const {
      place: { time },
      random,
    } = this.options;
    const untilMs = time.monotonicMs() + electionMs;
    try {
      const { behind } = await withRetry(() => this.ask([container]), {
        mayRepeat: ({ code }) => code === 'not_leader',
        pause: (ms) => elapsed(time, ms),
        remainingMs: () => untilMs - time.monotonicMs(),
        random: () => random.next(),
      });
      await this.end(container);
      return behind;
    } catch (thrown) {
      await this.abandon(container, SkeinError.from(thrown).code);
      throw thrown;
    }
  }

  /** Detaches one container of the network; false if there is none. */
  async endOneOf(network: string): Promise<boolean> {
    const found = this.alive.find((container) => container.network === network);
    if (found !== undefined) await this.end(found);
    return found !== undefined;
  }

  private async live(): Promise<void> {
    const { place, random, meanThinkMs, maxContainers } = this.options;
    while (!this.isStopped) {
      await elapsed(place.time, random.duration(meanThinkMs));
      if (this.isStopped) return;
      const { alive: live } = this;
      const isFull =
        this.containers.filter(({ state }) => state !== 'gone').length >= maxContainers;
      const container = live.length > 0 ? random.pick(live) : null;
      if (container !== null && (isFull || random.chance(0.4))) await this.end(container);
      else if (!isFull) await this.begin();
    }
  }

  private async begin(): Promise<void> {
    const { random, hosts, networks, observer } = this.options;
    const usable = hosts.filter(({ isOn }) => isOn);
    if (usable.length === 0) return;
    const network = random.pick(networks);
    const count = random.pick([1, 1, 1, 2, 3]);
    const isOwn = count === 1 && random.chance(0.5);
    const attachOptions = {
      ...(isOwn ? {} : drawService(random)),
      ...(count > 1 ? {} : drawAttachOptions(random, network)),
    };
    const batch = Array.from({ length: count }, () =>
      this.make(random.pick(usable), network, attachOptions, isOwn),
    );
    try {
      const { behind } = await this.ask(batch);
      if (behind.length > 0) observer.said(`attach: behind ${behind.join(' ')}`);
    } catch (thrown) {
      const { code } = SkeinError.from(thrown);
      observer.said(`attach of ${batch.map(({ name }) => name).join(' ')}: ${code}`);
      if (code === 'unknown_outcome') this.counts.unknown += 1;
      else this.counts.refused += 1;
      await Promise.all(batch.map((container) => this.abandon(container, code)));
    }
  }

  private make(
    host: Host,
    network: string,
    attachOptions: AttachOptions = {},
    isOwn = false,
  ): Container {
    this.started += 1;
    const name = `c${this.started}`;
    const sandbox = `/run/netns/${name}`;
    const container: Container = {
      name,
      network,
      host,
      shift: host.shifts,
      sandbox,
      attachOptions,
      isOwn,
      state: 'attaching',
      endpointId: isOwn ? `own-${name}` : null,
      lateUntilMs: 0,
    };
    host.kernel.openSandbox(sandbox);
    this.containers.push(container);
    return container;
  }

  private async ask(batch: readonly Container[]): Promise<{ behind: readonly string[] }> {
    const { messenger, observer } = this.options;
    const [first] = batch;
    if (first === undefined) throw new Error('a batch of nothing');
    const endpoints = batch.map(({ name, host, sandbox, attachOptions }) => ({
      ...attachOptions,
      host: host.id,
      name,
      sandbox: { netns: sandbox },
    }));
    const endpointIds = batch.map(({ name }) => `e-${name}`);
    const request = { network: first.network, waitMs, endpoints, endpointIds };
    const reply = first.isOwn
      ? await this.askOwn(first)
      : await messenger.request(createEndpointsContract, request, asking);
    this.counts.attached += batch.length;
    for (const container of batch) {
      const found = reply.endpoints.find(({ name }) => name === container.name);
      if (found === undefined) throw new Error(`${container.name} is not in the answer`);
      container.endpointId = found.id;
      // If the container's own host has not programmed it in time, the container runtime gives up.
      const isPlugged = !reply.behind.includes(container.host.id);
      const isOn = container.host.isOn && container.host.shifts === container.shift;
      const isThere = isOn && isPlugged;
      if (isThere) {
        container.state = 'live';
        observer.attached(container, reply.revision);
      } else {
        void this.end(container);
      }
    }
    return reply;
  }

  private async askOwn({ name, host, network, sandbox, attachOptions, endpointId }: Container) {
    const body = { ...attachOptions, host: host.id, network, endpointId, name, waitMs };
    // Docker is not simulated, so the agent plugs in the interface as for other containers.
    const asked = { ...body, sandbox: { netns: sandbox } } as never;
    const { endpoint, behind } = await this.options.messenger.request(
      attachOwnContract,
      asked,
      asking,
    );
    return { endpoints: [endpoint], behind, revision: endpoint.revision };
  }

  /** The attach has failed or its outcome is unknown. Whatever may be left is detached by name. */
  private async abandon(container: Container, code: string): Promise<void> {
    this.closeSandbox(container);
    const { time } = this.options.place;
    if (code === 'unknown_outcome') container.lateUntilMs = time.monotonicMs() + lateMs;
    // `endpoint_gone` means that one endpoint of the batch was detached; the others still exist.
    const isNothingLeft = code !== 'unknown_outcome' && code !== 'endpoint_gone';
    if (isNothingLeft && !container.isOwn) {
      container.state = 'gone';
      return;
    }
    await this.end(container);
  }

  /** Repeats the detach until the endpoint is certainly gone. */
  private async end(container: Container): Promise<void> {
    const { observer, random, place } = this.options;
    if (container.state === 'gone' || container.state === 'ending') return;
    const wasLive = container.state === 'live';
    container.state = 'ending';
    observer.released(container);
    // The container may end before the detach, after it, or continue without the network.
    const way = random.pick(['ended', 'ended', 'unplugged', 'unplugged', 'goes on'] as const);
    if (!wasLive || way === 'ended') this.closeSandbox(container);
    for (let attempt = 1; ; attempt += 1) {
      const isOver = await this.tryDetach(container, attempt);
      if (way !== 'goes on') this.closeSandbox(container);
      if (isOver) break;
      await elapsed(place.time, 200 + random.next() * 800);
    }
    container.state = 'gone';
  }

  private async tryDetach(container: Container, attempt: number): Promise<boolean> {
    const { messenger, observer } = this.options;
    const { network, endpointId, name, host } = container;
    try {
      if (container.isOwn && endpointId !== null) {
        const asked = { host: host.id, network, endpointId, waitMs };
        const { revision, wasAttached } = await messenger.request(detachOwnContract, asked, asking);
        if (wasAttached) this.counts.detached += 1;
        observer.detached(container, revision, []);
        return true;
      }
      const { revision, behind } = await messenger.request(
        deleteEndpointContract,
        { network, endpoint: endpointId ?? name, waitMs, command: `end-${name}` },
        asking,
      );
      this.counts.detached += 1;
      observer.detached(container, revision, behind);
      return true;
    } catch (thrown) {
      const { code } = SkeinError.from(thrown);
      observer.said(`detach of ${name}, attempt ${attempt}: ${code}`);
      const isCertain = this.options.place.time.monotonicMs() >= container.lateUntilMs;
      return isCertain && (code === 'endpoint_not_found' || code === 'network_not_found');
    }
  }

  private closeSandbox({ host, sandbox }: Container): void {
    if (host.kernel.sandboxes.has(sandbox)) host.kernel.closeSandbox(sandbox);
  }
}
