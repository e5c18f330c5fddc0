// Changes the kernel to match the share, and keeps DNS names in step: deleted before forwarding rows are removed, added after they exist.
// A new share is compared with the last one. The kernel itself is read at the start, after a failure, and in the checks for drift.

import { atMost, type Time } from '@skein/basics';
import type { ShareEndpoint, ShareService } from '@skein/contracts';
import {
  commandOf,
  hostNetns,
  isFirewall,
  isTunnelNetns,
  keyOf,
  tunnelNetns,
  type Change,
  type KernelObject,
} from '@skein/kernel';
import {
  bridgeGuardIn,
  bridgeGuardPurpose,
  DesiredState,
  guardedNetworks,
  ownershipOf,
  policyPurpose,
  spoofedIn,
  strangersIn,
  tablePrefixIn,
  type GuardedNetwork,
  type OverlaySettings,
  type TunnelPlan,
} from '@skein/dataplane';
import type { Fault } from '@skein/problems';
import { standInOf } from '@skein/share';
import type { HostShare } from '../share/current-share';
import { DriftSchedule } from './drift-schedule';
import { agentFaults, isReported, lostPortsOf, type FailedChange } from './faults';
import { ForbiddenConnections } from './forbidden-connections';
import { LeaseGuard } from './lease-guard';
import { withoutHosts } from './lost-backends';
import { mappedPortsOf, withoutMappedPorts } from './mapped-ports';
import type {
  BridgeGuardSource,
  ChangeWatch,
  EgressSource,
  Look,
  Names,
  OpenBridges,
  UnderlayFacts,
} from './kernel-ports';
import { trackOlderConnections } from './older-connections';
import { repairsOf, type Repair } from './repairs';
import type { ShareChanges } from '../share/share-intake';
import type { Needs } from '../needs';

/** Frames that filters have dropped since they were created. */
export interface Dropped {
  /** With a source address that is not their port's, by namespace of the network. */
  readonly spoofed: ReadonlyMap<string, number>;
  /** From hosts without endpoints in the network. */
  readonly strangers: number;
}

export interface ReconcilerOptions extends Needs<'kernel' | 'logger'> {
  readonly settings: OverlaySettings;
  readonly underlay?: Partial<UnderlayFacts>;
  readonly openBridges?: OpenBridges | undefined;
  /** Absent: each check reads the kernel. */
  readonly watch?: ChangeWatch;
  readonly names: Names;
  readonly dockerBridge?: BridgeGuardSource | undefined;
  readonly egress?: EgressSource | undefined;
  /** The probes have a socket in each namespace. */
  readonly peers?: { release?(netns: string): void };
  readonly time: Pick<Time, 'after' | 'monotonicMs' | 'wallMs'>;
}

/** The result of applying the changes of all touched namespaces once. */
interface Pass {
  /** By namespace: the changes that were made at their first attempt. */
  readonly made: ReadonlyMap<string, readonly Change[]>;
  /** Namespaces in which a change has failed for the first time. */
  readonly newlyFailed: readonly string[];
  /** The namespaces in which open connections may now be forbidden. */
  readonly narrowed: readonly string[];
}

/** Delay for opening a resolver that no container can use yet, so that the current request is answered first. */
const resolverDelayMs = 100;
/** How long an answer waits at most for the resolver of a new network. The resolver is opened in any case. */
const resolverWaitMs = 250;

export class Reconciler {
  readonly forbidden: ForbiddenConnections;
  readonly guard: LeaseGuard;
  /** New connections to published ports are refused, so that a load balancer turns elsewhere. */
  arePortsClosed: true | undefined;
  /** The balancer avoids the backends of these hosts, starting with the next whole share. */
  lostHosts: ReadonlySet<string> = new Set();
  /** Takes effect with the next share or changes. */
  tunnelPlan: TunnelPlan | undefined;
  #downHosts: ReadonlySet<string> = new Set();
  /** The endpoints with port mappings, and by service id the faults that they cause. */
  #mapping: readonly ShareEndpoint[] = [];
  readonly #portFaults = new Map<string, Fault>();
  readonly #schedule = new DriftSchedule();
  #desired: DesiredState;
  /** False before the first share, and after an exception in the middle of one. */
  #isInStep = false;
  /** The failed changes, by namespace. They are tried again with the next changes of that namespace, and at each check. */
  readonly #failed = new Map<string, readonly FailedChange[]>();
  #faults: readonly Fault[] = [];
  readonly #dropped = { spoofed: new Map<string, number>(), strangers: new Map<string, number>() };

