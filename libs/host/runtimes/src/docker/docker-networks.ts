// The networks of a Docker engine, as an adapter. Before each pass it has the placeholders
// replaced, and binds the late-bound objects.

import type { TimeLimit } from '@skein/agent';
import { swarmDriver, type EnrolledNetwork } from '@skein/contracts';
import { Deadline } from '@skein/messaging';
import type { RuntimeNetwork } from '../containers/networks/network-plan';
import type { NetworkStep, RuntimeNetworks } from '../containers/networks/network-sync';
import type { ComposeNetwork } from '../containers/networks/used-networks';
import type { TaskErrors } from '../containers/task-errors';
import { DeclaredObjects, type DeclaredObjectsOptions } from './declared-objects';
import type { EngineEvent } from './engine-api';
import { PlaceholderReplacer, type PlaceholderReplacerOptions } from './placeholder-replacer';
import { driverName, isKept, isLateBound, isPlaceholder, namedNetwork } from './plugin-core';
import { networkIdLabel, objectOf, planSwarmObjects, type EngineNetwork } from './plugin-core';

export interface DockerNetworksOptions extends DeclaredObjectsOptions, PlaceholderReplacerOptions {
  readonly errors: TaskErrors;
  /** Asks for a pass, for which containers wait. */
  readonly syncAgain: () => void;
}

/** Drivers of the objects that the agent looks at. Templates for networks have `null`. */
export const objectDrivers = [driverName, swarmDriver, 'null'];

/** Covers a change of leaders. */
const declareLimitMs = 15_000;

export class DockerNetworks implements RuntimeNetworks {
  readonly runtime = 'docker';
  readonly declared: DeclaredObjects;
  readonly #replacer: PlaceholderReplacer;
  /** The objects of the last list that have one of Skein's drivers. */
  #objects: readonly EngineNetwork[] = [];

  constructor(private readonly options: DockerNetworksOptions) {
    this.declared = new DeclaredObjects(options);
    this.#replacer = new PlaceholderReplacer(options);
  }

  get isAwaited(): boolean {
    return this.#replacer.isAwaited;
  }

  access(): 'read' | 'write' {
    return this.declared.engine === undefined ? 'read' : 'write';
  }

  async isRunning(): Promise<boolean> {
    const engine = await this.options.api.infoIfRunning();
    if (engine !== null) this.declared.engine = engine;
    return engine !== null;
  }

  async prepare(): Promise<void> {
    const { pluginState, mustSave, errors } = this.options;
    const objects = await this.#replacer.whileContainersWait((handled) =>
      this.#replaceAll(handled),
    );
    for (const object of objects) {
      if (!isLateBound(object) || pluginState.bindings.has(object.id)) continue;
      await errors.attempt(`object ${object.name}`, async () => {
        await this.declared.bind(object, Deadline.after(declareLimitMs));
        mustSave();
      });
    }
  }

  async list(): Promise<RuntimeNetwork[]> {
    const all = await this.options.api.networks();
    this.#objects = all.filter(({ driver }) => objectDrivers.includes(driver));
    return all.map(runtimeNetworkOf);
  }

  create(network: EnrolledNetwork): Promise<void> {
    return this.options.api.createNetwork(objectOf(network));
  }

  remove({ id }: RuntimeNetwork): Promise<void> {
    return this.options.api.removeNetwork(id);
  }

  /** Returns the steps for Swarm mode. */
  ownSteps(lasting: readonly EnrolledNetwork[]): NetworkStep[] {
    const { api } = this.options;
    const { engine } = this.declared;
    const changes = engine === undefined ? [] : planSwarmObjects(lasting, this.#objects, engine);
    return changes.map(({ remove, create, reason }) => ({
      name: create?.Name ?? remove ?? '',
      creates: create !== undefined,
      reason,
      run: async () => {
        if (remove !== undefined) await api.removeNetwork(remove);
        if (create !== undefined) await api.createNetwork(create);
      },
    }));
  }

  usage(): (network: ComposeNetwork) => boolean {
    return this.declared.usage(this.#objects);
  }

  stop(): Promise<void> {
    return this.#replacer.stop();
  }

  /** Returns true if the event announces a placeholder. */
  handle(event: EngineEvent): boolean {
    const isAnnounced = this.#replacer.handle(event, this.declared.engine?.folder);
    if (isAnnounced) this.options.syncAgain();
    return isAnnounced;
  }

  /** For a container that starts on a placeholder. Rejects if that cannot be replaced. */
  async demandDeclared(objectId: string, deadline: TimeLimit): Promise<void> {
    this.#replacer.noteStart();
    const objects = await this.options.api.networks(driverName);
    const object = objects.find(({ id }) => id === objectId);
    if (object !== undefined) await this.declared.declarePlaceholder(object, deadline);
    this.options.syncAgain();
  }

  /** Returns the engine's objects afterwards. */
  async #replaceAll(handled: string[]): Promise<EngineNetwork[]> {
    const { api, pluginState, errors } = this.options;
    const objects = await api.networks(...objectDrivers);
    // First, so that a network that was removed and is now declared otherwise is gone.
    await errors.attempt('used networks', () => this.declared.report(objects));
    const placeholders = objects.filter(isPlaceholder);
    if (placeholders.length === 0 && pluginState.replacements.size === 0) return objects;
    for (const object of placeholders) {
      handled.push(object.id);
      await errors.attempt(`object ${object.name}`, () => this.#replace(object));
    }
    for (const [id, { name }] of [...pluginState.replacements])
      await errors.attempt(`replacement of ${name}`, () => this.#replacer.complete(id));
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
}

/** The objects for Swarm mode count as a user's, since `ownSteps` keeps them. */
export function runtimeNetworkOf(object: EngineNetwork): RuntimeNetwork {
  const { id, name, driver, labels } = object;
  const known = { id, name, hasSkeinDriver: objectDrivers.includes(driver) };
  if (driver !== driverName) return { ...known, reference: undefined, owner: 'user' };
  const owner = isKept(object) ? 'agent' : networkIdLabel in labels ? 'project' : 'user';
  return { ...known, reference: namedNetwork(object), owner, settings: object };
}
