// Everything that the agent does over the Docker engine's API, besides answering its plugin calls.
// It joins Docker's adapters to the classes that serve all runtimes, and corrects the plugin's
// state with each comparison.

import type { AgentEvent, Part, ShareChanges } from '@skein/agent';
import { swarmDriver } from '@skein/contracts';
import { dockerBridge } from '@skein/dataplane';
import { report, type Report } from '@skein/problems';
import { isAlive, skeinAttachments, type ListedContainer } from '../containers/container';
import { LeftoverSearch } from '../containers/leftovers/leftover-search';
import type { Enrolment } from '../containers/networks/enrolment';
import { engineNameOf } from '../containers/networks/hidden-networks';
import { NetworkSync } from '../containers/networks/network-sync';
import type { UsedNetworks } from '../containers/networks/used-networks';
import { RuntimeSync } from '../containers/runtime-sync';
import { TaskErrors } from '../containers/task-errors';
import type { Needs } from '../needs';
import { createBridgeApart } from './bridge/bridge-subnet';
import { DataRoots } from './data-roots';
import type { DockerContainer } from './docker-container';
import { DockerLeftovers } from './docker-leftovers';
import { DockerNetworks, objectDrivers } from './docker-networks';
import type { ConnectToEngine, DockerPorts } from './docker-ports';
import { DockerRuntime } from './docker-runtime';
import { isRoutedElsewhere, joiningRanks, type JoiningEndpoint } from './early-labels';
import { deviceOfBridge, EngineApi, engineIdsOf } from './engine-api';
import type { ContainerSummary, EngineEvent } from './engine-api';
import { driverName, isLateBound, namedNetwork } from './plugin-core';
import type { EngineNetwork, Hold, PluginState } from './plugin-core';
import { OwnStarts } from './own-starts';
import { StartingContainers } from './starting-containers';
import { restoreSwarmPlugin } from './swarm-plugin';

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
    Needs<'hostId' | 'endpoints' | 'time' | 'logger'>,
    Pick<DockerPorts, 'sandboxes'> {
  readonly connectToEngine: ConnectToEngine;
  readonly enrolment: Enrolment;
  readonly usedNetworks: UsedNetworks;
  readonly pluginState: PluginState;
  /** Saves the plugin's state if it can, and passes it to the resolver. */
  readonly save: () => void;
  /** Saves the plugin's state, or throws. */
  readonly mustSave: () => void;
  readonly isAttaching: (endpointId: string) => boolean;
  readonly release: (endpointId: string, network: string) => Promise<void>;
}

const startingAnswerMs = 500;

export class EngineLink implements Part {
  /** For requests that must not wait for others. */
  readonly promptApi: EngineApi;
  readonly starting: StartingContainers;
  readonly ownStarts = new OwnStarts();
  readonly leftovers: DockerLeftovers;
  readonly leftoverSearch: LeftoverSearch;
  readonly networks: DockerNetworks;
  readonly networkSync: NetworkSync;
  readonly sync: RuntimeSync<DockerContainer>;
  readonly #api: EngineApi;
  readonly #runtime: DockerRuntime;
  readonly #errors: TaskErrors;
  readonly #dataRoots = new DataRoots();
  /**
   * It is checked once after each start of the agent or the engine. Only an operator disables it
   * later.
   */
  #isSwarmPluginChecked = false;
  /** The engine has answered since its stream of events last ended. */
  #isEngineUp = false;
  /** The engine's endpoints from before this agent that the plugin's state has not had yet. */
  #unknownIds: Set<string> | undefined;
  #creatingBridge: Promise<void> | undefined;
  #bridge: EngineNetwork | undefined;

