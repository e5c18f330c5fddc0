// Keeps the engine's network objects in line with the cluster: binds late-bound objects, has placeholders replaced, and creates objects for
// the networks that the host may attach to. It has its own loop, since containers wait for it.

import type { TimeLimit } from '@skein/agent';
import { Rounds, type Time } from '@skein/basics';
import { goesWithLastUser, swarmDriver } from '@skein/contracts';
import { Deadline } from '@skein/messaging';
import { DeclaredObjects, type DeclaredObjectsOptions } from './declared-objects';
import type { EngineEvent, EngineInfo } from './engine-api';
import { PlaceholderReplacer, type PlaceholderReplacerOptions } from './placeholder-replacer';
import {
  driverName,
  isLateBound,
  isPlaceholder,
  planObjects,
  planSwarmObjects,
  type EngineNetwork,
  type ObjectChange,
  type WantedNetwork,
} from './plugin-core';

export interface EngineObjectsOptions extends DeclaredObjectsOptions, PlaceholderReplacerOptions {
  /** Runs a task, and notes its outcome. Never rejects. */
  readonly attempt: (about: string, task: () => Promise<unknown>) => Promise<void>;
  readonly time: Time;
}

/** Drivers of the objects that the agent looks at. Templates for networks have `null`. */
export const objectDrivers = [driverName, swarmDriver, 'null'];

/** Covers a change of leaders. */
const declareLimitMs = 15_000;

export class EngineObjects {
  readonly declared: DeclaredObjects;
  readonly #replacer: PlaceholderReplacer;
  readonly #passes: Rounds;

  constructor(private readonly options: EngineObjectsOptions) {
    this.declared = new DeclaredObjects(options);
    this.#replacer = new PlaceholderReplacer(options);
    const pass = () => options.attempt('network objects', () => this.#syncOnce());
    this.#passes = new Rounds(pass, options);
  }

  stop(): Promise<void> {
    void this.#passes.stop();
    return this.#replacer.stop();
  }

  /** Starts a pass, or another one after the one that is running. Never rejects. */
  sync(engine = this.declared.engine): Promise<void> {
    this.declared.engine = engine;
    return this.#passes.run();
  }

  /** Makes a pass, and returns the name of an object that the engine still lacks for the network. */
  async missingFor(network: WantedNetwork, engine: EngineInfo): Promise<string | undefined> {
    await this.sync(engine);
    const objects = await this.options.api.networks(...objectDrivers);
    return changesFor([network], objects, engine).find(({ create }) => create)?.create?.Name;
  }

  /** Returns true if the event announces a placeholder. */
  handle(event: EngineEvent): boolean {
    const isAnnounced = this.#replacer.handle(event, this.declared.engine?.folder);
    if (isAnnounced) void this.sync();
    return isAnnounced;
  }

  /** For a container that starts on a placeholder. Rejects with the reason if the placeholder cannot be replaced. */
  async demandDeclared(objectId: string, deadline: TimeLimit): Promise<void> {
    this.#replacer.noteStart();
    const objects = await this.options.api.networks(driverName);
    const object = objects.find(({ id }) => id === objectId);
    if (object !== undefined) await this.declared.declarePlaceholder(object, deadline);
    void this.sync();
  }

  async #syncOnce(): Promise<void> {
    const objects = await this.#replacer.whileContainersWait((handled) =>
      this.#replaceAll(handled),
    );
    const { pluginState, mustSave, attempt } = this.options;
    for (const object of objects) {
      if (!isLateBound(object) || pluginState.bindings.has(object.id)) continue;
      await attempt(`object ${object.name}`, async () => {
        await this.declared.bind(object, Deadline.after(declareLimitMs));
        mustSave();
      });
    }
    await this.#update(objects);
    await attempt('used networks', () => this.declared.report(objects));
  }

  /** Returns the engine's objects afterwards. */
  async #replaceAll(handled: string[]): Promise<EngineNetwork[]> {
    const { api, pluginState, attempt } = this.options;
    const objects = await api.networks(...objectDrivers);
    // First, so that a network that was removed and is now declared otherwise is gone.
    await attempt('used networks', () => this.declared.report(objects));
    const placeholders = objects.filter(isPlaceholder);
    if (placeholders.length === 0 && pluginState.replacements.size === 0) return objects;
    for (const object of placeholders) {
      handled.push(object.id);
      await attempt(`object ${object.name}`, () => this.#replace(object));
    }
    for (const [id, { name }] of [...pluginState.replacements])
      await attempt(`replacement of ${name}`, () => this.#replacer.complete(id));
    return api.networks(...objectDrivers);
  }

  async #replace(object: EngineNetwork): Promise<void> {
    const { enrolment, pluginState } = this.options;
    const binding = pluginState.bindings.get(object.id);
    if (binding === undefined) pluginState.placeholders.add(object.id);
    const network =
      binding === undefined
        ? await this.declared.declarePlaceholder(object, Deadline.after(declareLimitMs))
        : enrolment.networks?.find(({ id }) => id === binding.network);
    if (network !== undefined) await this.#replacer.replace(object, network);
  }

  async #update(objects: readonly EngineNetwork[]): Promise<void> {
    const { api, enrolment, logger, attempt } = this.options;
    const { engine } = this.declared;
    if (enrolment.networks === null || engine === undefined) return;
    for (const { remove, create, reason } of changesFor(enrolment.networks, objects, engine)) {
      // Containers wait for the next pass.
      if (this.#replacer.isAwaited || this.#passes.isStopped) return;
      const name = create?.Name ?? remove ?? '';
      await attempt(`object ${name}`, async () => {
        if (remove !== undefined) await api.removeNetwork(remove);
        if (create !== undefined) await api.createNetwork(create);
        logger.info({ network: name, reason }, 'network object updated');
      });
    }
  }
}

function changesFor(
  networks: readonly WantedNetwork[],
  objects: readonly EngineNetwork[],
  engine: EngineInfo,
): ObjectChange[] {
  const lasting = networks.filter((network) => !goesWithLastUser(network));
  return [...planObjects(networks, objects), ...planSwarmObjects(lasting, objects, engine)];
}
