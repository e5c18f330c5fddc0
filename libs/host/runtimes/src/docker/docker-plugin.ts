// Docker's network plugin on one host: executes the decisions of the plugin core at the registry and saves the plugin's state. Its
// socket is open before the agent has a share: calls that need only the plugin's state are answered, and the others wait.

import { newContainerRefused, UsedIdError } from '@skein/agent';
import type { AgentEvent, AttachRequest, Part, ShareChanges, TimeLimit } from '@skein/agent';
import { tryOr } from '@skein/basics';
import { SkeinError } from '@skein/contracts';
import type { Report } from '@skein/problems';
import { hasPolicy } from '@skein/share';
import type { KnownNetwork } from '../containers/networks/declarations';
import type { Enrolment } from '../containers/networks/enrolment';
import { UsedNetworks } from '../containers/networks/used-networks';
import type { RuntimeAnswers } from '../containers/runtimes';
import type { DownContainer } from '../containers/starts/start-plan';
import type { Needs } from '../needs';
import { callHandler } from './call-handler';
import type { DockerPorts } from './docker-ports';
import { joiningContainer, type JoiningEndpoint } from './early-labels';
import { EngineLink, type EngineHooks } from './engine-link';
import { PluginCore } from './plugin-core';
import type { Action, Attached, AttachOrder, Call, JoinedSandbox } from './plugin-core';

export interface DockerPluginOptions
  extends DockerPorts, Needs<'hostId' | 'bootId' | 'endpoints' | 'logger'>, EngineHooks {
  readonly enrolment: Enrolment;
  /** Gets all containers on Skein's networks whenever they may have changed. The engine's call waits for it. */
  readonly onSandboxes?: (sandboxes: readonly JoinedSandbox[]) => Promise<void>;
  /** The engine may now add its own bridge to this sandbox. A rejection fails the start. */
  readonly beforeBridge?: (sandbox: string) => Promise<void>;
}

/** Time limit of a call. The engine has no timeout for plugins of this kind, and holds a lock during the call. */
const callLimitMs = 9_000;
/** The limit while the cluster answers. Waiting is then better than a container that fails to start. */
const slowCallLimitMs = 50_000;
/** How long the registry waits until the hosts of the network have programmed the endpoint. */
const programWaitMs = 3_000;
const engineFields = { engine: 'docker', waitMs: programWaitMs } as const;
/** How many times a call is passed to the plugin core. */
const maxRounds = 6;

export class DockerPlugin implements Part, RuntimeAnswers {
  readonly #server: ReturnType<DockerPorts['createServer']>;
  readonly #plugin: PluginCore;
  readonly #usedNetworks: UsedNetworks;
  /** Undefined if the engine's API is not used. */
  readonly #link: EngineLink | undefined;
  /** Resolves when the host has reached its cluster, and has made the detaches that had to wait. */
  readonly #reached = Promise.withResolvers<void>();
  #isConnected = false;
  /** Who has asked for the addresses of each endpoint that is not joined yet, as far as that is known. */
  readonly #askers = new Map<string, Pick<AttachRequest, 'containers' | 'isGuess' | 'addresses'>>();
  /** The names of new containers that were refused, while the engine still undoes their starts. */
  #refused = new Set<string | undefined>();
  /** Attaches in progress, by the endpoint's id. */
  readonly #attaching = new Map<string, Promise<unknown>>();

  constructor(private readonly options: DockerPluginOptions) {
    const { hostId, bootId, endpoints, enrolment, noteFile, time, logger } = options;
    this.#plugin = new PluginCore(options.file.read(logger));
    this.#plugin.pluginState.enterBoot(bootId);
    enrolment.isWanted = true;
    const file = noteFile('docker-networks');
    this.#usedNetworks = new UsedNetworks({ hostId, bootId, endpoints, enrolment, file });
    this.#link = this.#newLink();
    const handler = callHandler({
      time,
      newLimit: () => {
        // The first calls also wait for a share. The agent bounds that wait, and tells why it
        // fails.
        const isReady = this.#isConnected && endpoints.side.isShareKnown();
        return endpoints.cluster.limitWhileAnswered(
          isReady ? callLimitMs : slowCallLimitMs,
          slowCallLimitMs,
        );
      },
      onRefusal: () => this.#link?.sync.refused(),
      onMissedCalls: () => {
        this.#engine?.leftovers.expectMissedStops();
        this.#link?.sync.refused();
      },
      answer: (call, deadline) => this.#answer(call, deadline),
      logger,
    });
    this.#server = options.createServer(handler);
  }

  get down(): readonly DownContainer[] {
    return this.#link?.sync.starts.down ?? [];
  }

