// Reports the engine's containers to the registry: their names, their sandboxes, and whether they can serve. An event only says which
// container to inspect, and `EngineLink` regularly asks for all of them, so a missed event is corrected.

import { statSync } from 'node:fs';
import { constants } from 'node:os';
import { isCommitted, type ClusterSide, type Description, type HostEndpoints } from '@skein/agent';
import {
  asksForRetry,
  SkeinError,
  type Readiness,
  type Share,
  type ShareEndpoint,
} from '@skein/contracts';
import { cidrAround, cidrText, parseAddress } from '@skein/ip';
import type { MappedPort } from '@skein/kernel';
import type { Logger } from '@skein/messaging';
import {
  hostnameLabels,
  ignoredOptionsLabels,
  isNamedByCompose,
  nameInNetwork,
  projectNameOf,
  strictness,
} from '@skein/share';
import { report, type Report } from '@skein/problems';
import { listingsField } from '../container-listing';
import { containerReadiness } from '../container-readiness';
import { keepsData } from '../projects/kept-data';
import type { ContainerStandings } from '../projects/container-standings';
import { portLabels, type PublishedPort } from '../services/published-ports';
import { faultsOfPorts } from './bridge/port-faults';
import type { DockerPorts } from './docker-ports';
import {
  engineIdsOf,
  type Container,
  type ContainerSummary,
  type EngineApi,
  type EngineEvent,
} from './engine-api';
import {
  endpointNames,
  localNames,
  type EngineNetwork,
  type Hold,
  type PluginState,
} from './plugin-core';
import { namesOfListed, namesOnBridges, ProjectContainers } from './project-containers';
import type { Sibling } from './project-containers';
import { StopSignals } from './stop-signals';
import { isJobPolicy } from '../restart-policy';
import { settingProblems } from './container-settings';

export interface ContainerReporterOptions extends Pick<DockerPorts, 'sandboxes' | 'time'> {
  readonly hostId: string;
  readonly api: EngineApi;
  readonly describe: ClusterSide['describe'];
  readonly endpoints: Pick<HostEndpoints, 'name'>;
  readonly pluginState: PluginState;
  readonly standings: ContainerStandings;
  /** Saves the plugin's state if it can, and passes it to the resolver. */
  readonly save: () => void;
  /** Undefined until the registry has sent this host its share. */
  readonly share: () => Share | undefined;
  /** An endpoint of this host's share. */
  readonly committed: (endpointId: string) => ShareEndpoint | undefined;
  /** The engine's own bridge, if it exists. */
  readonly bridge?: () => EngineNetwork | undefined;
  /** Called with each running container that was inspected. */
  readonly onRunning: (container: Container) => void;
  readonly onFault: (thrown: unknown) => void;
  readonly logger: Logger;
}

type Attachment = Container['NetworkSettings']['Networks'][number];

/** The engine sends the events of a connect and a pause some milliseconds before it has finished them. */
const finishMs = 25;
const retryMs = 1_000;
const changingActions = /^(start|rename|pause|unpause|kill|die|health_status.*)$/;

export class ContainerReporter {
  readonly #signals = new StopSignals();
  /** The last description that was sent of an endpoint. */
  readonly #sent = new Map<string, string>();
  /** The last warning about the names of an endpoint. */
  readonly #warnings = new Map<string, string>();
  /** By endpoint: what its container's names and settings do not get. */
  readonly #problems = new Map<string, Report[]>();
  /** By endpoint: the guests that are still in its container's former namespace. */
  readonly #leftGuests = new Map<string, Report[]>();
  /** By container. Reports of one container run one after the other, so that an older one never replaces a newer one. */
  readonly #reporting = new Map<string, Promise<void>>();
  /** Containers that were paused when they were last seen. */
  #paused = new Set<string>();
  /** The containers in the network namespace of another, with that one. Proxies get them at its address. */
  #guests = new Map<string, string>();
  readonly #due = new Set<string>();
  readonly #timers = new Map<string, () => void>();
  readonly #projects: ProjectContainers;
  #isStopped = false;

  constructor(private readonly options: ContainerReporterOptions) {
    this.#projects = new ProjectContainers(options.api);
    options.standings.onChange = (containerId) => this.#reportAfter(0, containerId);
  }

