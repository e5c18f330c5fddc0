// Changes the kernel to match the share, and keeps DNS names in step: deleted before forwarding entries are removed,
// added after they exist. Compares the share with the state after the last pass, or with the kernel itself; the caller
// chooses.

import type { AgentFault, Share } from '@skein/contracts';
import type { Logger } from '@skein/messaging';
import {
  changeRows,
  DesiredState,
  keyOf,
  plan,
  plugKeyOf,
  repairsOf,
  sandboxesToInspect,
  settled,
  trustingFilters,
  withoutSandbox,
  type Change,
  type Desired,
  type KernelFault,
  type Observed,
  type OverlaySettings,
  type Repair,
} from '@skein/vxlan';
import { atMost, type Time } from '@skein/basics';
import { agentFaults } from './faults';
import { LookRounds, networksPerLook, type LookPart } from './look-rounds';
import type { ChangeWatch, Kernel, Names } from './ports';
import type { EndpointChange } from './share-intake';

/** The kernel's state when it was read, and the desired state at that time. */
export interface Look {
  readonly desired: Desired;
  /** The part of the desired state that was read. */
  readonly seen: Desired;
  readonly observed: Observed;
  /** Whether everything was read. */
  readonly isWhole: boolean;
}

/** Frames that filters have dropped since they were created. */
export interface Dropped {
  /** With a source address that is not their port's, by namespace of the network. */
  readonly spoofed: ReadonlyMap<string, number>;
  /** From hosts without endpoints in the network. */
  readonly strangers: number;
}

export interface ReconcilerOptions {
  readonly self: string;
  readonly settings: OverlaySettings;
  readonly kernel: Kernel;
  /** Absent: each check reads the kernel. */
  readonly watch?: ChangeWatch;
  readonly names: Names;
  readonly time: Pick<Time, 'after'>;
  readonly logger: Logger;
}

/** The kernel's state as known from the last pass. */
interface Settled {
  readonly desired: Desired;
  /** Veths that don't exist. */
  readonly unplugged: ReadonlySet<string>;
  /** Namespaces in which a change failed, so their state is unknown. */
  readonly faulty: ReadonlySet<string>;
}

/** Sandboxes read in one pass in addition to those that must be read. Each takes a process. */
const sandboxesPerPass = 4;

/** Delay for opening a resolver that no container can use yet, so that the current request is answered first. */
const resolverDelayMs = 100;
/** How long an answer waits at most for the resolver of a new network. The resolver is opened in any case. */
const resolverWaitMs = 250;

export class Reconciler {
  readonly #options: ReconcilerOptions;
  readonly #state: DesiredState;
  #desired: Desired | null = null;
  /** Null if the kernel's state is unknown. */
  #settled: Settled | null = null;
  /** Keys of changes that failed. Making them later is not drift. */
  #due: ReadonlySet<string> = new Set();
  #faults: readonly AgentFault[] = [];
  #nextSandbox = 0;
  /** Checks that are left until everything has been read since the kernel's last change. */
  #looksLeft = 0;
  readonly #rounds = new LookRounds();
  #dropped: Dropped = { spoofed: new Map(), strangers: 0 };

  constructor(options: ReconcilerOptions) {
    this.#options = options;
    this.#state = new DesiredState(options.self, options.settings);
  }

  /** Everything that could not be programmed in the last pass. It is tried again at each check. */
  get faults(): readonly AgentFault[] {
    return this.#faults;
  }

  /** From the last check that read the filters. */
  get dropped(): Dropped {
    return this.#dropped;
  }

  /** Programs a pushed share. A failure affects only its own network. */
  async program(share: Share): Promise<void> {
    const known = this.#due;
    const faults = await this.#programOnce(share);
    // The assumed state may be wrong, or another program interfered: try again, now reading the kernel first.
    const isNew = faults.some(({ change }) => !known.has(keyOf(change)));
    if (isNew) await this.#programOnce(share);
  }

