// The standings of a rootless user's containers, which include their short names. A container gets
// those at its start, and loses one for good when root or another user has it (P16).

import type { HostEndpoints, ShareChanges } from '@skein/agent';
import { canonicalJson, namesByShortForm, shortNamesLabel, type FullNames } from '@skein/share';
import type { Labels } from '../containers/container';
import { ContainerStandings } from '../projects/container-standings';
import type { ContainerNames, ContainerStandingsOptions } from '../projects/container-standings';
import type { Standing, Standings } from '../projects/container-standings';
import { namesOfOthers } from './confinement';

type TakenNames = ReadonlySet<string | undefined>;

/** They must fit into one label. */
const maxShortNames = 15;
/** A look reads the whole share, so it waits for further changes. */
const lookAfterMs = 500;

export class UserStandings implements Standings {
  onChange: (containerId: string) => void = () => undefined;
  readonly #standings: ContainerStandings;
  /** The containers that have short names, by the ids of their endpoints. */
  readonly #named = new Map<string, { readonly container: Standing; readonly labels: Labels }>();
  #isLookDue = false;

  constructor(
    private readonly user: string,
    private readonly options: ContainerStandingsOptions,
  ) {
    this.#standings = new ContainerStandings(options);
    this.#standings.onChange = (containerId) => this.onChange(containerId);
  }

  labelsOf(container: Standing): Record<string, string> {
    const labels = this.#keptShortNames(container, (networkId) => this.#takenIn(networkId));
    if (shortNamesLabel in labels) this.#named.set(container.endpointId, { container, labels });
    else this.#named.delete(container.endpointId);
    return { ...this.#standings.labelsOf(container), ...labels };
  }

  shareChanged(changes?: ShareChanges | null): void {
    this.#standings.shareChanged(changes);
    if (this.#isLookDue || this.#named.size === 0 || changes?.endpoints.length === 0) return;
    this.#isLookDue = true;
    this.options.time.after(lookAfterMs, () => this.#look());
  }

  containersOf(project: string): string[] {
    return this.#standings.containersOf(project);
  }

  keepOnly(containers: readonly ContainerNames[]): void {
    this.#standings.keepOnly(containers);
  }

  #look(): void {
    this.#isLookDue = false;
    const taken = new Map<string, TakenNames>();
    const takenIn = (id: string): TakenNames =>
      taken.getOrInsertComputed(id, () => this.#takenIn(id));
    for (const [id, { container, labels }] of this.#named) {
      if (this.options.endpoints.side.committed(id) === undefined) this.#named.delete(id);
      else if (canonicalJson(this.#keptShortNames(container, takenIn)) !== canonicalJson(labels))
        this.onChange(container.containerId);
    }
  }

  #keptShortNames(container: Standing, takenIn: (networkId: string) => TakenNames): Labels {
    const { shortNames = [] } = this.options.endpoints.side.committed(container.endpointId) ?? {};
    if (shortNames.length === 0) return {};
    const taken = takenIn(container.networkId);
    return shortNamesOf(container, (short) => shortNames.includes(short) && !taken.has(short));
  }

  #takenIn(networkId: string): TakenNames {
    return takenNames(this.options.endpoints, networkId, this.user);
  }
}

export function takenNames(
  { side, stored }: Pick<HostEndpoints, 'side' | 'stored'>,
  networkId: string,
  user: string,
): TakenNames {
  return namesOfOthers([...side.share().endpoints, ...stored], networkId, user);
}

/** Returns the label with those short names of a container that are free. */
export function shortNamesOf(names: FullNames, isFree: (name: string) => boolean): Labels {
  const free = [...namesByShortForm(names).keys()].filter(
    (short) => short.length < 64 && isFree(short),
  );
  return free.length === 0 ? {} : { [shortNamesLabel]: free.slice(0, maxShortNames).join() };
}