  stop(): void {
    this.#isStopped = true;
    for (const cancel of this.#timers.values()) cancel();
  }

  get problems(): Report[] {
    const { holds } = this.options.pluginState;
    return [...this.#problems, ...this.#leftGuests].flatMap(([id, problems]) =>
      holds.has(id) ? problems : [],
    );
  }

  forgetSent(): void {
    this.#sent.clear();
  }

  /** To be called when a container with these labels has been created or removed. */
  projectChanged(labels: Readonly<Record<string, string>>): void {
    const project = projectNameOf({ labels });
    if (project === undefined) return;
    this.#projects.forget();
    for (const id of this.options.standings.containersOf(project)) this.#reportAfter(finishMs, id);
  }

  handle({ Type: type, Action: action, Actor: actor, timeNano }: EngineEvent): void {
    const { container: connected, signal } = actor.Attributes;
    // The engine's client is waiting, but not for the names. Committing them later leaves the CPU to the engine.
    if (type === 'network' && action === 'connect' && connected !== undefined) {
      this.#reportAfter(finishMs, connected);
    }
    if (type !== 'container' || !changingActions.test(action)) return;
    if (action === 'die' && !this.#guests.has(actor.ID)) return;
    const { time } = this.options;
    // The engine repeats its old events. Their age only bounds the wait for an ignored signal.
    const ageMs = Math.max(0, time.wallMs() - timeNano / 1e6);
    if (action === 'kill') this.#signals.note(actor.ID, Number(signal), time.monotonicMs() - ageMs);
    if (action === 'start') this.#signals.started(actor.ID, time.monotonicMs());
    if (action === 'pause') this.#paused.add(actor.ID);
    if (action === 'unpause' || action === 'rename') this.#paused.delete(actor.ID);
    this.#reportAfter(action === 'pause' ? finishMs : 0, actor.ID);
  }

  /** A container that cannot be reported does not keep the others from it. */
  async reportAll(containers: readonly ContainerSummary[]): Promise<void> {
    const { pluginState, onFault } = this.options;
    for (const known of [this.#sent, this.#warnings, this.#problems, this.#leftGuests]) {
      for (const id of known.keys()) if (!pluginState.holds.has(id)) known.delete(id);
    }
    this.#projects.forget();
    this.options.standings.keepOnly(containers.map(namesOfListed));
    this.#signals.forgetOld(this.options.time.monotonicMs());
    this.#paused = new Set(containers.filter(isPaused).map(({ Id }) => Id));
    this.#guests = new Map(
      containers.flatMap(({ Id, HostConfig: { networkOwner } }) =>
        networkOwner === undefined ? [] : [[Id, networkOwner]],
      ),
    );
    for (const container of containers)
      if (this.#isAttached(container)) await this.#report(container.Id).catch(onFault);
    await this.#reportStopped(containers);
  }

  /** As if each had got its stop signal. */
  async reportStopping(containers: readonly ContainerSummary[]): Promise<void> {
    const attached = containers.filter((container) => this.#isAttached(container));
    for (const { Id } of attached)
      this.#signals.note(Id, constants.signals.SIGTERM, this.options.time.monotonicMs());
    await Promise.all(attached.map(({ Id }) => this.#report(Id).catch(this.options.onFault)));
  }

  #reportAfter(delayMs: number, containerId: string): void {
    if (this.#isStopped) return;
    this.#timers.get(containerId)?.();
    const report = (): void => {
      this.#timers.delete(containerId);
      this.#report(containerId).catch((thrown: unknown) => {
        this.options.onFault(thrown);
        if (asksForRetry(SkeinError.from(thrown))) this.#reportAfter(retryMs, containerId);
      });
    };
    this.#timers.set(containerId, this.options.time.after(delayMs, report));
  }

  #report(containerId: string): Promise<void> {
    this.#due.add(containerId);
    const reporting = this.#reporting.get(containerId) ?? this.#reportWhileDue(containerId);
    if (!this.#isStopped) this.#reporting.set(containerId, reporting);
    return reporting;
  }

  async #reportWhileDue(containerId: string): Promise<void> {
    try {
      while (this.#due.delete(containerId) && !this.#isStopped) await this.#inspect(containerId);
    } finally {
      this.#due.delete(containerId);
      this.#reporting.delete(containerId);
    }
  }

  /** Only for running containers: before that, the engine is still setting up the sandbox. */
  async #inspect(containerId: string): Promise<void> {
    const { api, onRunning } = this.options;
    if (this.#paused.has(containerId) && (await this.#reportPaused(containerId))) return;
    const container = await api.container(containerId);
    const owner = container?.HostConfig.networkOwner ?? this.#guests.get(containerId);
    if (owner !== undefined) {
      this.#guests.set(containerId, owner);
      return this.#reportAfter(0, owner);
    }
    if (container?.State.Running !== true) return;
    const { names } = endpointNames({ name: container.Name, labels: container.Config.Labels });
    const isOnSkein = engineIdsOf(container).some((id) => this.#holdOf(id));
    const siblings = isOnSkein ? await this.#projects.of(projectNameOf(names)) : [];
    // First, because the container's queries wait only for its description.
    this.#noteSettings(container, siblings);
    this.#name(container);
    for (const attachment of this.#strictestFirst(container.NetworkSettings.Networks)) {
      const { EndpointID: engineId } = attachment;
      const hold = this.#holdOf(engineId);
      if (hold === undefined) continue;
      await this.#describe(hold, container, attachment, siblings).catch((thrown: unknown) => {
        // Otherwise the container has just left the network.
        if (this.#holdOf(engineId) !== undefined) throw thrown;
      });
    }
    onRunning(container);
    await this.#noteLeftGuests(container);
  }

  /** Invariant (P10): no port of a label opens in one network before a stricter one is known. */
  #strictestFirst(attachments: readonly Attachment[]): Attachment[] {
    const strictnessOf = ({ EndpointID }: Attachment): number => {
      const networkId = this.#holdOf(EndpointID)?.network;
      return strictness(this.options.share()?.networks.find(({ id }) => id === networkId) ?? {});
    };
    return attachments.toSorted((one, other) => strictnessOf(other) - strictnessOf(one));
  }

  /** Last, since the inspection of a guest waits while that one starts. */
  async #noteLeftGuests(owner: Container): Promise<void> {
    const { hostId, share } = this.options;
    const [hold] = owner.NetworkSettings.Networks.flatMap(
      ({ EndpointID }) => this.#holdOf(EndpointID) ?? [],
    );
    if (hold === undefined) return;
    const network = share()?.networks.find(({ id }) => id === hold.network)?.name;
    const guests = await this.#runningGuestsOf(owner);
    const problems = guests
      .filter((guest) => !sharesNamespace(guest, owner))
      .map(({ Name }) => {
        const name = Name.replace(/^\//, '');
        const values = { place: `${name} on ${hostId}`, owner: owner.Name.replace(/^\//, '') };
        return report('sidecar_left', values, { network, name: name.toLowerCase() });
      });
    this.#leftGuests.set(hold.id, problems);
  }

  /** Swarm never starts the container of a task again, so nothing is kept for it. */
  #name(container: Container): void {
    const { Id: id, Config: config, NetworkSettings: settings } = container;
    const name = container.Name.replace(/^\//, '');
    const isJob = isJobPolicy(container.HostConfig.restartPolicy);
    if (config.Labels['com.docker.swarm.task.id'] !== undefined) return;
    for (const { EndpointID, NetworkID, IPAMConfig: asked } of settings.Networks) {
      const hold = this.#holdOf(EndpointID);
      if (hold === undefined) continue;
      const hasOtherIpam =
        this.options.pluginState.bindings.get(NetworkID)?.claims ?? hold.isClaimed;
      const isFixed = Boolean(asked?.IPv4Address || asked?.IPv6Address || hasOtherIpam);
      const { yieldsRoute } = hold;
      this.options.endpoints.name(hold.id, { name, id, isFixed, isJob, yieldsRoute });
    }
  }

  #noteSettings(
    { NetworkSettings: { Networks, Ports }, HostConfig }: Container,
    siblings: readonly Sibling[],
  ): void {
    const { pluginState, save } = this.options;
    const others = Networks.filter(({ EndpointID }) => this.#holdOf(EndpointID) === undefined);
    const bridges = others.map(({ network }) => network);
    const settings = {
      dns: HostConfig.dns ?? [],
      hasOtherNetworks: others.length > 0,
      otherSubnets: others.flatMap(subnetsOf),
      ownNames: namesOnBridges(siblings, bridges),
    };
    for (const { EndpointID: engineId, NetworkID, network, Links, GwPriority = 0 } of Networks) {
      const hold = this.#holdOf(engineId);
      if (hold === undefined) continue;
      const { isInternal } = pluginState.bindings.get(NetworkID) ?? hold;
      const next = {
        ...hold,
        localNames: localNames(network, Links ?? []),
        gatewayRank: { priority: GwPriority, network },
        isInternal,
        settings,
        mappedPorts: Ports.length > 0 ? Ports.flatMap(mappedPortOf) : undefined,
      };
      if (JSON.stringify(next) === JSON.stringify(hold)) continue;
      pluginState.put(next);
      save();
    }
  }

  /**
   * Docker 20.10 does not answer an inspection while a container is paused in the middle of its health check. It still lists it. Returns
   * false if the container must be inspected: it runs again, or its names were never sent.
   */
  async #reportPaused(containerId: string): Promise<boolean> {
    const { hostId: host, api, describe, committed } = this.options;
    const [listed] = await api.containers(containerId);
    if (listed === undefined || !isPaused(listed)) return false;
    const holds = engineIdsOf(listed).flatMap((id) => this.#holdOf(id) ?? []);
    if (holds.some(({ id }) => committed(id)?.sandbox === undefined)) return false;
    for (const { id: endpointId, network } of holds) {
      const unready = committed(endpointId)?.unready;
      if (unready === 'paused' || unready === 'stopping') continue;
      this.#sent.delete(endpointId);
      await describe({ host, network, endpointId, readiness: 'paused' });
    }
    return true;
  }

  async #describe(
    hold: Hold,
    container: Container,
    attachment: Attachment,
    siblings: readonly Sibling[],
  ): Promise<void> {
    const { hostId: host, describe, committed, share, sandboxes } = this.options;
    const { Id: id, Name: name, Config: config } = container;
    const aliases = [...(attachment.Aliases ?? []), ...(attachment.DNSNames ?? [])];
    const { names, refused } = endpointNames({ name, aliases, labels: config.Labels });
    // The engine's mount if it is visible here, else the namespace of the container's process.
    const paths = [container.NetworkSettings.SandboxKey, `/proc/${container.State.Pid}/ns/net`];
    const netns = paths.find(sandboxes.isNamespace);
    const network = share()?.networks.find((each) => each.id === hold.network);
    const place = `${name.replace(/^\//, '')} on ${host}`;
    const unusable = refused.map((text) => report('name_unusable', { place, name: text }));
    const subject = { network: network?.name, name: names.service ?? names.name };
    const problems = [...unusable, ...settingProblems(container, place)];
    const ofSubject = problems.map((problem) => ({ ...problem, ...subject }));
    this.#problems.set(hold.id, ofSubject);
    const guests = network?.discovery === true ? await this.#readyGuestsOf(container) : [];
    const ignored = attachment.IPAMConfig?.LinkLocalIPs?.length ? ['--link-local-ip'] : [];
    if (network && !network.internal && !hold.isInternal)
      ignored.push(...faultsOfPorts(container, network, this.options.bridge?.()));
    const labels = {
      ...names.labels,
      ...hostnameLabels(config.Hostname),
      ...portLabels(container.NetworkSettings.Ports),
    };
    const standing = this.options.standings.labelsOf({
      ...names,
      labels,
      endpointId: hold.id,
      networkId: hold.network,
      containerId: id,
      keepsData: keepsData(container.Mounts),
      siblings,
    });
    const description: Description = {
      host,
      network: hold.network,
      endpointId: hold.id,
      ...names,
      // Otherwise a container that gets an unusable name would keep its former one.
      name: nameInNetwork(names.name, { ...labels, ...standing }) ?? `ep-${hold.id.slice(0, 8)}`,
      labels: { ...labels, ...standing, ...ignoredOptionsLabels(ignored) },
      container: { runtime: 'docker', id },
      ...(netns && { sandbox: { netns } }),
      // With the names, so that a backend's first connections show their clients.
      ...(await sandboxes.routesField(network, netns, hold.mac)),
      readiness: this.#readinessOf(container, hold),
      ...listingsField(network, committed(hold.id), [container, ...guests], attachment.network),
    };
    const text = JSON.stringify(description);
    const endpoint = committed(hold.id);
    // The store may have lost a description, as in a restore.
    const isKept = endpoint === undefined || isCommitted(description, endpoint);
    if (isKept && this.#sent.get(hold.id) === text) return;
    this.#sent.delete(hold.id);
    const taken = await describe(description);
    this.#sent.set(hold.id, text);
    this.#warn(hold, name, {
      taken: isNamedByCompose({ ...names, name: names.name ?? '' })
        ? []
        : taken.filter((each) => each.name === names.name),
      refused,
    });
  }

  /** One that has started before the owner's last start is still in its former namespace. */
  async #readyGuestsOf(owner: Container): Promise<Container[]> {
    return (await this.#runningGuestsOf(owner)).filter(
      (guest) => this.#readinessOf(guest) === 'ready' && sharesNamespace(guest, owner),
    );
  }

  /** Leaves out the paused ones, whose inspection may hang. */
  async #runningGuestsOf(owner: Container): Promise<Container[]> {
    const ids = [...this.#guests].flatMap(([guest, id]) =>
      id === owner.Id && !this.#paused.has(guest) ? guest : [],
    );
    const guests = await Promise.all(ids.toSorted().map((id) => this.options.api.container(id)));
    return guests.filter((guest) => guest !== null).filter((guest) => guest.State.Running);
  }

  #readinessOf(container: Container, hold?: Hold): Readiness {
    const { Id: id, State: state, Config: config } = container;
    const nowMs = this.options.time.monotonicMs();
    if (hold && this.options.committed(hold.id)?.unready === 'stopping')
      this.#signals.resume(id, nowMs);
    return containerReadiness({
      isPaused: state.Paused,
      isStopping: this.#signals.isStopping(container, nowMs),
      health: state.Health?.Status,
      labels: config.Labels,
    });
  }