  /**
   * Programs only the endpoints that were added, removed or changed since the last share. Returns false if that was
   * not enough: then the whole share must be programmed.
   */
  async programChanges(changes: readonly EndpointChange[]): Promise<boolean> {
    const { kernel, names, self } = this.#options;
    const known = this.#settled;
    if (known === null || isFaulty(known, changes)) return false;
    const next = changeRows(known.desired, changes, self);
    if (next === null) return false;
    for (const { before, after } of changes) {
      if (before !== undefined) this.#state.forget(before.networkId);
      if (after !== undefined) this.#state.forget(after.networkId);
    }
    this.#settled = null;
    this.#desired = next.desired;
    // A changed endpoint keeps its names until the new ones replace them.
    names.withdrawEndpoints(changes.flatMap(({ before, after }) => (after ? [] : (before ?? []))));
    const faults = await kernel.apply(next.changes);
    const faulty = new Set([...known.faulty, ...namespacesOf(faults)]);
    this.#settled = { desired: next.desired, unplugged: known.unplugged, faulty };
    if (faults.length > 0) return false;
    names.announceEndpoints(changes.flatMap(({ after }) => after ?? []));
    return true;
  }

  async #programOnce(share: Share): Promise<readonly KernelFault[]> {
    const { kernel, names, time } = this.#options;
    const desired = this.#state.of(share);
    this.#desired = desired;
    names.withdraw(share);
    const changed = this.#changedPart(desired);
    const observed = await this.#assumedOrObserved(changed);
    const changes = plan(changed, observed);
    names.prepare(share);
    this.#letGo(changes);
    this.#settled = null;
    const opening: Promise<void>[] = [];
    const faults = await kernel.apply(changes, {
      onGround: (netns) => {
        if (hasReadySandbox(desired, netns)) opening.push(names.open(netns));
        else time.after(resolverDelayMs, () => void names.open(netns));
      },
    });
    names.announce(share);
    await atMost(time, resolverWaitMs, Promise.all(opening));
    this.#conclude(desired, observed, faults);
    return faults;
  }

  /** Reads the kernel, a few networks at a time if there are many. Changes nothing. Null if there is nothing to read. */
  async look(): Promise<Look | null> {
    const desired = this.#desired;
    if (desired === null) return null;
    const { kernel, names, watch } = this.#options;
    if (watch?.hasChanged(new Set(desired.networks.keys())) ?? true) {
      this.#looksLeft = looksForAll(desired);
      this.#rounds.noteChange();
    }
    const sandboxes = (): string[] => [
      ...this.#someSandboxes(desired),
      ...this.#refusedSandboxes(desired),
    ];
    // After a fault filters are not assumed to be correct: a port must not be connected without its filter.
    if (this.#settled === null) {
      const observed = await kernel.observe(desired, sandboxes());
      this.#noteDropped(desired, observed);
      return { desired, seen: desired, observed, isWhole: true };
    }
    const { faulty } = this.#settled;
    const always = new Set([...faulty, ...this.#refusedIn(desired)]);
    const part = this.#rounds.next([...desired.networks.keys()], always);
    if (this.#looksLeft === 0 && always.size === 0 && !part.isRequired && !hasGuards(desired)) {
      this.#rounds.advance();
      void names.openAll();
      return null;
    }
    const lookedFor = partOf(desired, part);
    const seen = (isFresh: (netns: string) => boolean): Desired =>
      part.readsFilters ? lookedFor : trustingFilters(lookedFor, isFresh);
    const observed = await kernel.observe(
      seen((netns) => faulty.has(netns)),
      sandboxes(),
      part.skipped,
    );
    if (part.readsFilters) this.#noteDropped(desired, observed);
    const isUnfiltered = (netns: string) => faulty.has(netns) || !observed.networks.has(netns);
    return { desired, seen: seen(isUnfiltered), observed, isWhole: false };
  }

  /**
   * Repairs the differences that were found, and returns those caused by drift. Must not be older than the last share.
   */
  async mend({ desired, seen, observed, isWhole }: Look): Promise<Repair[]> {
    if (desired !== this.#desired) throw new Error('the kernel was observed for an older share');
    const { kernel, names } = this.#options;
    const changes = plan(seen, observed);
    const known = this.#due;
    this.#settled = null;
    this.#letGo(changes);
    const faults = changes.length === 0 ? [] : await kernel.apply(changes, { isRepair: true });
    this.#conclude(desired, observed, faults);
    if (!isWhole) this.#rounds.advance();
    this.#looksLeft = Math.max(0, this.#looksLeft - 1);
    void names.openAll();
    const failed = new Set(faults.map(({ change }) => keyOf(change)));
    return repairsOf(
      changes.filter((change) => !failed.has(keyOf(change))),
      known,
    );
  }

  /** The kernel's current state of the networks in the share. */
  observe(): Promise<Observed> {
    return this.#options.kernel.observe(this.#desired ?? { vteps: new Map(), networks: new Map() });
  }

  /** Omits networks that are already programmed correctly: a host may have hundreds. */
  #changedPart(desired: Desired): Desired {
    if (this.#settled === null) return desired;
    const { desired: before, faulty } = this.#settled;
    const refused = new Set(this.#refusedIn(desired));
    const changed = [...desired.networks].filter(
      ([netns, network]) =>
        before.networks.get(netns) !== network || faulty.has(netns) || refused.has(netns),
    );
    return { ...desired, networks: new Map(changed) };
  }

  /** The state of the networks in `changed` and of deleted ones. */
  async #assumedOrObserved(changed: Desired): Promise<Observed> {
    const { kernel } = this.#options;
    const refused = this.#refusedSandboxes(changed);
    if (this.#settled === null) return kernel.observe(changed, refused);
    const { desired: before, faulty, unplugged } = this.#settled;
    const isAssumed = (netns: string): boolean =>
      !faulty.has(netns) && (changed.networks.has(netns) || !this.#desired?.networks.has(netns));
    const known = new Map([...before.networks].filter(([netns]) => isAssumed(netns)));
    const assumed = settled({ ...before, networks: known }, unplugged);
    const networks = new Map(assumed.networks);
    if (faulty.size > 0) {
      for (const [netns, found] of await kernel.observeNetworks(changed, faulty)) {
        networks.set(netns, found);
      }
    }
    const observed = { ...assumed, networks };
    const paths = new Set([...sandboxesToInspect(changed, observed), ...refused]);
    return { ...observed, sandboxes: await kernel.observeSandboxes(paths) };
  }

  /**
   * An open socket keeps its namespace and VNI in use, so sockets are closed before their namespace is created again
   * or removed.
   */
  #letGo(changes: readonly Change[]): void {
    for (const change of changes) {
      if (change.kind !== 'namespace') continue;
      this.#options.names.release(change.netns);
      this.#options.watch?.release(change.netns);
    }
  }

  #conclude(desired: Desired, observed: Observed, faults: readonly KernelFault[]): void {
    const { settings, logger } = this.#options;
    for (const { change, code, message } of faults) {
      const key = keyOf(change);
      if (!this.#due.has(key)) logger.warn({ change: key, code, message }, 'change failed');
    }
    const waiting = withoutSandbox(desired, observed);
    const { netnsPrefix } = settings;
    this.#faults = agentFaults({ desired, netnsPrefix, faults, waiting });
    const unpluggedIds = new Set(this.#faults.map(({ endpointId }) => endpointId));
    const unplugged = [...desired.networks.values()].flatMap((network) =>
      network.endpoints
        .filter(({ id }) => unpluggedIds.has(id))
        .map(({ veth }) => ({ netns: network.netns, veth })),
    );
    this.#due = new Set([
      ...faults.map(({ change }) => keyOf(change)),
      ...unplugged.map((endpoint) => plugKeyOf(endpoint)),
    ]);
    const isOfHost = faults.some(({ change }) => !('netns' in change));
    this.#settled = isOfHost
      ? null
      : {
          desired,
          unplugged: new Set(unplugged.map(({ veth }) => veth)),
          faulty: namespacesOf(faults),
        };
  }

  /** Sandboxes of endpoints that could not be programmed. They must be read to see whether that is still so. */
  #refusedSandboxes(desired: Desired): string[] {
    const refused = new Set(this.#faults.map(({ endpointId }) => endpointId));
    if (refused.size === 0) return [];
    return [...desired.networks.values()].flatMap(({ endpoints }) =>
      endpoints.flatMap(({ id, sandbox }) => (refused.has(id) && sandbox !== null ? sandbox : [])),
    );
  }

  /** Namespaces of the networks with such endpoints. */
  #refusedIn(desired: Desired): string[] {
    const refused = new Set(this.#faults.map(({ endpointId }) => endpointId));
    if (refused.size === 0) return [];
    const networks = [...desired.networks.values()];
    return networks
      .filter(({ endpoints }) => endpoints.some(({ id }) => refused.has(id)))
      .map(({ netns }) => netns);
  }

  #noteDropped({ networks }: Desired, observed: Observed): void {
    const known = [...this.#dropped.spoofed].filter(([netns]) => networks.has(netns));
    const found = [...observed.networks].map(([netns, { filter }]): [string, number] => [
      netns,
      filter?.dropped ?? 0,
    ]);
    this.#dropped = {
      spoofed: new Map([...known, ...found]),
      strangers: observed.underlay?.dropped ?? this.#dropped.strangers,
    };
  }

  /** A few sandboxes of connected endpoints, others at each call. */
  #someSandboxes(desired: Desired): string[] {
    const paths = sandboxesOf(desired);
    if (paths.length <= sandboxesPerPass) return paths;
    const first = this.#nextSandbox % paths.length;
    this.#nextSandbox = first + sandboxesPerPass;
    return [...paths, ...paths].slice(first, first + sandboxesPerPass);
  }
}