  /** Starts to accept the engine's calls. */
  listen(): Promise<void> {
    void this.#tellSandboxes();
    return this.#server.start();
  }

  event(event: AgentEvent): void {
    if (event.kind !== 'connected') return this.#link?.event(event);
    if (!this.#isConnected) void this.#connect();
  }

  shareChanged(changes: ShareChanges | null): void {
    this.#link?.shareChanged(changes);
  }

  problems(): Report[] {
    return this.#link?.problems() ?? [];
  }

  async stop(): Promise<void> {
    await this.#link?.stop();
    await this.#server.stop();
    this.options.file.close();
  }

  /** Docker is about to stop. Resolves when no new connection goes to the containers that end. */
  async withdraw(): Promise<void> {
    if ((await this.#engine?.withdraw()) !== true) return;
    await this.options.endpoints.withdraw(({ engine }) => engine === 'docker');
  }

  /** The container is about to be stopped. Resolves when no new connection goes to it. */
  async withdrawContainer(containerId: string): Promise<void> {
    if (this.#engine === undefined) throw new Error('The agent cannot ask Docker');
    await this.#engine.expectStop(containerId);
    await this.options.endpoints.withdraw(({ container }) => container?.id === containerId);
  }

  async awaitNetwork(networkId: string, limit: TimeLimit): Promise<void> {
    await (await this.#demandCluster())?.networkSync.awaitNetwork(networkId, limit);
  }

  /** The engine is asked only once the host has reached its cluster. */
  get #engine(): EngineLink | undefined {
    return this.#isConnected ? this.#link : undefined;
  }

  async #connect(): Promise<void> {
    this.#isConnected = true;
    // First, because the waiting calls may request the same addresses.
    await Promise.all(this.#plugin.postponed().map(({ id, network }) => this.#detach(id, network)));
    this.#reached.resolve();
    this.#link?.sync.connect();
  }

  #newLink(): EngineLink | undefined {
    const { connectToEngine } = this.options;
    if (connectToEngine === undefined) return undefined;
    return new EngineLink({
      ...this.options,
      connectToEngine,
      pluginState: this.#plugin.pluginState,
      usedNetworks: this.#usedNetworks,
      isAttaching: (id) => this.#attaching.has(id),
      release: (id, network) => this.#detach(id, network),
      save: () => {
        void this.#tellSandboxes();
        // The engine's own state shows these changes again, so a full disk must not keep names
        // from being sent. Its next call writes the whole state, or fails with the reason.
        tryOr(() => this.#save(), undefined);
      },
      mustSave: () => this.#save(),
    });
  }

  async #tellSandboxes(): Promise<void> {
    await this.options.onSandboxes?.(this.#plugin.pluginState.sandboxes());
  }

  /** Throws if it fails. */
  #save(): void {
    this.options.file.write(this.#plugin.pluginState);
  }

  /** Does not wait during an outage, since a starting engine answers no request until each of its containers has had an answer. */
  async #demandCluster(): Promise<EngineLink | undefined> {
    await this.options.endpoints.cluster.demandConnected();
    await this.#reached.promise;
    return this.#link;
  }

  /** Rejects with the error text for the engine, which begins with the error code. */
  async #answer(call: Call, deadline: TimeLimit): Promise<object> {
    this.#link?.sync.noteActivity();
    try {
      if (call.method === 'NetworkDriver.Join') await this.#engine?.chooseRoute(call.body);
      const body = await this.#execute(call, deadline);
      let bridged: string | undefined;
      if (call.method === 'NetworkDriver.Join') {
        await this.#refuseUnknown(call.body);
        await this.#admit(call.body, deadline);
        bridged = await this.#prepareBridge(call.body);
      }
      const told = this.#tellSandboxes();
      this.#save();
      await told;
      if (bridged !== undefined) await this.options.beforeBridge?.(bridged);
      return body;
    } catch (thrown) {
      const { code, message } = SkeinError.from(thrown);
      throw new Error(`${code}: ${message}`, { cause: thrown });
    }
  }

  async #execute(call: Call, deadline: TimeLimit): Promise<object> {
    if (call.method === 'IpamDriver.RequestAddress')
      await (await this.#demandCluster())?.leftovers.recover();
    // The agent must follow the engine's events before Compose creates containers on a placeholder.
    if (call.method === 'NetworkDriver.CreateNetwork') await this.#demandCluster();
    let isFresh = false;
    for (let round = 0; round < maxRounds; round += 1) {
      const action = this.#plugin.handle(call, {
        find: (reference) => this.#find(reference),
        newId: this.options.newEndpointId(),
        isAttaching: (id) => this.#attaching.has(id),
        nowMs: this.options.time.monotonicMs(),
        isFresh,
      });
      if (action.kind === 'ask') isFresh = await this.#refreshNetworks(deadline);
      const body = await this.#act(action, deadline);
      if (body !== null) return body;
      if (['declare', 'declareFor'].includes(action.kind)) isFresh = true;
    }
    const message = `${call.method} was not completed after ${maxRounds} attempts`;
    throw new SkeinError('unavailable', message);
  }

