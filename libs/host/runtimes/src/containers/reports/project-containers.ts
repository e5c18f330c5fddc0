// The containers that a runtime has of each Compose project, whether they run or not.

import type { ListedContainer } from '../container';
import type { Runtime } from '../runtime';

export class ProjectContainers {
  #all: Promise<readonly ListedContainer[]> | undefined;

  constructor(private readonly runtime: Pick<Runtime, 'list'>) {}

  /** To be called when a container may have been created or removed. */
  forget(): void {
    this.#all = undefined;
  }

  async of(project: string | undefined): Promise<ListedContainer[]> {
    if (project === undefined) return [];
    this.#all ??= this.runtime.list();
    const all = await this.#all.catch((thrown: unknown) => {
      this.forget();
      throw thrown;
    });
    return all.filter((container) => container.project === project);
  }
}

/** Returns the names that a project has on these networks, each with one of them. */
export function namesOnBridges(
  siblings: readonly ListedContainer[],
  bridges: readonly string[],
): Record<string, string> {
  const entries = siblings.flatMap(({ names: { name, service = name }, attachments }) => {
    const bridge = bridges.find((other) => attachments.some(({ network }) => network === other));
    return bridge === undefined || service === undefined ? [] : [[service, bridge] as const];
  });
  return Object.fromEntries(entries.sort());
}
