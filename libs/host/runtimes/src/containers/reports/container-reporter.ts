// Reports the containers of one runtime to the registry: their names, their sandboxes, and whether
// they can serve. It finds the moment and asks the runtime. description.ts decides what is said.

import { isCommitted, type ClusterSide, type TakenName } from '@skein/agent';
import { asksForRetry, SkeinError, type ShareNetwork } from '@skein/contracts';
import type { Report } from '@skein/problems';
import { isNamedByCompose, publishLabel, strictness } from '@skein/share';
import type { Needs } from '../../needs';
import { isAlive, skeinAttachments } from '../container';
import type { Container, ListedContainer, SkeinAttachment } from '../container';
import type { ContainerEvent, Runtime } from '../runtime';
import type { Sandboxes } from '../sandboxes';
import type { TaskErrors } from '../task-errors';
import { containerProblems } from './container-problems';
import { descriptionOf, knownContainerOf, namesIn } from './description';
import { ProjectContainers } from './project-containers';

export interface ContainerReporterOptions<Inspected extends Container> extends Needs<
  'hostId' | 'endpoints' | 'time' | 'logger'
> {
  readonly runtime: Runtime<Inspected>;
  readonly describe: ClusterSide['describe'];
  readonly sandboxes: Sandboxes;
  readonly errors: TaskErrors;
  /** Is called when the registry has the names of a container that runs. */
  readonly onDescribed?: (container: Container) => void;
}

/** What the reporter remembers of an endpoint. */
interface Reported {
  readonly containerId: string;
  readonly project: string | undefined;
  /** The last description that was sent. */
  sent?: string | undefined;
  /** The last warning about its names. */
  warning?: string;
}

/** Docker sends the events of a connect and a pause some milliseconds before it has finished. */
const finishMs = 25;
const retryMs = 1_000;

export class ContainerReporter<Inspected extends Container = Container> {
  /** By the endpoint's id. */
  readonly #reported = new Map<string, Reported>();
  /** By the endpoint's id. It has only the endpoints with problems. */
  readonly #problems = new Map<string, Report[]>();
  /** The reports of one container run in order, so that an older one never replaces a newer one. */
  readonly #reporting = new Map<string, Promise<void>>();
  readonly #due = new Set<string>();
  readonly #timers = new Map<string, () => void>();
  /** The containers that were paused when they were last seen. */
  #paused = new Set<string>();
  /** The owner of each guest's network namespace. */
  #owners = new Map<string, string>();
  readonly #projects: ProjectContainers;
  #isStopped = false;

  constructor(private readonly options: ContainerReporterOptions<Inspected>) {
    this.#projects = new ProjectContainers(options.runtime);
  }