  /**
   * An engine that was killed has not released the endpoints of its containers. They stay while its
   * networks list them.
   */
  async #reportStopped(containers: readonly ContainerSummary[]): Promise<void> {
    const { hostId: host, api, describe, pluginState, committed } = this.options;
    const described = [...pluginState.holds.values()].filter(({ id }) => {
      const endpoint = committed(id);
      return endpoint?.sandbox !== undefined && endpoint.unready !== 'stopped';
    });
    const suspects = withoutContainer(described, containers);
    if (suspects.length === 0) return;
    // A container may have started since the first list.
    for (const { id: endpointId, network } of withoutContainer(suspects, await api.containers())) {
      if (!pluginState.holds.has(endpointId)) continue;
      await describe({ host, network, endpointId, readiness: 'stopped' });
    }
  }

  #warn(
    { id }: Hold,
    container: string,
    { taken, refused }: { readonly taken: readonly object[]; readonly refused: readonly string[] },
  ): void {
    const { logger } = this.options;
    const warning = JSON.stringify({ taken, refused });
    if (this.#warnings.get(id) === warning) return;
    this.#warnings.set(id, warning);
    if (taken.length > 0) {
      logger.warn({ container, taken }, 'another endpoint has the name of a container too');
    }
    if (refused.length > 0) {
      logger.warn({ container, refused }, 'names of a container cannot be resolved');
    }
  }

  #isAttached(container: ContainerSummary): boolean {
    return isRunning(container) && engineIdsOf(container).some((id) => this.#holdOf(id));
  }

  #holdOf(engineId: string): Hold | undefined {
    return engineId === '' ? undefined : this.options.pluginState.byEngineId(engineId);
  }
}

