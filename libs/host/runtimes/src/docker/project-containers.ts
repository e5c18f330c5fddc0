// The containers that the engine has of each Compose project, whether they run or not.

import { projectNameOf } from '@skein/share';
import type { ContainerNames } from '../projects/container-standings';
import type { ContainerSummary, EngineApi } from './engine-api';
import { endpointNames } from './plugin-core';
import { nameOf } from './starting-containers';

export interface Sibling extends ContainerNames {
  /** The engine's names of its networks. */
  readonly networks: readonly string[];
}

export function namesOfListed(listed: ContainerSummary): Sibling {
  const { names } = endpointNames({ name: nameOf(listed), labels: listed.Labels });
  const networks = listed.NetworkSettings?.Networks.map(({ network }) => network) ?? [];
  return { ...names, networks };
}

export class ProjectContainers {
  #all: Promise<Sibling[]> | undefined;

  constructor(private readonly api: Pick<EngineApi, 'containers'>) {}

  /** To be called when a container may have been created or removed. */
  forget(): void {
    this.#all = undefined;
  }

  async of(project: string | undefined): Promise<Sibling[]> {
    if (project === undefined) return [];
    this.#all ??= this.api.containers().then((listed) => listed.map(namesOfListed));
    const all = await this.#all.catch((thrown: unknown) => {
      this.forget();
      throw thrown;
    });
    return all.filter((container) => projectNameOf(container) === project);
  }
}

/** Returns the names that a project has on these networks, each with one of them. */
export function namesOnBridges(
  siblings: readonly Sibling[],
  bridges: readonly string[],
): Record<string, string> {
  const entries = siblings.flatMap(({ name, service = name, networks }) => {
    const bridge = bridges.find((network) => networks.includes(network));
    return bridge === undefined || service === undefined ? [] : [[service, bridge] as const];
  });
  return Object.fromEntries(entries.sort());
}
