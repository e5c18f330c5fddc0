// Finds out for which container an engine before Docker 29 requests an address. The request does not name it. But the engine locks a container
// while it starts it, and so answers the inspections of all stopped containers except that one. The result only decides which addresses the
// container gets. Its names and rights come from the engine when it runs.

import type { KnownContainer } from '@skein/agent';
import { EngineNotRunning, isWorkerContainer } from '@skein/machine';
import { nameOf, type ContainerSummary, type EngineApi } from './engine-api';

export interface StartingContainersOptions {
  readonly api: Pick<EngineApi, 'listed' | 'untilUnlocked'>;
  /** False until the engine has answered since its last start. It answers nothing while it starts its own containers. */
  readonly isEngineUp: () => boolean;
}

const listTimeoutMs = { starting: 500, up: 5_000 };
/** How many containers are inspected together. The one that starts has usually been the last to stop. */
const batchSize = 8;
/** An inspection is locked if the engine answers this many lists, one after the other, before it. A list takes about as long. */
const overtakingLists = { least: 3, most: 10 };
const idle = { status: ['created', 'exited', 'restarting'] };

export class StartingContainers {
  constructor(private readonly options: StartingContainersOptions) {}

  /**
   * The containers that the engine is starting, if one of `known` may be among them. If the engine does not answer, `booting` if systemd says that it is starting, and otherwise undefined. Unless
   * `isThorough`, the search ends with the first batch that has any. Never rejects.
   */
  async find(
    known: readonly KnownContainer[],
    isThorough: boolean,
  ): Promise<KnownContainer[] | 'booting' | undefined> {
    if (known.length === 0) return [];
    try {
      const listed = await this.#list(idle);
      const byName = new Map(listed.map((each) => [nameOf(each), each]));
      const byId = new Map(listed.map((each) => [each.Id, each]));
      const returning = new Set(
        known.flatMap(({ name, id = '' }) => byName.get(name) ?? byId.get(id) ?? []),
      );
      if (returning.size === 0) return [];
      const created = listed.filter((each) => each.State === 'created' && !returning.has(each));
      const left = [...returning];
      const locked = await this.#locked([
        ...left.splice(0, batchSize),
        ...created.slice(0, batchSize),
      ]);
      while (left.length > 0 && (isThorough || locked.length === 0))
        locked.push(...(await this.#locked(left.splice(0, batchSize))));
      return locked.map((each) => ({ id: each.Id, name: nameOf(each) }));
    } catch (thrown) {
      // Without systemd: an engine that has started the agent's container answers when it is ready.
      if (isWorkerContainer() && !this.options.isEngineUp()) return 'booting';
      return thrown instanceof EngineNotRunning && thrown.isStarting ? 'booting' : undefined;
    }
  }

  async #locked(containers: readonly ContainerSummary[]): Promise<ContainerSummary[]> {
    const silent = new Set(containers);
    // A locked inspection is left to its end. The engine would log an error for one that is canceled.
    for (const each of containers)
      void this.options.api
        .untilUnlocked(each.Id)
        .catch(() => undefined)
        .then(() => silent.delete(each));
    const { least, most } = overtakingLists;
    for (let lists = 0; silent.size > 0 && lists < (silent.size > 1 ? most : least); lists += 1)
      await this.#list({ id: [...silent].map(({ Id }) => Id) });
    return [...silent];
  }

  #list(by: Readonly<Record<string, readonly string[]>>): Promise<ContainerSummary[]> {
    const { api, isEngineUp } = this.options;
    return api.listed(by, isEngineUp() ? listTimeoutMs.up : listTimeoutMs.starting);
  }
}
