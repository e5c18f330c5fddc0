// Applies a confined network's policy to the containers that Docker has given its own bridge: those
// with `-p`, and all of a network without outbound traffic. Their new connections are routed
// through Skein, and under `deny` their port on that bridge may only reply.
//
// Docker creates the port after its last call to the plugin. So from that call on, all new ports
// are held, until the container's own is known. Invariant (P13): a closed port is opened only when
// its container is known to be free, and never because a file or the share lacks that container.

import type { BridgeGuardSource, Follower, ShareChanges } from '@skein/agent';
import type { Time } from '@skein/basics';
import { SkeinError, type ShareEndpoint, type ShareNetwork } from '@skein/contracts';
import { bareAddress, hasOutbound, type BridgeGuard } from '@skein/dataplane';
import { address, cidr, contains } from '@skein/ip';
import type { Sandbox } from '@skein/resolver';
import { hasPolicy } from '@skein/share';
import type { BridgeLinks, Visit } from './bridge-links';

export interface DockerBridgeOptions {
  readonly links: BridgeLinks;
  readonly networks: () => readonly ShareNetwork[];
  readonly endpoint: (id: string) => ShareEndpoint | undefined;
  /** Programs `guard`. Resolves with the kernel's reason if that has failed. */
  readonly program: () => Promise<string | undefined>;
  readonly time: Pick<Time, 'after' | 'monotonicMs'>;
}

interface Container {
  sandbox: Sandbox;
  port?: number | undefined;
  /** What was wanted at the last visit, and which ports the bridge had. */
  visited?: string | undefined;
  start?: { readonly atMs: number; readonly earlier: readonly number[] } | undefined;
}

interface Wanted extends Visit {
  /** `unknown`: the share lacks one of the container's networks. */
  readonly state: 'free' | 'audited' | 'closed' | 'unknown';
  /** Docker has finished the container's start, or has given it up. */
  readonly isStarted: boolean;
}

/** Docker needs many times as long from a container's links to the start of its program. */
const startLookMs = 2;
/** A start that takes longer is looked at as seldom as a running container. */
const slowStartMs = 30_000;
/** Docker does not call the plugin when it connects or disconnects one of its own networks. */
const lookEveryMs = 1_000;
/** The index of `lo`, which keeps the list of earlier links from being empty. */
const loopback = 1;

export class DockerBridge implements BridgeGuardSource, Follower {
  guard: BridgeGuard = { closed: [] };
  /** By Docker's key of the sandbox. */
  #containers = new Map<string, Container>();
  readonly #closed = new Set<number>();
  /** The ports of containers that have left their last Skein network, with the time of that. */
  readonly #left = new Map<number, number>();
  /** By id. */
  #networks = new Map<string, ShareNetwork>();
  #lookedAtMs = 0;
  #cancel: (() => void) | undefined;
  #isRunning = false;

  constructor(private readonly options: DockerBridgeOptions) {}

  adopt({ closed, earlier }: BridgeGuard): void {
    const atMs = this.options.time.monotonicMs();
    for (const port of closed) this.#closed.add(port);
    for (const container of this.#containers.values()) {
      // The earlier agent may have left a detour that is no longer wanted.
      container.visited ??= 'before the start';
      container.start ??= earlier && { atMs, earlier };
    }
    this.#isRunning = true;
    this.taken(null);
  }

  stop(): void {
    this.#isRunning = false;
    this.#cancel?.();
  }

  /** Takes all Docker containers on Skein's networks. */
  follow(sandboxes: readonly Sandbox[]): void {
    const before = this.#containers;
    this.#containers = new Map(
      sandboxes.map((sandbox) => [sandbox.key, { ...before.get(sandbox.key), sandbox }]),
    );
    for (const [key, { port }] of before) {
      if (port !== undefined && !this.#containers.has(key))
        this.#left.set(port, this.options.time.monotonicMs());
    }
  }

  /** Invariant (P10): the guard changes together with the share, before the push is confirmed. */
  taken(changes: ShareChanges | null): void {
    if (changes === null)
      this.#networks = new Map(this.options.networks().map((network) => [network.id, network]));
    if (changes?.endpoints.some(({ after }) => after?.engine && after.sandbox) ?? true)
      this.#lookAtAll();
  }

  /** Resolves when a port that Docker gives to this sandbox is closed from its first moment. */
  async expect(key: string): Promise<void> {
    const { links, time, program } = this.options;
    const container = this.#containers.get(key);
    const state = container && this.#wanted(container).state;
    if (container === undefined || state === 'free') return;
    container.start ??= { atMs: time.monotonicMs(), earlier: [loopback, ...links.ports()] };
    this.#lookAtStarts();
    const fault = state === 'audited' ? undefined : await program();
    if (fault === undefined) return;
    container.start = undefined;
    throw new SkeinError('unavailable', `failed to apply the policy to Docker's bridge: ${fault}`);
  }