function isRunning({ State: state }: ContainerSummary): boolean {
  return state === 'running' || state === 'paused';
}

function isPaused({ State: state }: ContainerSummary): boolean {
  return state === 'paused';
}

function withoutContainer(holds: readonly Hold[], containers: readonly ContainerSummary[]): Hold[] {
  const used = new Set(containers.filter(isRunning).flatMap(engineIdsOf));
  return holds.filter(({ engineId }) => engineId !== undefined && !used.has(engineId));
}

function sharesNamespace(guest: Container, owner: Container): boolean {
  const inodeOf = ({ State }: Container): number => statSync(`/proc/${State.Pid}/ns/net`).ino;
  try {
    return inodeOf(guest) === inodeOf(owner);
  } catch {
    // An agent that cannot see the engine's processes has only the times of their starts.
    return Date.parse(guest.State.StartedAt) >= Date.parse(owner.State.StartedAt);
  }
}

function mappedPortOf(mapping: PublishedPort): MappedPort | [] {
  const { hostAddress, protocol, hostPort: port, containerPort: targetPort } = mapping;
  if (protocol !== 'tcp' && protocol !== 'udp') return [];
  return { address: hostAddress || '0.0.0.0', protocol, port, targetPort };
}

function subnetsOf(attachment: Attachment): string[] {
  const addresses = [
    [attachment.IPAddress, attachment.IPPrefixLen],
    [attachment.GlobalIPv6Address, attachment.GlobalIPv6PrefixLen],
  ] as const;
  return addresses.flatMap(([text = '', length]) => {
    const parsed = parseAddress(text);
    return parsed.ok && length ? cidrText(cidrAround(parsed.value, length)) : [];
  });
}
