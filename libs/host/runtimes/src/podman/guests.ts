// Finds the guests among Podman's containers without inspecting them. To inspect a guest, Podman
// locks it and then the owner of its network namespace. `podman rm --depend` locks the two in the
// other order, and then both wait for good. A list takes only one lock at a time. So a guest is
// inspected only once, and only if Skein needs its settings. The list tells its later changes.

import type { ContainerSummary, Inspection, PodmanApi } from './podman-api';

export class Guests {
  /** The pod of each attached container. Empty if it holds the namespaces of none. */
  readonly #podsOfOwners = new Map<string, string>();
  /** By the id of the guest. A guest never changes its owner. */
  readonly #owners = new Map<string, string>();
  readonly #inspections = new Map<string, Inspection>();

  /** All ids are Podman's own. `maxCount` bounds what a rootless user can make the agent keep. */
  constructor(
    private readonly api: Pick<PodmanApi, 'container' | 'containers'>,
    private readonly maxCount: number,
  ) {}

  /** Takes a container whose guests concern Skein. */
  addOwner({
    Id: id,
    Pod: pod,
    IsInfra: isInfra,
  }: Pick<Inspection, 'Id' | 'Pod' | 'IsInfra'>): void {
    if (this.#podsOfOwners.size < this.maxCount) this.#podsOfOwners.set(id, isInfra ? pod : '');
  }

  ownerOf(id: string): string | undefined {
    return this.#owners.get(id);
  }

  /** Finds the owners of these containers, so that `ownerOf` knows them. */
  async findOwners(summaries: readonly ContainerSummary[]): Promise<void> {
    const unknown = summaries.filter((own) => mayBeGuest(own) && !this.#owners.has(own.Id));
    if (unknown.length === 0) return;
    const holders = new Map(this.#podsOfOwners.entries().map(([id, pod]) => [pod, id]));
    const others = new Set<string>();
    for (const { Id: id, Pod: pod, IsInfra: isInfra } of unknown) {
      const holder = pod && !isInfra ? holders.get(pod) : undefined;
      if (holder === undefined) others.add(id);
      else this.#setOwner(id, holder);
    }
    await this.#searchAmong([...this.#podsOfOwners.keys()], others);
  }

  /** Returns null if the container has been removed. */
  async inspect(summary: ContainerSummary): Promise<Inspection | null> {
    const { Id: id, Names: names, State: status, Status: health, Pid: pid } = summary;
    const known = this.#inspections.get(id) ?? (await this.api.container(id));
    if (known === null) return null;
    if (this.#inspections.size < this.maxCount) this.#inspections.set(id, known);
    const state = { ...known.State, Status: status, Pid: pid, Health: { Status: health } };
    return { ...known, Name: names[0] ?? known.Name, State: state };
  }

  /** For a guest that has ended. Only a later inspection tells whether its user has stopped it. */
  inspectEnded(summary: ContainerSummary): Promise<Inspection | null> {
    const { Pid: pid, StartedAt: startedAt = '' } = this.#inspections.get(summary.Id)?.State ?? {};
    const hasRunSince = pid !== 0 || Date.parse(startedAt) < summary.StartedAt * 1_000;
    if (hasRunSince) this.#inspections.delete(summary.Id);
    return this.inspect(summary);
  }

  forget(id: string): void {
    for (const known of [this.#podsOfOwners, this.#owners, this.#inspections]) known.delete(id);
  }

  /** Returns the ids of all containers of which it keeps something. */
  get ids(): string[] {
    return [...this.#podsOfOwners.keys(), ...this.#owners.keys(), ...this.#inspections.keys()];
  }

  /** No list names an owner. But a filter selects the guests of some owners, so this bisects. */
  async #searchAmong(owners: readonly string[], ids: ReadonlySet<string>): Promise<void> {
    if (owners.length === 0 || ids.size === 0) return;
    const found = await this.api.containers({ network: owners.map((id) => `container:${id}`) });
    const guests = ids.intersection(new Set(found.map(({ Id }) => Id)));
    if (owners.length === 1) return guests.forEach((id) => this.#setOwner(id, owners[0]!));
    const half = Math.ceil(owners.length / 2);
    await this.#searchAmong(owners.slice(0, half), guests);
    await this.#searchAmong(owners.slice(half), guests.difference(this.#owners));
  }

  #setOwner(id: string, owner: string): void {
    if (this.#owners.size < this.maxCount) this.#owners.set(id, owner);
  }
}

/** A guest has no network of its own. */
export function mayBeGuest({ Networks: networks }: ContainerSummary): boolean {
  return !networks?.length;
}
