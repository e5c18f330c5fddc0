// Synchronizes the host's Docker engine and the cluster, in addition to the engine's plugin calls: has its network objects
// updated, has its containers reported to the registry, and releases endpoints without a container.

import type { HostEndpoints, TimeLimit } from '@skein/agent';
import { elapsed, every, Rounds } from '@skein/basics';
import { SkeinError, swarmDriver, withRetry } from '@skein/contracts';
import { dockerBridge } from '@skein/dataplane';
import { EngineNotRunning } from '@skein/machine';
import { report, type Report } from '@skein/problems';
import { createBridgeApart } from './bridge/bridge-subnet';
import { ContainerReporter, type ContainerReporterOptions } from './container-reporter';
import { DataRoots } from './data-roots';
import type { ConnectToEngine } from './docker-ports';
import { isRoutedElsewhere, joiningRanks } from './early-labels';
import type { JoiningEndpoint } from './early-labels';
import {
  deviceOfBridge,
  EngineApi,
  engineIdsOf,
  type Container,
  type ContainerSummary,
  type EngineEvent,
} from './engine-api';
import { EngineObjects, objectDrivers, type EngineObjectsOptions } from './engine-objects';
import { OrphanSearch, type OrphanSearchOptions } from './orphan-search';
import { driverName, isLateBound, namedNetwork, type EngineNetwork } from './plugin-core';
import { namesOfListed } from './project-containers';
import { withoutFuture } from './removed-containers';
import { StartingContainers } from './starting-containers';
import { restoreSwarmPlugin } from './swarm-plugin';
import { engineNameOf, hiddenNetworkProblems } from '../hidden-networks';

export interface EngineHooks {
  /** Returns the prefixes that the host has routes to. */
  readonly hostRoutes?: () => Promise<readonly string[] | null>;
  /** Gets the device of Docker's own bridge whenever the engine has been asked for it. */
  readonly onBridgeDevice?: (device: string) => void;
  readonly onDataRoot?: (folder: string | undefined) => void;
}

export interface EngineLinkOptions
  extends
    EngineHooks,
    Omit<EngineObjectsOptions, 'api' | 'attempt'>,
    Omit<OrphanSearchOptions, 'api'>,
    Omit<ContainerReporterOptions, 'api' | 'bridge' | 'onRunning' | 'onFault'> {
  readonly connectToEngine: ConnectToEngine;
  readonly endpoints: Pick<HostEndpoints, 'name' | 'stopped' | 'giveBack' | 'containerOf'>;
  /** Called when a container has started or was removed. */
  readonly onContainers?: () => void;
}

/** Interval of comparisons if the engine sends no events. */
const compareEveryMs = 10_000;
/** After this long without an event, a call, a change of the share or a fault, there is only one comparison in this time. */
const calmMs = 60_000;
/** A comparison inspects each container, so a calm host with many of them compares less often. */
const calmMsPerContainer = 5_000;
const longestCalmMs = 300_000;
const reconnectMs = 1_000;
/** The containers of a starting engine wait for their names. */
const reconnectToStartingMs = 200;
const awaitPauses = { from: 50, to: 1_000 };

export class EngineLink {
  readonly starting: StartingContainers;
  readonly orphans: OrphanSearch;
  readonly objects: EngineObjects;
  /** For requests that must not wait for others. */
  readonly promptApi: EngineApi;
  readonly #api: EngineApi;
  readonly #reporter: ContainerReporter;
  readonly #comparisons: Rounds;
  readonly #removals: Rounds;
  /** These wait for the locks of containers, which must not delay the reports. */
  readonly #searches: Rounds;
  readonly #dataRoots = new DataRoots();
  readonly #stopped = new AbortController();
  /** The last error of each task, to log it only once. */
  readonly #faults = new Map<string, string>();
  /** Checked once after each start of the agent or the engine. If the plugin is disabled later, an operator has done that. */
  #isSwarmPluginChecked = false;
  /** The engine has answered since its stream of events last ended. */
  #isEngineUp = false;
  #activeAtMs = 0;
  #comparedAtMs = 0;
  #cancelInterval: (() => void) | undefined;
  /** The engine's endpoints from before this agent that the plugin's state has not had yet. Undefined until the first list. */
  #unclaimed: Set<string> | undefined;
  #creatingBridge: Promise<void> | undefined;
  #bridge: EngineNetwork | undefined;
  /** The names of the engine's networks that are not Skein's. */
  #foreign: ReadonlySet<string> = new Set();

