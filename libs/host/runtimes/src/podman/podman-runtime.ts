// Podman as a runtime: asks its API about its containers, and translates its events.

import type { HostEndpoints } from '@skein/agent';
import { elapsed } from '@skein/basics';
import type { NameFeed } from '@skein/resolver';
import { projectNameOf } from '@skein/share';
import { isAlive, skeinAttachments } from '../containers/container';
import type { Container, ListedContainer } from '../containers/container';
import type { ContainerEvent, KeptUse, Runtime } from '../containers/runtime';
import type { Needs } from '../needs';
import { Inspections } from './inspections';
import { PodmanRefusal, type ContainerSummary, type Inspection } from './podman-api';
import type { PodmanApi, PodmanEvent } from './podman-api';
import { containerOf, listedContainerOf, namespaceOwnerOf, networksOf } from './podman-container';
import type { Confinement, Observed, PodmanContainer } from './podman-container';
import { PodmanEndpoints } from './podman-endpoints';
import { SilentChanges } from './silent-changes';
import type { StartErrors } from './start-errors';

export interface PodmanRuntimeOptions extends Needs<'hostId' | 'time' | 'logger'> {
  readonly api: PodmanApi;
  readonly endpoints: Pick<HostEndpoints, 'side' | 'stopped'>;
  readonly names: Pick<NameFeed, 'useServers'>;
  readonly startErrors: StartErrors;
  readonly confinement: Confinement;
  /** Absent: it is root's Podman. */
  readonly user?: PodmanUser | undefined;
}

export interface PodmanUser {
  readonly uid: number;
  readonly maxContainers: number;
  /** False while the user has no session, and so no Podman. */
  isPresent(): boolean;
}

const kindsOfActions: ReadonlyMap<string, ContainerEvent['kind']> = new Map([
  ['create', 'created'],
  ['start', 'started'],
  ['restore', 'started'],
  ['connect', 'connected'],
  ['rename', 'renamed'],
  ['pause', 'paused'],
  ['unpause', 'resumed'],
  ['health_status', 'changed'],
  ['update', 'changed'],
  ['disconnect', 'disconnected'],
  ['died', 'ended'],
  ['remove', 'removed'],
]);
/** Each attempt to follow the events compares all containers, which takes a tenth of this. */
const pauseMsPerContainer = 100;
const shortIdLength = 12;

export class PodmanRuntime implements Runtime<PodmanContainer> {
  readonly mayHangOnPaused = false;
  readonly #endpoints: PodmanEndpoints;
  readonly #inspections: Inspections;
  readonly #silentChanges: SilentChanges;
  /** By Podman's id: the container whose network namespace one uses. That never changes. */
  readonly #owners = new Map<string, string | undefined>();
  #listener: ((event: ContainerEvent) => void) | undefined;