function sandboxesOf({ networks }: Desired): string[] {
  const endpoints = [...networks.values()].flatMap((network) => network.endpoints);
  return [...new Set(endpoints.flatMap(({ sandbox }) => sandbox ?? []))];
}

/** The number of checks that together read all networks and sandboxes. */
function looksForAll(desired: Desired): number {
  const forNetworks = desired.networks.size / networksPerLook;
  return Math.ceil(Math.max(1, forNetworks, sandboxesOf(desired).length / sandboxesPerPass));
}

/** P1 depends on guards, so they are read whether or not a change was announced. */
function hasGuards({ networks }: Desired): boolean {
  return [...networks.values()].some(({ isFenced }) => isFenced === true);
}

function namespacesOf(faults: readonly KernelFault[]): Set<string> {
  return new Set(faults.flatMap(({ change }) => ('netns' in change ? change.netns : [])));
}

/** Whether a change concerns a network in which an earlier change failed. */
function isFaulty({ desired, faulty }: Settled, changes: readonly EndpointChange[]): boolean {
  const ids = new Set([...faulty].map((netns) => desired.networks.get(netns)?.id));
  return changes.some(({ before, after }) =>
    [before, after].some((endpoint) => endpoint !== undefined && ids.has(endpoint.networkId)),
  );
}

/**
 * Whether a container can use the resolver as soon as the request is answered. Container engines start theirs later.
 */
function hasReadySandbox(desired: Desired, netns: string): boolean {
  const endpoints = desired.networks.get(netns)?.endpoints ?? [];
  return endpoints.some(({ sandbox, source }) => sandbox !== null && source === undefined);
}

/** Without the skipped networks. */
function partOf({ vteps, networks, underlay }: Desired, { skipped, isFirst }: LookPart): Desired {
  const read = [...networks].filter(([netns]) => !skipped.has(netns));
  const isRead = isFirst && underlay !== undefined;
  return { vteps, networks: new Map(read), ...(isRead ? { underlay } : {}) };
}