  constructor(private readonly options: EngineLinkOptions) {
    this.#comparisons = new Rounds(() => this.#tryCompare(), options);
    this.#api = new EngineApi(options.connectToEngine());
    this.promptApi = new EngineApi(options.connectToEngine(null));
    this.#removals = new Rounds(() => this.#releaseRemoved(), options);
    this.orphans = new OrphanSearch({ ...options, api: this.promptApi });
    this.#searches = new Rounds(() => this.#searchOrphans(), options);
    const isEngineUp = (): boolean => this.#isEngineUp;
    this.starting = new StartingContainers({ api: this.promptApi, isEngineUp });
    const attempt = this.#attempt.bind(this);
    this.objects = new EngineObjects({ ...options, api: this.promptApi, attempt });
    this.#reporter = new ContainerReporter({
      ...options,
      api: this.#api,
      bridge: () => this.#bridge,
      onRunning: (container) => this.#noteRunning(container),
      onFault: (thrown) => this.#fault('names', thrown),
    });
  }

  get problems(): Report[] {
    const { hostId, enrolment } = this.options;
    const place = { hostId, runtime: 'docker' } as const;
    const hidden = hiddenNetworkProblems(enrolment.networks ?? [], this.#foreign, place);
    const { isInSwarm, hasSwarmPlugin, folder } = this.objects.declared.engine ?? {};
    return [
      ...hidden,
      ...(isInSwarm && !hasSwarmPlugin ? [report('runtime_not_connected.swarm', {})] : []),
      ...(folder?.startsWith('/var/snap/') ? [report('runtime_not_connected.snap', {})] : []),
      ...this.#reporter.problems,
    ];
  }

  start(): void {
    void this.#follow();
    this.noteActivity();
    this.#cancelInterval = every(this.options.time, compareEveryMs, () => this.#compareIfDue());
  }

  /** To be called with each call of the engine, and each change of the share. */
  noteActivity(): void {
    this.#activeAtMs = this.options.time.monotonicMs();
  }

  #compareIfDue(): void {
    if (this.#faults.size > 0) this.noteActivity();
    const nowMs = this.options.time.monotonicMs();
    const { holds } = this.options.pluginState;
    const pauseMs = Math.min(longestCalmMs, Math.max(calmMs, holds.size * calmMsPerContainer));
    const isCalm = nowMs - this.#activeAtMs > calmMs && nowMs - this.#comparedAtMs < pauseMs;
    if (!isCalm && !this.#comparisons.isRunning) this.compare();
  }

  async stop(): Promise<void> {
    this.#cancelInterval?.();
    const compared = this.#comparisons.stop();
    void this.#removals.stop();
    void this.#searches.stop();
    this.#reporter.stop();
    this.#stopped.abort();
    await this.objects.stop();
    await Promise.all([this.#api.close(), this.promptApi.close()]);
    await compared;
  }

  /** Starts a comparison, or another one after the one that is running. */
  compare(): void {
    void this.#comparisons.run();
  }

  /** Resolves when the engine has the network's objects, or if it does not run: it gets them after its start. */
  async awaitNetwork(networkId: string, limit: TimeLimit): Promise<void> {
    const { enrolment, time } = this.options;
    const attempt = async (): Promise<void> => {
      const engine = await this.promptApi.infoIfRunning();
      if (engine === null) return;
      const find = () => enrolment.networks?.find(({ id }) => id === networkId);
      if (find() === undefined) await enrolment.refresh();
      const network = find();
      if (network === undefined)
        throw new SkeinError('unavailable', 'its agent does not know the network yet');
      const missing = await this.objects.missingFor(network, engine);
      if (missing === undefined) return;
      const fault = this.#faults.get(`object ${missing}`) ?? 'it is not created yet';
      throw new SkeinError('unavailable', `Docker lacks the network ${missing}: ${fault}`);
    };
    await withRetry(attempt, {
      mayRepeat: () => !this.#stopped.signal.aborted,
      pause: (ms) => elapsed(time, ms),
      pauses: awaitPauses,
      remainingMs: () => limit.remainingMs(),
    });
  }

  /**
   * To be called before a join is answered. An engine that is starting answers no request, so the
   * container's last start decides then. Never rejects.
   */
  async chooseRoute(joining: JoiningEndpoint): Promise<void> {
    const { pluginState, enrolment, endpoints } = this.options;
    const id = pluginState.byEngineId(joining.EndpointID)?.id ?? '';
    const leadsOutside = (object: EngineNetwork): boolean => {
      const network = enrolment.find(pluginState.bindings.get(object.id)?.network ?? '');
      return !object.internal && (!network || (network.outbound === true && !network.internal));
    };
    let yieldsRoute = endpoints.containerOf(id)?.yieldsRoute === true;
    if (this.#isEngineUp) {
      try {
        yieldsRoute = await isRoutedElsewhere(this.promptApi, joining, leadsOutside);
      } catch (thrown) {
        this.options.logger.debug({ fault: String(thrown) }, 'failed to choose a default route');
      }
    }
    if (yieldsRoute) pluginState.change(id, { yieldsRoute });
  }

  /**
   * To be called before the engine may add its own bridge to a sandbox. An engine that is starting
   * answers no request, so it is not asked. Never rejects.
   */
  async prepareBridge(joining: JoiningEndpoint, sandbox: string): Promise<void> {
    if (!this.#isEngineUp) return;
    await this.#attempt('bridge', () =>
      Promise.all([this.#createBridge(), this.#noteRanks(joining, sandbox)]),
    );
  }

  #createBridge(): Promise<void> {
    const { enrolment, share, hostRoutes = async () => null } = this.options;
    const networks = [...(enrolment.networks ?? []), ...(share()?.networks ?? [])];
    const subnets = networks.flatMap((network) => network.subnets.map(({ cidr }) => cidr));
    const pools = this.objects.declared.engine?.pools ?? [];
    // Engines before 25 create two networks with one name if two requests overlap.
    this.#creatingBridge ??= this.#listNetworks(this.promptApi)
      .then((all) => createBridgeApart(this.promptApi, all, pools, subnets, hostRoutes))
      .finally(() => (this.#creatingBridge = undefined));
    return this.#creatingBridge;
  }

  /**
   * Also notes the engine's own bridge, whose device has another name if an operator has made it.
   */
  async #listNetworks(api: EngineApi): Promise<EngineNetwork[]> {
    const networks = await api.networks();
    const foreign = networks.filter(({ driver }) => !objectDrivers.includes(driver));
    this.#foreign = new Set(foreign.map(({ name }) => name));
    this.#bridge = networks.find(({ name }) => name === dockerBridge);
    this.options.onBridgeDevice?.(this.#bridge ? deviceOfBridge(this.#bridge) : dockerBridge);
    return networks;
  }

  /** The inspection of a container tells the ranks too, but only after its program has started. */
  async #noteRanks(joining: JoiningEndpoint, sandbox: string): Promise<void> {
    const { pluginState, enrolment } = this.options;
    const joined = pluginState.inSandbox(sandbox);
    if (joined.length < 2 || !joined.some(({ network }) => enrolment.find(network)?.confined))
      return;
    for (const [objectId, gatewayRank] of await joiningRanks(this.promptApi, joining)) {
      const network = pluginState.bindings.get(objectId)?.network;
      const hold = pluginState.inSandbox(sandbox).find((each) => each.network === network);
      if (hold !== undefined) pluginState.put({ ...hold, gatewayRank });
    }
  }

  /** An engine that stops sends no events for the signals to its containers. Returns false if they will go on running. */
  async withdraw(): Promise<boolean> {
    const engine = await this.promptApi.infoIfRunning();
    if (engine === null || engine.hasLiveRestore === true) return false;
    await this.#reporter.reportStopping(await this.promptApi.containers());
    return true;
  }

  /** Sends the names of all containers again. */
  describeAgain(): void {
    this.#reporter.forgetSent();
    this.options.usedNetworks.reportAgain();
    this.compare();
  }

  async #tryCompare(): Promise<void> {
    this.#comparedAtMs = this.options.time.monotonicMs();
    await this.#attempt('compare', () => this.#compareOnce());
  }

  async #follow(): Promise<void> {
    const { signal } = this.#stopped;
    while (!signal.aborted) {
      let pauseMs = reconnectMs;
      try {
        const events = this.#api.events(signal);
        this.#isSwarmPluginChecked = false;
        this.compare();
        for await (const event of events) this.#handle(event);
      } catch (thrown) {
        this.#fault('events', thrown);
        if (thrown instanceof EngineNotRunning && thrown.isStarting)
          pauseMs = reconnectToStartingMs;
      }
      this.#isEngineUp = false;
      if (!signal.aborted) await elapsed(this.options.time, pauseMs);
    }
  }

  #handle(event: EngineEvent): void {
    const { Type: type, Action: action } = event;
    const attributes = event.Actor.Attributes;
    this.noteActivity();
    if (type === 'container' && ['start', 'destroy'].includes(action))
      this.options.onContainers?.();
    if (type === 'container' && ['create', 'destroy'].includes(action))
      this.#reporter.projectChanged(attributes);
    if (this.objects.handle(event)) return;
    if (type === 'plugin') {
      if (attributes['name'] === swarmDriver) this.compare();
    } else if (type === 'network' && (action === 'create' || action === 'destroy')) {
      const names = this.options.enrolment.networks?.map(engineNameOf) ?? [];
      if (attributes['type'] === driverName || names.includes(attributes['name'] ?? ''))
        this.compare();
    } else if (action === 'destroy' || action === 'disconnect') this.#removals.wake();
    else this.#reporter.handle(event);
  }

  async #compareOnce(): Promise<void> {
    const { pluginState, enrolment, save } = this.options;
    if (!this.#isSwarmPluginChecked) await this.#checkSwarmPlugin();
    const engine = await this.#api.info();
    this.#isEngineUp = true;
    this.options.onDataRoot?.(engine.folder);
    const before = new Set(pluginState.bindings.keys());
    const all = await this.#listNetworks(this.#api);
    const networks = all.filter(({ driver }) => objectDrivers.includes(driver));
    const containers = await this.#api.containers();
    for (const object of networks) {
      const network = enrolment.find(namedNetwork(object) ?? '');
      if (network === undefined || object.configOnly) continue;
      if (pluginState.placeholders.has(object.id) || isLateBound(object)) continue;
      const claims = object.addressDriver !== driverName;
      const binding = pluginState.bindings.get(object.id) ?? { network: network.id, claims };
      // Earlier releases have not saved it.
      const isNewlyInternal = object.internal && binding.isInternal === undefined;
      pluginState.bindings.set(
        object.id,
        isNewlyInternal ? { ...binding, isInternal: true } : binding,
      );
    }
    this.#dataRoots.prune(pluginState.bindings, before, networks, enrolment.networks);
    this.#adopt(containers);
    save();
    void this.objects.sync(engine);
    if (this.orphans.isDue(containers)) void this.#searches.run();
    else this.#faults.delete('endpoints');
    await this.#reporter.reportAll(containers);
    void this.#removals.run();
  }

  async #releaseRemoved(): Promise<void> {
    const { endpoints, pluginState } = this.options;
    // First, so that the list is newer than each stop.
    const { stopped } = endpoints;
    if (!stopped.some(({ engine }) => engine === 'docker')) return;
    try {
      const containers = await this.#api.containers();
      this.options.standings.keepOnly(containers.map(namesOfListed));
      const unneeded = withoutFuture(stopped, containers, pluginState);
      await Promise.all(unneeded.map(({ id }) => endpoints.giveBack(id)));
    } catch (thrown) {
      this.#fault('removed containers', thrown);
    }
  }

  async #checkSwarmPlugin(): Promise<void> {
    try {
      await restoreSwarmPlugin(this.#api, this.options.logger);
      this.#isSwarmPluginChecked = true;
    } catch (thrown) {
      this.#fault('plugin for Swarm mode', thrown);
    }
  }

  /**
   * Restores committed endpoints that the plugin's state lacks, as after the loss of its file, by their MAC addresses. The list also has
   * endpoints that the engine has just deleted. Restoring one of those would keep its addresses from being released.
   */
  #adopt(containers: readonly ContainerSummary[]): void {
    const { pluginState, share, hostId } = this.options;
    const own = (share()?.endpoints ?? []).filter((each) => each.host === hostId && each.engine);
    const unclaimed = (this.#unclaimed ??= new Set(containers.flatMap(engineIdsOf)));
    for (const id of unclaimed) if (id === '' || pluginState.byEngineId(id)) unclaimed.delete(id);
    for (const { NetworkSettings: settings } of containers) {
      for (const { NetworkID, EndpointID: engineId, MacAddress: mac } of settings?.Networks ?? []) {
        const binding = pluginState.bindings.get(NetworkID);
        if (binding === undefined || !unclaimed.has(engineId)) continue;
        const found = own.find((each) => each.mac === mac && each.networkId === binding.network);
        if (found === undefined) continue;
        const { id, networkId: network, addresses } = found;
        const flags = { isClaimed: binding.claims, isReleased: false, isPlugged: true };
        pluginState.put({ id, network, mac, addresses, engineId, ...flags });
        unclaimed.delete(engineId);
      }
    }
  }

  async #searchOrphans(): Promise<void> {
    this.noteActivity();
    await this.orphans.run().catch((thrown: unknown) => this.#fault('endpoints', thrown));
    void this.#removals.run();
  }

  #noteRunning({ NetworkSettings: settings }: Container): void {
    const { SandboxKey: sandbox, Networks: attachments } = settings;
    for (const { EndpointID: engineId } of attachments) {
      const hold = this.options.pluginState.byEngineId(engineId);
      // Adopted endpoints lack their sandbox, which the resolver needs.
      if (hold === undefined || hold.sandbox !== undefined) continue;
      this.options.pluginState.put({ ...hold, sandbox });
      this.options.save();
    }
  }

  #attempt(about: string, task: () => Promise<unknown>): Promise<void> {
    return task().then(
      () => void this.#faults.delete(about),
      (thrown: unknown) => this.#fault(about, thrown),
    );
  }

  #fault(about: string, thrown: unknown): void {
    if (this.#stopped.signal.aborted) return;
    const fault = thrown instanceof Error ? thrown.message : String(thrown);
    // A host need not run Docker, and an object is replaced only when its containers have left it.
    const isAbsent =
      thrown instanceof EngineNotRunning || /connect E(NOENT|CONNREFUSED)/.test(fault);
    const isExpected = isAbsent || fault.includes('active endpoints');
    if (!isExpected) this.options.logger.failed('synchronize with Docker', { fault }, 'debug');
    if (this.#faults.get(about) === fault) return;
    this.#faults.set(about, fault);
    this.options.logger.warn({ about, fault }, 'the Docker engine is not synchronized');
  }
}
