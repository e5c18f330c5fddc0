// Podman as a runtime: asks its API about its containers, and translates its events.

import type { HostEndpoints } from '@skein/agent';
import { elapsed } from '@skein/basics';
import type { NameFeed } from '@skein/resolver';
import { projectNameOf } from '@skein/share';
import { skeinAttachments } from '../containers/container';
import type { Container, ListedContainer } from '../containers/container';
import { namesOnBridges } from '../containers/reports/project-containers';
import type { ContainerEvent, KeptUse, Runtime } from '../containers/runtime';
import type { Needs } from '../needs';
import { ContainerReader } from './container-reader';
import { PodmanRefusal, type PodmanApi, type PodmanEvent } from './podman-api';
import type { Confinement, PodmanContainer } from './podman-container';
import { PodmanEndpoints } from './podman-endpoints';
import { SilentChanges } from './silent-changes';
import type { StartErrors } from './start-errors';

export interface PodmanRuntimeOptions extends Needs<'hostId' | 'time' | 'logger'> {
  readonly api: PodmanApi;
  readonly endpoints: Pick<HostEndpoints, 'side' | 'stopped'>;
  readonly names: Pick<NameFeed, 'useServers'>;
  /** Returns the names of the networks whose name servers Skein's resolver asks. */
  readonly bridges: () => readonly string[];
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
/** Podman's service ends within this time if nobody calls it, and the next call starts another. */
const serviceEndsWithinMs = 30_000;

export class PodmanRuntime implements Runtime<PodmanContainer> {
  readonly mayHangOnPaused = false;
  readonly #endpoints: PodmanEndpoints;
  readonly #reader: ContainerReader;
  readonly #silentChanges: SilentChanges;
  #leftAloneUntilMs = -Infinity;
  #listener: ((event: ContainerEvent) => void) | undefined;

  constructor(private readonly options: PodmanRuntimeOptions) {
    const { hostId, api, endpoints, bridges, confinement, user, time } = options;
    this.#endpoints = new PodmanEndpoints(hostId, user?.uid, endpoints.side);
    const maxContainers = user?.maxContainers ?? Infinity;
    const ofReader = { api, endpoints: this.#endpoints, bridges, confinement, maxContainers };
    this.#reader = new ContainerReader(ofReader);
    this.#silentChanges = new SilentChanges({
      isReplica: (endpointId) => this.#endpoints.isReplica(endpointId),
      findStopping: (ids) => this.#findStopping(ids),
      onChange: (id) => this.#listener?.({ kind: 'changed', id }),
      time,
    });
  }

  /** A call starts Podman's service, which then takes memory. */
  isNeeded(): boolean {
    const { endpoints, startErrors, time } = this.options;
    if (!this.isListening || time.monotonicMs() < this.#leftAloneUntilMs) return false;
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
    if (id !== undefined) return this.#reader.list(plainId(id));
    return this.#silentChanges.prunedBy(() => this.#reader.list());
  }

  /**
   * Returns all containers for a comparison. After a user's `podman system reset`, a service that
   * was running still reads the deleted database. It ends only if nobody calls it.
   */
  async survey(): Promise<ListedContainer[]> {
    const { user, time } = this.options;
    const before = this.#endpoints.ids;
    const containers = await this.list();
    const hasAttached = !before.isDisjointFrom(this.#endpoints.ids);
    const knowsNone = containers.every((listed) => skeinAttachments(listed).length === 0);
    if (user !== undefined && hasAttached && knowsNone && this.isNeeded())
      this.#leftAloneUntilMs = time.monotonicMs() + serviceEndsWithinMs;
    return containers;
  }

  async inspect(id: string): Promise<PodmanContainer | null> {
    const container = await this.#reader.inspect(plainId(id));
    if (container === null) this.#silentChanges.forget(id);
    // The members of a pod are watched together with it.
    if (container === null || container.namespaceOwner !== undefined) return container;
    const endpointIds = this.#endpoints.of(id).map((own) => own.id);
    for (const own of [container, ...(container.pod?.members ?? [])])
      this.#silentChanges.watch(own, endpointIds);
    return container;
  }

  /** With netavark, Podman leaves `--dns` to the network's own name server, and tells no plugin. */
  passSettings(container: PodmanContainer, siblings: readonly ListedContainer[]): void {
    const { names, bridges } = this.options;
    const others = container.attachments.flatMap(({ network, endpoint }) =>
      endpoint ? [] : network,
    );
    const own = others.length > 0 ? bridges().filter((bridge) => others.includes(bridge)) : [];
    const projectNames = Object.keys(namesOnBridges(siblings, own));
    for (const { calledNetns } of skeinAttachments(container).map(({ endpoint }) => endpoint))
      if (calledNetns) names.useServers(calledNetns, container.nameServers, projectNames);
  }

  async failedStarts(): Promise<Container[]> {
    const { startErrors } = this.options;
    // First, so that Podman's answers are newer than each failure.
    const errors = new Map(startErrors.all);
    if (errors.size === 0) return [];
    if (!this.isListening) throw new Error('Podman cannot be asked');
    const failed = withErrors(await this.#reader.idle(), errors);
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
    const stopping = await this.#reader.stoppingAmong(ids.map(plainId));
    return ids.filter((id) => stopping.has(plainId(id)));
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