  #wanted({ sandbox: { key, endpoints, settings } }: Container): Wanted {
    const attachments = endpoints.map(({ id, networkId, isInternal }) => ({
      endpoint: this.options.endpoint(id),
      network: this.#networks.get(networkId),
      isInternal,
    }));
    // Without `-p`, Docker would take the gateway of the network with the first name.
    const external = attachments
      .flatMap(({ network, endpoint, isInternal }) =>
        network && !network.internal && !isInternal ? { network, endpoint } : [],
      )
      .sort((one, other) => (one.network.name < other.network.name ? -1 : 1));
    const confining = external.filter(({ network }) => isConfined(network));
    const [way] = confining.length === 0 ? [] : external.flatMap(wayThrough);
    const isClosed = confining.some(({ network }) => network.policy === 'deny');
    const isUnknown = attachments.some(({ network }) => network === undefined);
    const otherwise = confining.length > 0 ? 'audited' : 'free';
    return {
      key,
      path: attachments.find(({ endpoint }) => endpoint?.sandbox)?.endpoint?.sandbox?.netns,
      detour: way && { ...way, udpPorts: settings?.udpPorts ?? [] },
      state: isClosed ? 'closed' : isUnknown ? 'unknown' : otherwise,
      isStarted: attachments.every(
        ({ endpoint }) => endpoint === undefined || endpoint.sandbox !== undefined,
      ),
    };
  }

  get #isNeeded(): boolean {
    const isVisited = [...this.#containers.values()].some(({ visited, start }) => visited ?? start);
    const mayConfine = this.#containers.size > 0 && [...this.#networks.values()].some(isConfined);
    return this.#closed.size + this.#left.size > 0 || isVisited || mayConfine;
  }

  #lookAtAll(): void {
    if (!this.#isRunning) return;
    const { links, time } = this.options;
    this.#lookedAtMs = time.monotonicMs();
    const ports = this.#isNeeded ? links.ports() : [];
    for (const port of this.#closed) if (!ports.includes(port)) this.#closed.delete(port);
    for (const [port, leftAtMs] of this.#left) {
      // Docker deletes the port just after its call, unless a network of Swarm still needs it.
      if (this.#lookedAtMs - leftAtMs < lookEveryMs) continue;
      this.#left.delete(port);
      this.#closed.delete(port);
    }
    for (const container of this.#isNeeded ? this.#containers.values() : []) {
      const wanted = this.#wanted(container);
      const visited = wanted.state === 'free' ? undefined : JSON.stringify([wanted, ports]);
      // A container with a detour may change its default route at any time.
      const hasDetour = wanted.detour !== undefined && container.port !== undefined;
      if (visited === container.visited && !hasDetour && !container.start) continue;
      if (this.#visit(container, wanted) || wanted.state === 'free') container.visited = visited;
    }
    this.#settle();
  }

  #lookAtStarts(): void {
    for (const container of this.#containers.values())
      if (container.start !== undefined) this.#visit(container, this.#wanted(container));
    this.#settle();
  }

  /** Returns whether the container needs no further visit until something changes. */
  #visit(container: Container, wanted: Wanted): boolean {
    const found = wanted.state === 'unknown' ? undefined : this.options.links.visit(wanted);
    if (found?.isSettled === true || wanted.isStarted) container.start = undefined;
    if (found === undefined) return false;
    const { port } = found;
    container.port = port;
    if (port !== undefined) {
      this.#left.delete(port);
      if (wanted.state === 'closed') this.#closed.add(port);
      else this.#closed.delete(port);
    }
    return found.isSettled;
  }

  #settle(): void {
    const { time, program } = this.options;
    const starting = [...this.#containers.values()].filter(({ start }) => start !== undefined);
    const [oldest] = starting
      .filter(
        (container) => container.port === undefined && this.#wanted(container).state === 'closed',
      )
      .flatMap(({ start }) => start ?? [])
      .sort((one, other) => one.atMs - other.atMs);
    const guard = { closed: [...this.#closed], earlier: oldest?.earlier };
    if (JSON.stringify(guard) !== JSON.stringify(this.guard)) {
      this.guard = guard;
      void program();
    }
    this.#cancel?.();
    if (!this.#isRunning || !this.#isNeeded) return;
    const nowMs = time.monotonicMs();
    const dueInMs = Math.max(0, this.#lookedAtMs + lookEveryMs - nowMs);
    const isQuick = starting.some(({ start }) => start && nowMs - start.atMs < slowStartMs);
    this.#cancel =
      isQuick && dueInMs > startLookMs
        ? time.after(startLookMs, () => this.#lookAtStarts())
        : time.after(dueInMs, () => this.#lookAtAll());
  }
}

const isConfined = (network: ShareNetwork): boolean =>
  network.confined === true && hasPolicy(network);

/** Returns the endpoint's IPv4 gateway, if it has one that leads outside. */
function wayThrough({
  network,
  endpoint,
}: {
  network: ShareNetwork;
  endpoint: ShareEndpoint | undefined;
}): { mac: string; source: string; gateway: string }[] {
  const source = endpoint?.addresses.map(bareAddress).find((text) => !text.includes(':'));
  if (endpoint === undefined || source === undefined || !hasOutbound(network)) return [];
  return network.subnets
    .filter((subnet) => contains(cidr(subnet.cidr), address(source)))
    .map(({ gateway }) => ({ mac: endpoint.mac, source, gateway }));
}
