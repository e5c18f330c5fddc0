// Inspects Podman's containers without blocking Podman for good. To inspect a guest, Podman locks
// the guest and then the owner of its network namespace. `podman rm --depend` locks the two in the
// other order, and stops the guest meanwhile. So a guest is inspected once for each of its starts,
// and never because it stops. The list tells its later changes, and takes only one lock at a time.

import type { ContainerSummary, Inspection, PodmanApi } from './podman-api';
import { namespaceOwnerOf } from './podman-container';

export class Inspections {
  /** The last inspection of each guest, by Podman's id. */
  readonly #guests = new Map<string, Inspection>();

  constructor(
    private readonly api: Pick<PodmanApi, 'container' | 'containers'>,
    private readonly maxGuests: number,
  ) {}

  /** Returns null if the container does not exist. Give `listed` if you have just listed it. */
  async of(id: string, listed?: ContainerSummary): Promise<Inspection | null> {
    const known = this.#guests.get(id);
    if (known === undefined) return this.#inspect(id);
    const [summary] = listed ? [listed] : await this.api.containers({ id: [id] });
    if (summary === undefined) return null;
    const hasStartedAgain = summary.State === 'running' && summary.Pid !== known.State.Pid;
    return hasStartedAgain ? this.#inspect(id) : withChanges(known, summary);
  }

  /** To be called for a container that has ended, if it matters whether its user has stopped it. */
  forgetRun(id: string): void {
    if (this.#guests.get(id)?.State.Pid !== 0) this.#guests.delete(id);
  }

  keepOnly(ids: ReadonlySet<string>): void {
    for (const id of this.#guests.keys()) if (!ids.has(id)) this.#guests.delete(id);
  }

  async #inspect(id: string): Promise<Inspection | null> {
    const inspection = await this.api.container(id);
    this.#guests.delete(id);
    const isGuest = inspection !== null && namespaceOwnerOf(inspection) !== undefined;
    if (isGuest && this.#guests.size < this.maxGuests) this.#guests.set(id, inspection);
    return inspection;
  }
}

function withChanges(known: Inspection, summary: ContainerSummary): Inspection {
  const { Names: names, State: status, Status: health, Pid: pid } = summary;
  return {
    ...known,
    Name: names[0] ?? known.Name,
    State: { ...known.State, Status: status, Pid: pid, Health: { Status: health } },
  };
}