  constructor(private readonly options: EngineLinkOptions) {
    const { hostId, endpoints, connectToEngine, sandboxes, time, logger } = options;
    const { enrolment, usedNetworks, pluginState, save, mustSave } = options;
    const { side: cluster } = endpoints;
    const errors = (this.#errors = new TaskErrors('docker', logger));
    this.#api = new EngineApi(connectToEngine());
    const api = (this.promptApi = new EngineApi(connectToEngine(null)));
    this.starting = new StartingContainers({ api, isEngineUp: () => this.#isEngineUp });

    const runtime = (this.#runtime = new DockerRuntime({
      api: this.#api,
      startApi: new EngineApi(connectToEngine()),
      ownStarts: this.ownStarts,
      events: (signal) => this.#events(signal),
      bridge: () => this.#bridge,
      cluster,
      pluginState,
      save,
      sandboxes,
      time,
    }));
    this.sync = new RuntimeSync({
      runtime,
      survey: () => this.#survey(),
      describe: cluster.describe,
      hostId,
      endpoints,
      sandboxes,
      errors,
      time,
      logger,
    });

    const leftovers = (this.leftovers = new DockerLeftovers({
      api,
      share: () => (cluster.isShareKnown() ? cluster.share() : undefined),
      isCommitted: (id) => cluster.committed(id) !== undefined,
      isAttaching: options.isAttaching,
      release: options.release,
      hostId,
      pluginState,
      save,
      time,
      logger,
    }));
    const attempt = (search: () => Promise<void>): Promise<void> =>
      errors.attempt('endpoints', search).then(() => this.sync.releaseRemoved());
    this.leftoverSearch = new LeftoverSearch({ find: () => leftovers.find(), attempt, time });

    const networks = (this.networks = new DockerNetworks({
      syncAgain: () => void this.networkSync.sync(),
      api,
      enrolment,
      usedNetworks,
      pluginState,
      mustSave,
      errors,
      logger,
    }));
    const used = usedNetworks;
    this.networkSync = new NetworkSync({ hostId, networks, enrolment, used, errors, time, logger });
    enrolment.onChange(() => this.sync.compare());
  }

  event(event: AgentEvent): void {
    this.networkSync.event(event);
    this.sync.event(event);
  }

  shareChanged(changes: ShareChanges | null): void {
    this.sync.shareChanged(changes);
  }

  problems(): Report[] {
    const { isInSwarm, hasSwarmPlugin, folder } = this.networks.declared.engine ?? {};
    return [
      ...this.networkSync.problems(),
      ...(isInSwarm && !hasSwarmPlugin ? [report('runtime_not_connected.swarm', {})] : []),
      ...(folder?.startsWith('/var/snap/') ? [report('runtime_not_connected.snap', {})] : []),
      ...this.sync.problems(),
    ];
  }

  async stop(): Promise<void> {
    const stopped = this.sync.stop();
    void this.leftoverSearch.rounds.stop();
    this.networkSync.stop();
    await this.networks.stop();
    await this.promptApi.close();
    await stopped;
  }

  /** An engine that is starting its own containers answers no request. Never rejects. */
  async answers(): Promise<boolean> {
    if (this.#isEngineUp) return true;
    const listed = this.promptApi.listed({ status: ['restarting'] }, startingAnswerMs);
    return listed.then(
      () => true,
      () => false,
    );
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
    await this.#errors.attempt('bridge', () =>
      Promise.all([this.#createBridge(), this.#noteRanks(joining, sandbox)]),
    );
  }

  #createBridge(): Promise<void> {
    const { enrolment, endpoints, hostRoutes = async () => null } = this.options;
    const networks = [...(enrolment.networks ?? []), ...endpoints.side.share().networks];
    const subnets = networks.flatMap((network) => network.subnets.map(({ cidr }) => cidr));
    const pools = this.networks.declared.engine?.pools ?? [];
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
      const hold = pluginState
        .inSandbox(sandbox)
        .find((joinedHold) => joinedHold.network === network);
      if (hold !== undefined) pluginState.put({ ...hold, gatewayRank });
    }
  }

  /** Reports all containers as stopping. Returns false if they will outlive the engine. */
  async withdraw(): Promise<boolean> {
    const engine = await this.promptApi.infoIfRunning();
    if (engine === null || engine.hasLiveRestore === true) return false;
    const attached = this.#runtime
      .valuesOf(await this.promptApi.containers())
      .filter((container) => isAlive(container) && skeinAttachments(container).length > 0);
    await Promise.all(attached.map(({ id }) => this.expectStop(id)));
    return true;
  }

  /** Reports a container as stopping, although it has had no signal yet. */
  expectStop(containerId: string): Promise<void> {
    this.#runtime.expectStop(containerId);
    return this.#errors.attempt('names', () => this.sync.reporter.report(containerId));
  }

  /** Handles the events about plugins and network objects, and returns the others. */
  async *#events(signal: AbortSignal): AsyncGenerator<EngineEvent> {
    this.#isSwarmPluginChecked = false;
    try {
      for await (const event of this.#api.events(signal)) {
        if (this.networks.handle(event)) continue;
        if (this.#concernsObjects(event)) this.sync.compare();
        else yield event;
      }
    } finally {
      this.#isEngineUp = false;
    }
  }

  #concernsObjects({ Type: type, Action: action, Actor: actor }: EngineEvent): boolean {
    const { name = '', type: driver } = actor.Attributes;
    if (type === 'plugin') return name === swarmDriver;
    if (type !== 'network' || (action !== 'create' && action !== 'destroy')) return false;
    const names = this.options.enrolment.networks?.map(engineNameOf) ?? [];
    return driver === driverName || names.includes(name);
  }