  /** Without a manager, a new container must not keep the addresses that a wrong guess has taken from one that has run here. */
  async #refuseUnknown(joining: JoiningEndpoint): Promise<void> {
    const { endpoints } = this.options;
    const { id = '', network = '' } = this.#plugin.pluginState.byEngineId(joining.EndpointID) ?? {};
    const { containers } = this.#askers.get(id) ?? {};
    this.#askers.delete(id);
    // Without candidates, the engine is booting, and would not answer.
    if (!endpoints.mayDisplace(id) || containers === undefined || endpoints.cluster.hasManager)
      return;
    const engine = this.#engine;
    const names = await engine?.promptApi
      .containerNamesOn(joining.NetworkID)
      .catch(() => undefined);
    const name = names?.get(joining.EndpointID);
    if (name === undefined) return;
    // A candidate has its id too, by which the host knows a renamed container.
    const container = containers.find((candidate) => candidate.name === name) ?? { name };
    if (endpoints.hasRun(network, [container])) return;
    const starting = new Set(containers.map((candidate) => candidate.name));
    this.#refused = this.#refused.intersection(starting);
    const served = this.#refused.union(new Set(names?.values()));
    const waiting = containers.filter((candidate) => !served.has(candidate.name));
    if (!endpoints.hasSpareAfter(network, waiting)) {
      this.#refused.add(name);
      throw newContainerRefused();
    }
    // This gives the spare to the displaced container, before another start can take it.
    endpoints.name(id, container);
  }

  async #admit(joining: JoiningEndpoint, deadline: TimeLimit): Promise<void> {
    const { endpoints } = this.options;
    const hold = this.#plugin.pluginState.byEngineId(joining.EndpointID);
    if (hold === undefined) return;
    const isAwaited = hasPolicy(this.#find(hold.network) ?? {});
    const find = async () => {
      const engine = this.#engine;
      if (engine === undefined || !(isAwaited || (await engine.answers()))) return undefined;
      return joiningContainer(engine.promptApi, joining, endpoints.containerNameOf(hold.id));
    };
    const endpoint = { id: hold.id, networkId: hold.network };
    await endpoints.admission.admit({ endpoint, runtime: 'docker', find, isAwaited }, deadline);
  }

  /** Returns the endpoint's sandbox if the engine may add its own bridge to it. */
  async #prepareBridge(joining: JoiningEndpoint): Promise<string | undefined> {
    const hold = this.#plugin.pluginState.byEngineId(joining.EndpointID);
    if (hold?.sandbox === undefined || hold.needsNoBridge) return undefined;
    await this.#engine?.prepareBridge(joining, hold.sandbox);
    return hold.sandbox;
  }

  #find(reference: string): KnownNetwork | undefined {
    return this.#isConnected ? this.options.enrolment.find(reference) : undefined;
  }

  /** Returns the body of the reply, or null if the call must be passed to the plugin core again. */
  async #act(action: Action, deadline: TimeLimit): Promise<object | null> {
    switch (action.kind) {
      case 'reply':
        return action.body;
      case 'refuse':
        throw new SkeinError(action.code, action.message);
      case 'ask':
        return null;
      case 'wait':
        await this.#attaching.get(action.id)?.catch(() => undefined);
        return null;
      case 'plug':
        // The container's resolver is opened while the hosts program the endpoint.
        await Promise.all([this.#tellSandboxes(), this.#plug(action.id, deadline)]);
        return null;
      case 'declare':
        await this.#demandCluster();
        await this.#usedNetworks.declare(action.network, deadline);
        return null;
      case 'declareFor': {
        const engine = await this.#demandCluster();
        await engine?.networks.demandDeclared(action.placeholder, deadline);
        return null;
      }
      case 'bindPool':
        await this.#bindPool(action.poolId, deadline);
        return null;
      case 'attach':
        return this.#act(await this.#attach(action.order, deadline), deadline);
      case 'detach':
        await this.#detach(action.id, action.network);
        return action.body;
    }
  }

  /** Returns false if the first share has come instead. It may have the network too (P12). */
  async #refreshNetworks(deadline: TimeLimit): Promise<boolean> {
    const { enrolment } = this.options;
    const wasConnected = this.#isConnected;
    await this.#demandCluster();
    if (!wasConnected) return false;
    const { cluster, side } = this.options.endpoints;
    const hadShare = side.isShareKnown();
    try {
      await cluster.ask(() => enrolment.refresh(), deadline);
      return true;
    } catch (thrown) {
      if (hadShare || !side.isShareKnown()) throw thrown;
      return false;
    }
  }

  async #attach(order: AttachOrder, deadline: TimeLimit): Promise<Action> {
    // After a restart, the agent finds the endpoint's id in the file and does not attach a second endpoint.
    this.#save();
    const attaching = this.#tryAttach(order, deadline);
    this.#attaching.set(order.id, attaching);
    try {
      const attached = await attaching;
      return this.#plugin.attached(order, attached, (reference) => this.#find(reference));
    } catch (thrown) {
      this.#askers.delete(order.id);
      this.#plugin.failed(order);
      // The call is handled again, and then gets a new id.
      if (thrown instanceof UsedIdError) return { kind: 'wait', id: order.id };
      throw thrown;
    } finally {
      this.#attaching.delete(order.id);
    }
  }

  /** The engine continues while the hosts program the endpoint, and waits for them when it joins the endpoint to the sandbox (P6). */
  async #tryAttach(
    { id, network, mac, name, addresses, ranges, instead, isRepeated }: AttachOrder,
    deadline: TimeLimit,
  ): Promise<Attached> {
    const { endpoints } = this.options;
    const engine = await this.#demandCluster();
    if (instead !== undefined)
      await endpoints.detach({ endpointId: instead, network, waitMs: programWaitMs }, deadline);
    if (name !== undefined) await this.#endAbandonedStart(network, name);
    const guess = () =>
      engine?.starting.find(
        engine.ownStarts.candidates(network, endpoints.idleContainers(network)),
        !endpoints.cluster.hasManager,
      );
    const found = name === undefined ? await guess() : [{ name }];
    const asker = {
      containers: found === 'booting' ? undefined : found,
      isGuess: name === undefined,
      ...(addresses === undefined ? {} : { addresses: [...addresses] }),
    };
    this.#askers.set(id, asker);
    const more = {
      isRepeatable: found === 'booting',
      ...(mac === undefined ? {} : { mac }),
      ...(ranges === undefined ? {} : { ranges: [...ranges] }),
    };
    return endpoints.attach(
      { ...engineFields, endpointId: id, network, ...asker, ...more },
      deadline,
      isRepeated,
    );
  }

  /**
   * The engine has one start of a container under way at a time. So it has given up an earlier one
   * that never got its interface, and its calls about that were lost while the agent was away.
   */
  async #endAbandonedStart(network: string, name: string): Promise<void> {
    const { endpoints } = this.options;
    for (const hold of [...this.#plugin.pluginState.holds.values()]) {
      const isOpen = hold.network === network && !hold.isPlugged && !this.#attaching.has(hold.id);
      if (isOpen && endpoints.containerNameOf(hold.id) === name)
        await this.#detach(hold.id, network);
    }
  }

  async #plug(id: string, deadline: TimeLimit): Promise<void> {
    const network = this.#plugin.pluginState.holds.get(id)?.network;
    if (network === undefined) return;
    const engine = await this.#demandCluster();
    engine?.ownStarts.addressed(network, this.#askers.get(id)?.containers);
    const request = { ...engineFields, ...this.#askers.get(id), endpointId: id, network };
    await this.options.endpoints.waitUntilPlugged(request, deadline).catch((thrown: unknown) => {
      const { code, message } = SkeinError.from(thrown);
      if (code !== 'program_failed') throw thrown;
      throw new SkeinError('unavailable', `failed to create the interface: ${message}`);
    });
    this.#plugin.plugged(id);
  }

  /**
   * Never fails for the engine: an endpoint that cannot be released now is found later by the
   * search for leftovers.
   */
  async #detach(id: string, network: string): Promise<void> {
    this.#askers.delete(id);
    if (!this.#isConnected) return this.#plugin.postpone(id);
    await this.options.endpoints.tryDetach(id, network);
    this.#plugin.detached(id);
  }

  async #bindPool(poolId: string, deadline: TimeLimit): Promise<void> {
    const engine = await this.#demandCluster();
    if (engine !== undefined) return engine.networks.declared.bindPool(poolId, deadline);
    const message =
      "The agent does not use Docker's socket, so it needs the network's name: use --ipam-opt net=NAME";
    throw new SkeinError('network_not_found', message);
  }
}