  constructor(private readonly options: ReconcilerOptions) {
    this.#desired = new DesiredState(options.settings);
    const { kernel, time, logger } = options;
    const desired = (): DesiredState => this.#desired;
    this.forbidden = new ForbiddenConnections({ connections: kernel.connections, desired, logger });
    this.guard = new LeaseGuard({ kernel, time, logger, guarded: () => this.guarded });
  }

  /** Everything that could not be programmed. */
  get faults(): readonly Fault[] {
    return [...this.#faults, ...this.#portFaults.values()];
  }

  /** The UDP ports that the kernel could not open, because other programs have them. */
  get lostPorts(): number[] {
    return lostPortsOf([...this.#failed.values()].flat(), this.options.settings.vxlanPort);
  }

  /** Whether the kernel has refused to replace a forwarding row, or a route of the tunnel. */
  get hasOutdatedRows(): boolean {
    const isRow = ({ kind, netns }: KernelObject): boolean =>
      kind === 'fdb' || (kind === 'route' && isTunnelNetns(netns));
    const failed = [...this.#failed.values()].flat();
    return failed.some(({ change }) => change.found !== undefined && isRow(change.object));
  }

  /** The kernel's reason if it has refused a part of the guard of Docker's bridge. */
  get bridgeGuardFault(): string | undefined {
    return this.#failed
      .get(hostNetns)
      ?.find(({ change }) => change.object.purpose === bridgeGuardPurpose)?.message;
  }

  /** The counts of dropped frames from the last time that each namespace was read. */
  get dropped(): Dropped {
    const { spoofed, strangers } = this.#dropped;
    return { spoofed, strangers: [...strangers.values()].reduce((sum, each) => sum + each, 0) };
  }

  get guarded(): GuardedNetwork[] {
    return guardedNetworks(this.#desired.networks);
  }

  /** Programs a whole share. A failure affects only its own network or endpoint. */
  async program(share: HostShare): Promise<void> {
    const { names, settings } = this.options;
    const wasInStep = this.#isInStep;
    this.#isInStep = false;
    if (!wasInStep) this.#desired = new DesiredState(settings);
    this.#followSettings();
    this.#desired.setStandIn(standInOf(settings.self, share.hosts));
    this.#downHosts = new Set(share.hosts.flatMap(({ id, live }) => (live ? [] : id)));
    this.#mapping = share.endpoints.filter((each) => mappedPortsOf(each).length > 0);
    this.#portFaults.clear();
    const services = share.services?.map((each) => this.#usable(each));
    this.#desired.setTunnel(this.tunnelPlan);
    this.#desired.setShare({ ...share, services });
    this.#desired.policies.setRules(share.rules);
    names.withdraw(share);
    this.#observe(await (wasInStep ? this.#readAll(this.#failed.keys()) : this.#takeOver()));
    names.prepare(share);
    const changes = await this.#converge();
    this.#isInStep = true;
    // The last policy of this host may have ended.
    names.keepDomains?.(this.#desired.policies.domains);
    names.announce(share);
    await names.limitLookups?.(this.#desired.policies.lookupRules);
    await this.#openResolvers(changes);
  }

  /** Programs the endpoints and services that were added, removed or changed since the last share. False: a whole share is needed first. */
  async programChanges({
    endpoints: changed,
    services,
    rules = [],
    records = [],
  }: ShareChanges): Promise<boolean> {
    const mapped = (endpoint?: ShareEndpoint): string => JSON.stringify(mappedPortsOf(endpoint));
    if (!this.#isInStep || changed.some(({ before, after }) => mapped(before) !== mapped(after)))
      return false;
    const { names } = this.options;
    for (const { before } of services) if (before !== undefined) this.#portFaults.delete(before.id);
    this.#isInStep = false;
    this.#desired.setTunnel(this.tunnelPlan);
    this.#desired.changeEndpoints(changed);
    this.#desired.changeServices(
      services.map(({ before, after }) => ({
        before,
        after: after && this.#usable(after),
      })),
    );
    this.#desired.policies.changeRules(rules);
    // A changed endpoint keeps its names until the new ones replace them.
    names.withdrawEndpoints(changed.flatMap(({ before, after }) => (after ? [] : (before ?? []))));
    const changes = await this.#converge();
    this.#isInStep = true;
    // Services first: the name of a new service must never resolve to its backend, whose address a client might keep.
    if (services.length > 0) names.changeServices(services);
    if (records.length > 0) names.changeRecords?.(records);
    names.announceEndpoints(changed.flatMap(({ after }) => after ?? []));
    if (rules.length > 0) await names.limitLookups?.(this.#desired.policies.lookupRules);
    await this.#openResolvers(changes);
    return true;
  }

  /** Reads the namespaces that may have drifted. Changes nothing. Null if there is nothing to read. */
  async look(): Promise<Look | null> {
    if (!this.#isInStep) return null;
    const { names, watch, time } = this.options;
    const all = this.#namespaces();
    const due = this.#schedule.next(all, watch?.changed(all) ?? all);
    // P1 depends on guards, so they are read whether or not a change was announced.
    const always = [...this.#failed.keys(), ...this.guarded.map(({ netns }) => netns)];
    always.push(...this.#desired.devices.dueAt(time.wallMs()));
    if (this.#schedule.arePortsDue && this.#hasPorts) always.push(hostNetns);
    const read = new Set([...due, ...always]);
    if (read.size > 0) return this.#readAll(read);
    void names.openAll();
    return null;
  }

  /** Returns the differences in a look during which shares were programmed. They may be drift, or only the changes of those shares. */
  suspectsIn(look: Look): Set<string> {
    const ownership = ownershipOf(this.options.settings.netnsPrefix);
    const suspects = new Set<string>();
    for (const [netns, found] of look) {
      const before = suspects.size;
      for (const key of this.#desired.kernel.differingKeys(netns, found, ownership))
        suspects.add(`${netns} ${key}`);
      this.#countDropped(netns, found);
      // A namespace without differences is done, so that the other namespaces get their turn.
      if (suspects.size === before) this.#schedule.done(netns);
    }
    return suspects;
  }

  /** Repairs the differences that were found, and returns those caused by drift. No share may be programmed since the look began. */
  async repair(look: Look): Promise<Repair[]> {
    this.#observe(look);
    const { made } = await this.#pass();
    for (const [netns, changes] of made) {
      const wasOpen = changes.some(({ object }) => object.purpose === policyPurpose);
      if (wasOpen && this.#desired.policies.isDenying(netns)) this.forbidden.end(netns);
    }
    // Changed settings are applied in a separate pass, since they do not count as repairs.
    if (this.#followSettings()) await this.#pass();
    for (const netns of look.keys()) this.#schedule.done(netns);
    void this.options.names.openAll();
    const ids = new Map(this.#desired.networks.map(({ netns, network }) => [netns, network.id]));
    const repairs = [...made].flatMap(([netns, own]) => repairsOf(own, ids.get(netns) ?? null));
    if (repairs.some(({ kind }) => kind === 'guard')) await this.guard.reopen();
    return repairs;
  }

  /** The time counts as a setting, since devices expire. Returns whether something has changed. */
  #followSettings(): boolean {
    const { underlay, openBridges, time } = this.options;
    const hasExpiries = this.#desired.devices.setTime(time.wallMs());
    const hasNewSettings = this.#desired.setSettings({
      ...underlay?.kernelLimits,
      gsoMaxBytes: underlay?.gsoMaxBytes,
      hasFastPath: underlay?.hasFastPath,
      openBridges: openBridges?.names,
      arePortsClosed: this.arePortsClosed,
    });
    return hasExpiries || hasNewSettings;
  }

  /** The service without the backends and ports that this host cannot use. */
  #usable(shared: ShareService): ShareService {
    const { service, fault } = withoutMappedPorts(shared, this.#mapping);
    if (fault !== undefined) this.#portFaults.set(service.id, fault);
    return withoutHosts(service, this.lostHosts, this.#downHosts);
  }

  /** What the kernel holds now in each namespace with a member filter. */
  readUnderlays(): Promise<KernelObject[][]> {
    return Promise.all(this.#underlays().map((netns) => this.read(netns)));
  }

  /** What the kernel holds now in one namespace. */
  async read(netns: string): Promise<KernelObject[]> {
    const { kernel, settings } = this.options;
    const tablePrefix = tablePrefixIn(netns, settings.netnsPrefix);
    const found = await kernel.read(this.#desired.kernel.readRequest(netns, tablePrefix));
    if (netns !== hostNetns) return found;
    // The prefix of another cluster on this host may start with this one's.
    const ownership = ownershipOf(settings.netnsPrefix);
    return found.filter((each) => !isFirewall(each) || ownership(each, found) !== null);
  }

  get #hasPorts(): boolean {
    const { self } = this.options.settings;
    return this.#desired.networks.some(({ network }) => network.entryHosts?.includes(self));
  }

  #namespaces(): Set<string> {
    return new Set([...this.#underlays(), ...this.#desired.networks.map(({ netns }) => netns)]);
  }

  #underlays(): string[] {
    const { netnsPrefix } = this.options.settings;
    return this.#desired.hasTunnel ? [hostNetns, tunnelNetns(netnsPrefix)] : [hostNetns];
  }

  /** If the host's namespace is read, the result also lists the namespaces that no network uses. They are removed whatever they contain. */
  async #readAll(namespaces: Iterable<string>): Promise<Look> {
    const look = new Map<string, KernelObject[]>();
    for (const netns of [...namespaces]) look.set(netns, await this.read(netns));
    if (!look.has(hostNetns)) return look;
    const used = this.#namespaces();
    for (const netns of await this.options.kernel.namespaces()) {
      if (!used.has(netns)) look.set(netns, [{ kind: 'namespace', netns }]);
    }
    return look;
  }

  /** Reads all that an earlier process has left. */
  async #takeOver(): Promise<Look> {
    const look = await this.#readAll(this.#namespaces());
    this.options.dockerBridge?.adopt(bridgeGuardIn(look.get(hostNetns) ?? []));
    return look;
  }

  #observe(look: Look): void {
    const ownership = ownershipOf(this.options.settings.netnsPrefix);
    for (const [netns, found] of look) {
      if (netns === hostNetns) this.#desired.followHost(found);
      this.#desired.kernel.observe(netns, found, ownership);
      this.#countDropped(netns, found);
    }
  }

  #countDropped(netns: string, found: readonly KernelObject[]): void {
    if (netns === hostNetns || isTunnelNetns(netns))
      this.#dropped.strangers.set(netns, strangersIn(found));
    else this.#dropped.spoofed.set(netns, spoofedIn(found));
  }

  /**
   * After a new failure the assumed state may be wrong, or another program interfered: reads the namespaces and tries again. Invariant
   * (P6): changes that were skipped because of an underlay have no fault of their own, so they are made as soon as it has none.
   */
  async #converge(): Promise<Change[]> {
    const failing = this.#underlays().filter((netns) => this.#failed.has(netns));
    const { names, kernel } = this.options;
    const { domains } = this.#desired.policies;
    // A failure of these changes shows in the pass, which repeats them.
    const maps = names.addDomains ? this.#desired.policies.mapsToPrepare() : [];
    if (maps.length > 0) await kernel.apply(maps);
    // A connection that a new rule allows in place of a former one must pass at every moment.
    if (domains.size > 0) await names.addDomains?.(domains);
    const first = await this.#pass();
    if (domains.size > 0) names.keepDomains?.(domains);
    const made = [...first.made.values()];
    if (first.newlyFailed.length > 0 || failing.some((netns) => !this.#failed.has(netns))) {
      this.#observe(await this.#readAll(this.#failed.keys()));
      made.push(...(await this.#pass()).made.values());
    }
    for (const netns of first.narrowed) this.forbidden.end(netns);
    return made.flat();
  }

  async #pass(): Promise<Pass> {
    const { kernel, settings, dockerBridge, egress, logger } = this.options;
    if (egress !== undefined) this.#desired.setEgressView(egress.view);
    if (dockerBridge !== undefined) this.#desired.setBridgeGuard(dockerBridge.guard);
    const narrowed = this.#desired.policies.settle();
    this.#desired.followMappedPorts(dockerBridge?.guard.mapped);
    this.#desired.devices.settle();
    const byNetns = this.#desired.kernel.takeChanges();
    const changes = [...byNetns.values()].flat();
    for (const { object } of changes) if (object.kind === 'namespace') this.#release(object.netns);
    for (const change of logger.isLevelEnabled?.('debug') === true ? changes : []) {
      logger.debug({ command: commandOf(change), reason: change.reason }, 'changing the kernel');
    }
    const faults = changes.length === 0 ? [] : await kernel.apply(changes);
    const faultOf = new Map(faults.map(({ at, ...fault }) => [changes[at], fault]));
    const made = new Map<string, readonly Change[]>();
    const newlyFailed = new Set<string>();
    for (const [netns, own] of byNetns) {
      const earlier = new Set(this.#failed.get(netns)?.map(({ change }) => keyOf(change.object)));
      const isFirstTry = ({ object }: Change) => earlier.size === 0 || !earlier.has(keyOf(object));
      const failed: FailedChange[] = [];
      for (const change of faults.length === 0 ? [] : own) {
        const fault = faultOf.get(change);
        if (fault !== undefined) failed.push({ change, ...fault });
      }
      for (const { change, code, message } of failed.filter(isReported)) {
        if (!isFirstTry(change)) continue;
        logger.warn({ change: `${netns} ${keyOf(change.object)}`, code, message }, 'change failed');
        if (code === 'program_failed') newlyFailed.add(netns);
      }
      made.set(
        netns,
        own.filter((change) => !faultOf.has(change) && isFirstTry(change)),
      );
      this.#desired.kernel.settle(
        netns,
        failed.map(({ change }) => change),
      );
      if (failed.length > 0) this.#failed.set(netns, failed);
      else this.#failed.delete(netns);
    }
    await this.#closeUnfiltered();
    await this.#yieldPorts();
    egress?.applied(changes, this.#desired);
    trackOlderConnections(kernel.connections, this.#desired, made).catch((thrown: unknown) =>
      logger.failed('track open connections', { fault: String(thrown) }),
    );
    this.#faults = agentFaults([...this.#failed.values()].flat(), settings, () =>
      this.#desired.networks.flatMap(({ network, hasTunnel }) => (hasTunnel ? network.vni : [])),
    );
    return { made, newlyFailed: [...newlyFailed], narrowed };
  }

  /** The ports come up again with the changes that restore their filters. */
  async #closeUnfiltered(): Promise<void> {
    const { kernel, logger } = this.options;
    const closings = this.#desired.kernel.closings();
    if (closings.length === 0) return;
    const refused = new Set((await kernel.apply(closings)).map(({ at }) => at));
    for (const [at, { object }] of closings.entries()) {
      if (!refused.has(at)) this.#desired.kernel.note(object);
    }
    const facts = { ports: closings.length, failed: refused.size };
    logger.warn(facts, 'set ports down, because their filters cannot be written');
  }

  /** A port is published again with the changes that are repeated while its port check fails. */
  async #yieldPorts(): Promise<void> {
    const failed = this.#failed.get(hostNetns) ?? [];
    const portChecks = failed.flatMap(({ change, code }) =>
      code === 'port_of_host' ? change : [],
    );
    const removals = this.#desired.kernel.withdrawals(
      portChecks.map(({ object }) => keyOf(object)),
    );
    if (removals.length === 0) return;
    const refused = new Set((await this.options.kernel.apply(removals)).map(({ at }) => at));
    for (const [at, { object }] of removals.entries()) {
      if (!refused.has(at)) this.#desired.kernel.noteRemoved(object);
    }
  }

  /** An open socket keeps its namespace and VNI in use, so sockets are closed before their namespace is created again or removed. */
  #release(netns: string): void {
    this.options.names.release(netns);
    this.options.watch?.release(netns);
    this.options.peers?.release?.(netns);
    this.#dropped.spoofed.delete(netns);
  }

  /** Waits only where a container can use the resolver as soon as the request is answered. Container engines start theirs later. */
  async #openResolvers(made: readonly Change[]): Promise<void> {
    const { names, time } = this.options;
    const needed = new Set<string>();
    const later = new Set<string>();
    for (const { action, object } of made) {
      if (action !== 'put') continue;
      if (object.kind === 'address' && !isTunnelNetns(object.netns)) later.add(object.netns);
      const isReady = object.kind === 'interface' && object.isOptional !== true;
      if (isReady && object.endpointId !== undefined) needed.add(object.netns);
    }
    for (const netns of later) {
      if (!needed.has(netns)) time.after(resolverDelayMs, () => void names.open(netns));
    }
    if (needed.size === 0) return;
    await atMost(time, resolverWaitMs, Promise.all([...needed].map((netns) => names.open(netns))));
  }
}
