// Replaces placeholders by objects that get their addresses from Skein. A replacement takes several calls of the engine, between which
// the object is missing and containers are disconnected. So it is saved first, and the next agent completes it if this one is killed.

import type { Logger } from '@skein/messaging';
import type { WantedNetwork } from '../containers/networks/declarations';
import type { EngineApi, EngineEvent } from './engine-api';
import { replacementOf, type EngineNetwork, type PluginState } from './plugin-core';
import { StartBarrier } from './start-barrier';

export interface PlaceholderReplacerOptions {
  readonly api: EngineApi;
  readonly pluginState: PluginState;
  /** Saves the plugin's state, or throws. */
  readonly mustSave: () => void;
  readonly logger: Logger;
}

/** Older events are repeated ones, which the engine sends after a connect. */
const newEventMs = 5_000;
const listLimitMs = 15_000;

export class PlaceholderReplacer {
  readonly #barrier: StartBarrier;
  /** Ids of the placeholders for which new containers wait. */
  readonly #awaited = new Set<string>();
  #swapped: Promise<unknown> = Promise.resolve();
  #isStopped = false;

  constructor(private readonly options: PlaceholderReplacerOptions) {
    this.#barrier = new StartBarrier(options.api);
  }

  get isAwaited(): boolean {
    return this.#awaited.size > 0;
  }

  /** Lets a replacement finish, since the engine has no object in the middle of it. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#swapped;
    this.#barrier.open();
  }

  /** Returns true if the event announces a placeholder. */
  handle(event: EngineEvent, engineFolder: string | undefined): boolean {
    const { Type: type, Action: action, Actor, timeNano } = event;
    if (action !== 'create' || Date.now() - timeNano / 1e6 > newEventMs) return false;
    if (type === 'container' && this.isAwaited) this.#barrier.created(Actor.ID);
    const { placeholders, bindings } = this.options.pluginState;
    if (!placeholders.has(Actor.ID) && bindings.get(Actor.ID)?.claims !== true) return false;
    this.#awaited.add(Actor.ID);
    this.#barrier.expectContainers(engineFolder);
    return true;
  }

  /** Compose starts no container before it has created all. */
  noteStart(): void {
    this.#barrier.expectNoMore();
  }

  /** Runs a pass, which adds the ids of the placeholders that it finds to `handled`. New containers wait until it has ended. */
  async whileContainersWait<Result>(pass: (handled: string[]) => Promise<Result>): Promise<Result> {
    // Before any other work, which would make the barrier slower than Compose.
    await this.#barrier.quiet();
    const handled = [...this.#awaited];
    try {
      return await pass(handled);
    } finally {
      for (const id of handled) this.#awaited.delete(id);
      if (!this.isAwaited) this.#barrier.open();
    }
  }

  async replace(object: EngineNetwork, network: WantedNetwork): Promise<void> {
    const { api, pluginState } = this.options;
    // Containers with real endpoints keep them. The object is replaced when they have stopped.
    const isInUse = (): boolean =>
      pluginState.bindings.has(object.id) &&
      [...pluginState.holds.values()].some((hold) => hold.isClaimed && hold.network === network.id);
    if (isInUse()) return;
    this.#awaited.add(object.id);
    // Another project may have begun meanwhile.
    await this.#barrier.quiet();
    const users = () => api.listed({ network: [object.name] }, listLimitMs);
    for (const { Id, State } of await users()) if (State === 'created') this.#barrier.hold(Id);
    await this.#barrier.closed();
    // A container that has started refers to the object by its id.
    const started = (await users())
      .filter(({ NetworkSettings: settings }) =>
        settings?.Networks.some(({ NetworkID }) => NetworkID === object.id),
      )
      .map(({ Id }) => Id);
    if (this.#isStopped || isInUse()) return;
    const swapped = this.#swap(object, network, started);
    this.#swapped = swapped.catch(() => undefined);
    await swapped;
  }

  /** Creates the object if it is missing, and connects the containers to it. Can be repeated. */
  async complete(placeholderId: string): Promise<void> {
    const { api, pluginState, mustSave } = this.options;
    const replacement = pluginState.replacements.get(placeholderId);
    if (replacement === undefined) return;
    const { name, network, create, containers } = replacement;
    if (create !== undefined) {
      const objects = await api.networks(create.Driver);
      if (!objects.some((object) => object.name === name)) await api.createNetwork(create);
      pluginState.replacements.set(placeholderId, { name, network, containers });
    }
    const connects = Object.entries(containers).map(async ([id, settings]) => {
      const connections = await api.connections(id);
      if (connections && !(name in connections)) await api.connect(name, id, settings);
    });
    const failed = (await Promise.allSettled(connects)).find((each) => each.status === 'rejected');
    if (failed !== undefined) throw failed.reason;
    pluginState.replacements.delete(placeholderId);
    mustSave();
  }

  async #swap(object: EngineNetwork, network: WantedNetwork, started: string[]): Promise<void> {
    const { api, pluginState, mustSave, logger } = this.options;
    const { id, name } = object;
    // An agent that was killed may have disconnected some already.
    const containers = { ...pluginState.replacements.get(id)?.containers };
    for (const container of started) {
      this.#barrier.release(container);
      containers[container] = (await api.connections(container))?.[name] ?? {};
    }
    const create = replacementOf(object, network);
    pluginState.replacements.set(id, { name, network: network.id, create, containers });
    try {
      mustSave();
      for (const container of started) await api.disconnect(name, container);
      await api.removeNetwork(id);
    } finally {
      await this.complete(id);
    }
    logger.info({ network: name, moved: started.length }, 'network object replaced');
  }
}