  constructor(private readonly options: PodmanRuntimeOptions) {
    const { hostId, api, endpoints, user, time } = options;
    this.#endpoints = new PodmanEndpoints(hostId, user?.uid, endpoints.side);
    this.#inspections = new Inspections(api, user?.maxContainers ?? Infinity);
    this.#silentChanges = new SilentChanges({
      isReplica: (endpointId) => this.#endpoints.isReplica(endpointId),
      findStopping: (ids) => this.#findStopping(ids),
      onChange: (id) => this.#listener?.({ kind: 'changed', id }),
      time,
    });
  }

  /** A call starts Podman's service, which then takes memory. */
  isNeeded(): boolean {
    const { endpoints, startErrors } = this.options;
    if (!this.isListening) return false;
    const hasKept = (): boolean => endpoints.stopped.some((use) => this.keeps(use));
    return startErrors.all.size > 0 || this.#endpoints.ids.size > 0 || hasKept();
  }

  get isListening(): boolean {
    const { api, user } = this.options;
    return api.exists && user?.isPresent() !== false;
  }

  endpoints(): ReadonlySet<string> {
    return this.#endpoints.ids;
  }

  keeps({ id, container }: KeptUse): boolean {
    return container?.isListed === true && this.#endpoints.isOwn(id);
  }

  async follow(listener: (event: ContainerEvent) => void, signal: AbortSignal): Promise<void> {
    const { api, time, logger } = this.options;
    const beganAtMs = time.monotonicMs();
    this.#listener = listener;
    try {
      for await (const given of api.events(signal)) {
        const event = this.#eventOf(given);
        if (event !== undefined) listener(event);
      }
    } catch (thrown) {
      if (signal.aborted) return this.#silentChanges.forgetAll();
      if (!(thrown instanceof PodmanRefusal)) throw thrown;
      // With `events_logger = "none"`, the comparisons find all changes.
      logger.debug({ fault: thrown.message }, 'Podman sends no events');
    }
    const nextAtMs = beganAtMs + this.#endpoints.ids.size * pauseMsPerContainer;
    await elapsed(time, Math.max(0, nextAtMs - time.monotonicMs()));
  }

  list(id?: string): Promise<ListedContainer[]> {
    if (id !== undefined) return this.#list({ id: [plainId(id)] });
    return this.#silentChanges.prunedBy(async () => {
      const containers = await this.#list({});
      const ids = new Set(containers.map((container) => plainId(container.id)));
      for (const known of this.#owners.keys()) if (!ids.has(known)) this.#owners.delete(known);
      this.#inspections.keepOnly(ids);
      return containers;
    });
  }

  async inspect(id: string): Promise<PodmanContainer | null> {
    const inspection = await this.#inspections.of(plainId(id));
    if (inspection?.Id !== plainId(id)) {
      this.#silentChanges.forget(id);
      return null;
    }
    const pod = await this.#podOf(inspection);
    const observed = this.#observed(inspection.Id);
    const isAttached = observed.endpoints.length > 0;
    const withNameServer = isAttached ? await this.#networksWithNameServer(inspection) : [];
    const container = containerOf(inspection, { ...observed, pod, withNameServer });
    const endpointIds = this.#endpoints.of(container.namespaceOwner ?? id).map((own) => own.id);
    for (const own of [container, ...(pod?.members ?? [])])
      this.#silentChanges.watch(own, endpointIds);
    return container;
  }

  /** With netavark, Podman leaves `--dns` to the network's own name server, and tells no plugin. */
  passSettings(container: PodmanContainer): void {
    for (const { endpoint } of skeinAttachments(container))
      if (endpoint.calledNetns)
        this.options.names.useServers(endpoint.calledNetns, container.nameServers);
  }

  async failedStarts(): Promise<Container[]> {
    const { startErrors } = this.options;
    // First, so that Podman's answers are newer than each failure.
    const errors = new Map(startErrors.all);
    if (errors.size === 0) return [];
    if (!this.isListening) throw new Error('Podman cannot be asked');
    const idle: PodmanContainer[] = [];
    for (const { id } of (await this.list()).filter((listed) => !isAlive(listed))) {
      this.#inspections.forgetRun(plainId(id));
      const container = await this.inspect(id);
      if (container !== null) idle.push(container);
    }
    const failed = withErrors(idle, errors);
    const ids = new Set(failed.map(({ id }) => plainId(id)));
    for (const [id, error] of errors)
      if (!ids.has(id) && startErrors.all.get(id) === error) startErrors.forget(id);
    return failed;
  }

  async start({ id: fullId, failedStart }: Container): Promise<boolean> {
    const { api, startErrors } = this.options;
    const id = plainId(fullId);
    const before = startErrors.all.get(id);
    if (failedStart?.cause !== 'dependency' && before !== failedStart) return false;
    try {
      await api.start(id);
      if (startErrors.all.get(id) === before) startErrors.forget(id);
      return true;
    } catch (thrown) {
      // If the plugin has refused the start, it has noted its own error.
      const isNoted = ![before, undefined].includes(startErrors.all.get(id));
      if (thrown instanceof PodmanRefusal && !isNoted) startErrors.note(id, thrown.message);
      throw thrown;
    }
  }

  async close(): Promise<void> {
    this.#silentChanges.forgetAll();
    this.options.api.close();
  }

  #eventOf({ Type, Action, Actor, HealthStatus }: PodmanEvent): ContainerEvent | undefined {
    const { confinement } = this.options;
    const kind = kindsOfActions.get(Action);
    const id = confinement.name(Actor.ID);
    // The event of a connect has the type `network`, and the id of the container.
    const isOfContainer = Type === 'container' || kind === 'connected' || kind === 'disconnected';
    if (kind === undefined || !isOfContainer) return undefined;
    if (Action === 'health_status' && !this.#silentChanges.isNewHealth(id, HealthStatus))
      return undefined;
    if (kind === 'ended' || kind === 'removed') this.#silentChanges.forget(id);
    return { kind, id, project: projectNameOf({ labels: confinement.labels(Actor.Attributes) }) };
  }

  async #findStopping(ids: readonly string[]): Promise<string[]> {
    // Older releases of Podman compile each value of a filter once for each container.
    const anyOfThem = ids.map((id) => id.slice(0, shortIdLength)).join('|');
    const stopping = new Set<string>();
    for (const { Id: id, State: state } of await this.#summaries({ id: [anyOfThem] }))
      if (state === 'stopping') stopping.add(id);
    return ids.filter((id) => stopping.has(plainId(id)));
  }

  async #list(by: Record<string, string[]>): Promise<ListedContainer[]> {
    const containers: ListedContainer[] = [];
    for (const summary of await this.#summaries(by)) {
      const ownerId = await this.#ownerOf(summary);
      containers.push(listedContainerOf(summary, ownerId, this.#observed(summary.Id)));
    }
    return containers;
  }

  async #summaries(by: Record<string, string[]>): Promise<ContainerSummary[]> {
    const { api, user } = this.options;
    const summaries = await api.containers(by);
    if (user === undefined || summaries.length <= user.maxContainers) return summaries;
    throw new Error(`the user ${user.uid} has more than ${user.maxContainers} containers`);
  }

  #observed(id: string): Observed {
    const { confinement } = this.options;
    return { confinement, endpoints: this.#endpoints.of(confinement.name(id)) };
  }

  /** The list does not tell it. Only a container without a network of its own can be a guest. */
  async #ownerOf(summary: ContainerSummary): Promise<string | undefined> {
    const { Id: id, State: state, Networks: networks } = summary;
    const mayBeGuest = !networks?.length && (state === 'running' || state === 'paused');
    if (mayBeGuest && !this.#owners.has(id)) {
      const inspection = await this.#inspections.of(id, summary);
      this.#owners.set(id, inspection ? namespaceOwnerOf(inspection) : undefined);
    }
    return this.#owners.get(id);
  }

  /** Returns undefined unless the container holds the namespaces of a pod. */
  async #podOf({ Id: holderId, IsInfra: isInfra, Pod: podId }: Inspection) {
    if (!isInfra) return undefined;
    const summaries = await this.#summaries({ pod: [podId] });
    const members: PodmanContainer[] = [];
    for (const summary of summaries.filter(({ Id }) => Id !== holderId)) {
      const inspection = await this.#inspections.of(summary.Id, summary);
      const facts = { ...this.#observed(summary.Id), pod: undefined, withNameServer: [] };
      if (inspection !== null) members.push(containerOf(inspection, facts));
    }
    return { name: summaries[0]?.PodName ?? '', members };
  }

  async #networksWithNameServer(inspection: Inspection): Promise<string[]> {
    const networks = networksOf(inspection).map(([name]) => name);
    const found: string[] = [];
    for (const name of networks.length < 2 ? [] : networks)
      if (await this.options.api.hasNameServer(name)) found.push(name);
    return found;
  }
}

/** The id of a rootless user's container ends in the user's domain. */
export function plainId(id: string): string {
  return id.replace(/\..*/s, '');
}

/**
 * Returns the containers that Podman would run, and that have an error or depend on one that has.
 * Podman starts any container for another that depends on it, as in a pod.
 */
function withErrors(idle: readonly PodmanContainer[], errors: StartErrors['all']): Container[] {
  const meantToRun = idle.filter((own) => own.hasRestartPolicy && !own.isStoppedByUser);
  const ids = new Set(meantToRun.flatMap(({ id, dependencies }) => [id, ...dependencies]));
  const refused = idle.flatMap((container) => {
    const failedStart = errors.get(plainId(container.id));
    const isWanted = failedStart !== undefined && ids.has(container.id);
    return isWanted ? { ...container, hasRestartPolicy: true, failedStart } : [];
  });
  const dependents = meantToRun.flatMap((container): Container | [] => {
    const awaited = refused.find(({ id }) => container.dependencies.includes(id));
    if (awaited === undefined || errors.has(plainId(container.id))) return [];
    const { error } = awaited.failedStart;
    return { ...container, failedStart: { cause: 'dependency', error, awaited: awaited.id } };
  });
  return [...refused, ...dependents];
}
