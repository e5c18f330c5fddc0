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