  /** Corrects the plugin's state from the engine's lists, and returns the containers. */
  async #survey(): Promise<ListedContainer[]> {
    const { pluginState, enrolment, save } = this.options;
    if (!this.#isSwarmPluginChecked) await this.#checkSwarmPlugin();
    const engine = await this.#api.info();
    this.#isEngineUp = true;
    this.options.onDataRoot?.(engine.folder);
    const before = new Set(pluginState.bindings.keys());
    const all = await this.#listNetworks(this.#api);
    const networks = all.filter(({ driver }) => objectDrivers.includes(driver));
    const containers = await this.#api.containers();
    this.#bindNamed(networks);
    this.#dataRoots.prune(pluginState.bindings, before, networks, enrolment.networks);
    this.#adopt(containers);
    save();
    this.networks.declared.engine = engine;
    void this.networkSync.sync();
    if (this.leftovers.isDue(containers)) this.#searchLeftovers();
    else this.#errors.succeeded('endpoints');
    void this.#errors.attempt('stopped containers', () => this.#reportStopped(containers));
    return this.#runtime.valuesOf(containers);
  }

  /** A search waits for the locks of containers, which must not delay the reports. */
  #searchLeftovers(): void {
    this.sync.noteActivity();
    void this.leftoverSearch.rounds.run();
  }

  /** Binds the objects whose options or labels name their network. */
  #bindNamed(networks: readonly EngineNetwork[]): void {
    const { pluginState, enrolment } = this.options;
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
  }

  /**
   * An engine that was killed has not released the endpoints of its containers. They stay while its
   * networks list them.
   */
  async #reportStopped(containers: readonly ContainerSummary[]): Promise<void> {
    const { pluginState, endpoints } = this.options;
    const withoutContainer = (
      holds: readonly Hold[],
      listed: readonly ContainerSummary[],
    ): Hold[] => {
      const running = listed.filter(({ State }) => State === 'running' || State === 'paused');
      const used = new Set(running.flatMap(engineIdsOf));
      return holds.filter(({ engineId }) => engineId !== undefined && !used.has(engineId));
    };
    const described = [...pluginState.holds.values()].filter(({ id }) => {
      const endpoint = endpoints.side.committed(id);
      return endpoint?.sandbox !== undefined && endpoint.unready !== 'stopped';
    });
    const suspects = withoutContainer(described, containers);
    if (suspects.length === 0) return;
    // A container may have started since the first list.
    const stopped = withoutContainer(suspects, await this.#api.containers());
    const ofRegistry = stopped.map(({ id, network }) => ({ id, networkId: network }));
    await this.sync.reporter.reportUnready(ofRegistry, 'stopped');
  }

  async #checkSwarmPlugin(): Promise<void> {
    await this.#errors.attempt('plugin for Swarm mode', async () => {
      await restoreSwarmPlugin(this.#api, this.options.logger);
      this.#isSwarmPluginChecked = true;
    });
  }

  /**
   * Restores committed endpoints that the plugin's state lacks, as after the loss of its file, by their MAC addresses. The list also has
   * endpoints that the engine has just deleted. Restoring one of those would keep its addresses from being released.
   */
  #adopt(containers: readonly ContainerSummary[]): void {
    const { pluginState, endpoints, hostId } = this.options;
    const own = endpoints.side
      .share()
      .endpoints.filter(({ host, engine }) => host === hostId && engine);
    const unknownIds = (this.#unknownIds ??= new Set(containers.flatMap(engineIdsOf)));
    for (const id of unknownIds) if (id === '' || pluginState.byEngineId(id)) unknownIds.delete(id);
    for (const { NetworkSettings: settings } of containers) {
      for (const { NetworkID, EndpointID: engineId, MacAddress: mac } of settings?.Networks ?? []) {
        const binding = pluginState.bindings.get(NetworkID);
        if (binding === undefined || !unknownIds.has(engineId)) continue;
        const found = own.find(
          (endpoint) => endpoint.mac === mac && endpoint.networkId === binding.network,
        );
        if (found === undefined) continue;
        const { id, networkId: network, addresses } = found;
        const flags = { isClaimed: binding.claims, isReleased: false, isPlugged: true };
        pluginState.put({ id, network, mac, addresses, engineId, ...flags });
        unknownIds.delete(engineId);
      }
    }
  }
}