  get problems(): Report[] {
    const { committed } = this.options.endpoints.side;
    return [...this.#problems].flatMap(([id, problems]) => (committed(id) ? problems : []));
  }

  stop(): void {
    this.#isStopped = true;
    for (const cancel of this.#timers.values()) cancel();
  }

  forgetSent(): void {
    for (const reported of this.#reported.values()) reported.sent = undefined;
  }

  /** Whether the container has had an endpoint that its runtime has not detached yet. */
  isAttached(containerId: string): boolean {
    const attached = this.options.runtime.endpoints();
    return this.#reported
      .entries()
      .some(([id, reported]) => reported.containerId === containerId && attached.has(id));
  }

  handle(event: ContainerEvent): void {
    const { id } = event;
    switch (event.kind) {
      case 'created':
      case 'removed':
        return this.#projectChanged(event.project);
      case 'connected':
        // The runtime's client is waiting, but not for the names. The delay leaves it the CPU.
        return this.#reportAfter(finishMs, id);
      case 'paused':
        this.#paused.add(id);
        return this.#reportAfter(finishMs, id);
      case 'resumed':
      case 'renamed':
        this.#paused.delete(id);
        return this.#reportAfter(0, id);
      case 'started':
      case 'changed':
        return this.#reportAfter(0, id);
      case 'ended':
        // Most runtimes have detached the container by now.
        if (this.#owners.has(id) || this.isAttached(id)) this.#reportAfter(0, id);
        return;
      case 'disconnected':
        return;
    }
  }

  /** Takes all containers of the runtime. One that cannot be reported does not stop the others. */
  async reportAll(containers: readonly ListedContainer[]): Promise<void> {
    const { runtime, errors } = this.options;
    const attached = runtime.endpoints();
    for (const known of [this.#reported, this.#problems])
      for (const id of known.keys()) if (!attached.has(id)) known.delete(id);
    this.#projects.forget();
    this.#paused = new Set(containers.flatMap(({ id, state }) => (state === 'paused' ? id : [])));
    this.#owners = new Map(
      containers.flatMap(({ id, namespaceOwner }) =>
        namespaceOwner ? [[id, namespaceOwner]] : [],
      ),
    );
    // A container may be removed before its inspection, and leave its endpoints behind.
    for (const listed of containers)
      for (const { endpoint } of skeinAttachments(listed)) this.#reportedOf(endpoint.id, listed);
    let hasFailed = false;
    for (const { id } of containers.filter((listed) => skeinAttachments(listed).length > 0))
      await this.report(id).catch((thrown: unknown) => {
        hasFailed = true;
        errors.failed('names', thrown);
      });
    if (!hasFailed) errors.succeeded('names');
  }

  /** Resolves when the registry has what the runtime says about the container now. */
  report(containerId: string): Promise<void> {
    this.#due.add(containerId);
    const reporting = this.#reporting.get(containerId) ?? this.#reportWhileDue(containerId);
    if (!this.#isStopped) this.#reporting.set(containerId, reporting);
    return reporting;
  }

  /** Tells that the containers of these endpoints cannot serve, unless the share has that. */
  async reportUnready(
    endpoints: readonly { readonly id: string; readonly networkId: string }[],
    readiness: 'paused' | 'stopped',
  ): Promise<void> {
    const { hostId: host, describe } = this.options;
    for (const { id: endpointId, networkId: network } of endpoints) {
      const { sandbox, unready } = this.options.endpoints.side.committed(endpointId) ?? {};
      const isToldEnough =
        unready === readiness || (readiness === 'paused' && unready === 'stopping');
      if (sandbox === undefined || isToldEnough) continue;
      const reported = this.#reported.get(endpointId);
      if (reported !== undefined) reported.sent = undefined;
      await this.#unlessDetached(endpointId, describe({ host, network, endpointId, readiness }));
    }
  }

  #projectChanged(project: string | undefined): void {
    if (project === undefined) return;
    this.#projects.forget();
    // Their queries depend on the names that the project has on its runtime's own networks.
    for (const { containerId, project: own } of this.#reported.values())
      if (own === project) this.#reportAfter(finishMs, containerId);
  }

  #reportAfter(delayMs: number, containerId: string): void {
    if (this.#isStopped) return;
    this.#timers.get(containerId)?.();
    const report = (): void => {
      this.#timers.delete(containerId);
      this.report(containerId).catch((thrown: unknown) => {
        this.options.errors.failed('names', thrown);
        if (asksForRetry(SkeinError.from(thrown))) this.#reportAfter(retryMs, containerId);
      });
    };
    this.#timers.set(containerId, this.options.time.after(delayMs, report));
  }

  async #reportWhileDue(containerId: string): Promise<void> {
    try {
      while (this.#due.delete(containerId) && !this.#isStopped) await this.#inspect(containerId);
    } finally {
      this.#due.delete(containerId);
      this.#reporting.delete(containerId);
    }
  }

  async #inspect(containerId: string): Promise<void> {
    const { runtime, endpoints } = this.options;
    if (this.#mayHang(containerId) && (await this.#reportPaused(containerId))) return;
    const container = await runtime.inspect(containerId);
    const owner = container?.namespaceOwner ?? this.#owners.get(containerId);
    if (owner !== undefined) {
      this.#owners.set(containerId, owner);
      return this.#reportAfter(0, owner);
    }
    const attachments = container === null ? [] : skeinAttachments(container);
    if (container === null || attachments.length === 0) return;
    if (container.state === 'created') this.#reportAfter(retryMs, containerId);
    else if (!isAlive(container))
      return this.reportUnready(
        attachments.map(({ endpoint }) => endpoint),
        'stopped',
      );
    const siblings = await this.#projects.of(container.project);
    // First, because the container's queries wait only for its description.
    runtime.passSettings(container, siblings);
    for (const attachment of attachments) {
      const known = knownContainerOf(container, attachment);
      if (known !== undefined) endpoints.name(attachment.endpoint.id, known);
    }
    for (const attachment of this.#strictestFirst(attachments)) {
      const described = this.#describe(container, attachment);
      await this.#unlessDetached(attachment.endpoint.id, described);
    }
    this.options.onDescribed?.(container);
    await this.#noteProblems(container, attachments);
  }

  #mayHang(containerId: string): boolean {
    return this.options.runtime.mayHangOnPaused && this.#paused.has(containerId);
  }

  /** Returns false if the container must be inspected: it runs again, or it was never described. */
  async #reportPaused(containerId: string): Promise<boolean> {
    const { runtime, endpoints } = this.options;
    const [listed] = await runtime.list(containerId);
    if (listed?.state !== 'paused') return false;
    if (listed.namespaceOwner !== undefined) this.#reportAfter(0, listed.namespaceOwner);
    const own = skeinAttachments(listed).map(({ endpoint }) => endpoint);
    if (own.some(({ id }) => endpoints.side.committed(id)?.sandbox === undefined)) return false;
    await this.reportUnready(own, 'paused');
    return true;
  }

  /** Invariant (P10): no port of a label opens in one network before a stricter one is known. */
  #strictestFirst(attachments: readonly SkeinAttachment[]): SkeinAttachment[] {
    const strictnessOf = (attachment: SkeinAttachment): number =>
      strictness(this.#networkOf(attachment) ?? {});
    return attachments.toSorted((one, other) => strictnessOf(other) - strictnessOf(one));
  }

  async #describe(container: Container, attachment: SkeinAttachment): Promise<void> {
    const { hostId: host, endpoints, describe, sandboxes } = this.options;
    const { id, mac, calledNetns = container.netns } = attachment.endpoint;
    const network = this.#networkOf(attachment);
    const running = network?.discovery === true ? await this.#runningGuestsOf(container) : [];
    const guests = running.filter((guest) => sandboxes.areShared(guest, container));
    // With the names, so that a backend's first connections show their clients.
    const isPublished = publishLabel in container.names.labels;
    const routes = await sandboxes.routesField(network, calledNetns, mac, { isPublished });
    const committed = endpoints.side.committed(id);
    const facts = { host, network, committed, guests };
    const description = { ...descriptionOf(container, attachment, facts), ...routes };
    const text = JSON.stringify(description);
    const reported = this.#reportedOf(id, container);
    // The store may have lost a description, as in a restore.
    const isKept = committed === undefined || isCommitted(description, committed);
    if (isKept && reported.sent === text) return;
    reported.sent = undefined;
    const taken = await describe(description);
    reported.sent = text;
    this.#warn(reported, container, attachment, taken);
  }

  /** This comes last, since the inspection of a guest waits while that guest starts. */
  async #noteProblems(container: Container, attachments: SkeinAttachment[]): Promise<void> {
    const { hostId, sandboxes } = this.options;
    const guests = await this.#runningGuestsOf(container);
    const left = guests.filter((guest) => !sandboxes.areShared(guest, container));
    for (const attachment of attachments) {
      const leftGuests = attachment === attachments[0] ? left : [];
      const facts = { hostId, network: this.#networkOf(attachment)?.name, leftGuests };
      const problems = containerProblems(container, attachment, facts);
      if (problems.length > 0) this.#problems.set(attachment.endpoint.id, problems);
      else this.#problems.delete(attachment.endpoint.id);
    }
  }

  /** Leaves out the members of its pod, and the guests whose inspection may hang. */
  async #runningGuestsOf({ id: ownerId, pod }: Container): Promise<Container[]> {
    const isMember = (guestId: string): boolean =>
      pod?.members.some(({ id }) => id === guestId) === true;
    const ids = [...this.#owners].flatMap(([guest, owner]) =>
      owner === ownerId && !this.#mayHang(guest) && !isMember(guest) ? guest : [],
    );
    const guests = await Promise.all(ids.toSorted().map((id) => this.options.runtime.inspect(id)));
    return guests.flatMap((guest) => (guest !== null && isAlive(guest) ? guest : []));
  }

  #warn(
    reported: Reported,
    container: Container,
    attachment: SkeinAttachment,
    allTaken: readonly TakenName[],
  ): void {
    const { logger } = this.options;
    const { names, refused } = namesIn(container, attachment);
    const isChosen = !isNamedByCompose({ ...names, name: names.name ?? '' });
    const taken = allTaken.filter(({ name }) => isChosen && name === names.name);
    const warning = JSON.stringify({ taken, refused });
    if (reported.warning === warning) return;
    reported.warning = warning;
    const about = { container: container.name };
    if (taken.length > 0)
      logger.warn({ ...about, taken }, 'another endpoint has the name of a container too');
    if (refused.length > 0)
      logger.warn({ ...about, refused }, 'names of a container cannot be resolved');
  }

  /** A description fails if its container has just left the network. That is no error. */
  async #unlessDetached(endpointId: string, described: Promise<unknown>): Promise<void> {
    await described.catch((thrown: unknown) => {
      const isGone = SkeinError.from(thrown).code === 'endpoint_not_found';
      if (!isGone && this.options.runtime.endpoints().has(endpointId)) throw thrown;
    });
  }

  #reportedOf(endpointId: string, { id, project }: ListedContainer): Reported {
    return this.#reported.getOrInsert(endpointId, { containerId: id, project });
  }

  #networkOf({ endpoint }: SkeinAttachment): ShareNetwork | undefined {
    return this.options.endpoints.side.share().networks.find(({ id }) => id === endpoint.networkId);
  }
}
