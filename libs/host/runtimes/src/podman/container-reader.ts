// Asks Podman for its containers, and returns their values. It inspects no more than Skein needs.

import type { ListedContainer } from '../containers/container';
import { Guests, mayBeGuest } from './guests';
import type { ContainerSummary, Inspection, PodmanApi } from './podman-api';
import { containerOf, listedContainerOf, networksOf, uninspectedOf } from './podman-container';
import type { Confinement, Observed, PodmanContainer } from './podman-container';
import type { PodmanEndpoints } from './podman-endpoints';

export interface ContainerReaderOptions {
  readonly api: PodmanApi;
  readonly endpoints: PodmanEndpoints;
  /** Returns the networks whose name servers are no rivals, since Skein's resolver asks them. */
  readonly bridges: () => readonly string[];
  readonly confinement: Confinement;
  /** A longer list is refused. */
  readonly maxContainers: number;
}

const shortIdLength = 12;
const aliveStates: ReadonlySet<string> = new Set(['running', 'paused', 'stopping']);

/** Its methods take Podman's own ids, without the domain of a rootless user. */
export class ContainerReader {
  readonly #guests: Guests;

  constructor(private readonly options: ContainerReaderOptions) {
    this.#guests = new Guests(options.api, options.maxContainers);
  }

  /** Returns all containers, or only the one with this id. */
  async list(id?: string): Promise<ListedContainer[]> {
    const summaries = await (id === undefined ? this.#all() : this.#summaries({ id: [id] }));
    await this.#guests.findOwners(summaries.filter(({ State }) => aliveStates.has(State)));
    return summaries.map((summary) =>
      listedContainerOf(summary, this.#guests.ownerOf(summary.Id), this.#observed(summary.Id)),
    );
  }

  /** A container without an endpoint gets only the facts that the list has. */
  async inspect(id: string): Promise<PodmanContainer | null> {
    if (this.#isAttached(id)) {
      const inspection = await this.options.api.container(id);
      if (inspection?.Id !== id) return null;
      this.#guests.addOwner(inspection);
      return this.#withPodAndNetworks(inspection);
    }
    const summary = (await this.#summaries({ id: [id] })).find(({ Id }) => Id === id);
    if (summary === undefined) return null;
    await this.#guests.findOwners([summary]);
    return uninspectedOf(summary, this.#guests.ownerOf(id), this.#observed(id));
  }

  /** Inspects the containers that do not run. */
  async idle(): Promise<PodmanContainer[]> {
    const idle: PodmanContainer[] = [];
    for (const summary of (await this.#all()).filter(({ State }) => !aliveStates.has(State))) {
      const inspection = await (mayBeGuest(summary)
        ? this.#guests.inspectEnded(summary)
        : this.options.api.container(summary.Id));
      const pod = summary.IsInfra ? { name: summary.PodName, members: [] } : undefined;
      const facts = { ...this.#observed(summary.Id), pod, withNameServer: [] };
      if (inspection?.Id === summary.Id) idle.push(containerOf(inspection, facts));
    }
    return idle;
  }

  /** Returns those of these containers that have got their stop signal. */
  async stoppingAmong(ids: readonly string[]): Promise<Set<string>> {
    // Older releases of Podman compile each value of a filter once for each container.
    const anyOfThem = ids.map((id) => id.slice(0, shortIdLength)).join('|');
    const summaries = await this.#summaries({ id: [anyOfThem] });
    return new Set(summaries.flatMap(({ Id, State }) => (State === 'stopping' ? Id : [])));
  }

  async #all(): Promise<ContainerSummary[]> {
    // First, since a container that becomes known meanwhile may be newer than the list.
    const known = new Set(this.#guests.ids);
    const summaries = await this.#summaries({});
    for (const summary of summaries) {
      known.delete(summary.Id);
      if (this.#isAttached(summary.Id)) this.#guests.addOwner(summary);
    }
    for (const id of known) this.#guests.forget(id);
    return summaries;
  }

  async #summaries(by: Record<string, string[]>): Promise<ContainerSummary[]> {
    const { api, confinement, maxContainers } = this.options;
    const summaries = await api.containers(by);
    if (summaries.length <= maxContainers) return summaries;
    throw new Error(`the user ${confinement.user} has more than ${maxContainers} containers`);
  }

  #isAttached(id: string): boolean {
    return this.#observed(id).endpoints.length > 0;
  }

  #observed(id: string): Observed {
    const { confinement, endpoints } = this.options;
    return { confinement, endpoints: endpoints.of(confinement.name(id)) };
  }

  async #withPodAndNetworks(inspection: Inspection): Promise<PodmanContainer> {
    const pod = inspection.IsInfra ? await this.#podOf(inspection) : undefined;
    const networks = networksOf(inspection).map(([name]) => name);
    const withNameServer: string[] = [];
    const asked = networks.length < 2 ? networks : this.options.bridges();
    for (const name of networks.filter((network) => !asked.includes(network)))
      if (await this.options.api.hasNameServer(name)) withNameServer.push(name);
    return containerOf(inspection, { ...this.#observed(inspection.Id), pod, withNameServer });
  }

  /** Takes the container that holds the namespaces of a pod. */
  async #podOf({ Id: holderId, Pod: podId }: Inspection) {
    const summaries = await this.#summaries({ pod: [podId] });
    const members: PodmanContainer[] = [];
    for (const summary of summaries.filter(({ Id }) => Id !== holderId)) {
      const inspection = await this.#guests.inspect(summary);
      const facts = { ...this.#observed(summary.Id), pod: undefined, withNameServer: [] };
      if (inspection !== null) members.push(containerOf(inspection, facts));
    }
    return { name: summaries[0]?.PodName ?? '', members };
  }
}
