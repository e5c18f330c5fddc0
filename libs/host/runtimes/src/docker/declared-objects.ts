// Finds the networks that the engine's objects stand for, and binds late-bound objects to them.

import { mayPass, type TimeLimit } from '@skein/agent';
import { SkeinError } from '@skein/contracts';
import type { WantedNetwork } from '../containers/networks/declarations';
import type { Enrolment } from '../containers/networks/enrolment';
import type { ComposeNetwork, UsedNetworks } from '../containers/networks/used-networks';
import type { ContainerSummary, EngineApi, EngineInfo } from './engine-api';
import {
  declarationFor,
  driverName,
  isLateBound,
  namedNetwork,
  objectsOfPool,
  type EngineNetwork,
  type PluginState,
} from './plugin-core';

export interface DeclaredObjectsOptions {
  readonly api: EngineApi;
  readonly usedNetworks: UsedNetworks;
  readonly enrolment: Enrolment;
  readonly pluginState: PluginState;
}

const listLimitMs = 15_000;

export class DeclaredObjects {
  engine: EngineInfo | undefined;
  /** The networks that were declared for placeholders, by the ids of those. */
  readonly #ofPlaceholders = new Map<string, string>();
  /** The ids of the objects that are older than this agent. */
  #found: ReadonlySet<string> | undefined;

  constructor(private readonly options: DeclaredObjectsOptions) {}

  report(objects: readonly EngineNetwork[], deadline?: TimeLimit): Promise<void> {
    const { usedNetworks } = this.options;
    return usedNetworks.mutex.pass(() => usedNetworks.report(this.usage(objects), deadline));
  }

  /** Returns a function that tells whether an engine with these objects uses a network. */
  usage(objects: readonly EngineNetwork[]): (network: ComposeNetwork) => boolean {
    const { ids, names } = this.#used(objects);
    return ({ id, engineName }) => ids.has(id) || names.has(engineName);
  }

  async declarePlaceholder(object: EngineNetwork, deadline: TimeLimit): Promise<WantedNetwork> {
    const users = await this.options.api.listed({ network: [object.name] }, listLimitMs);
    return this.options.usedNetworks.mutex.pass(async () => {
      const network = await this.#declare(object, fixedAddressesOf(users), deadline);
      this.#ofPlaceholders.set(object.id, network.id);
      return network;
    });
  }

  /** Binds a late-bound object to its network, unless it is bound to one that exists. `poolIds` are noted as its pools. */
  bind(object: EngineNetwork, deadline: TimeLimit, ...poolIds: string[]): Promise<void> {
    const { enrolment, pluginState } = this.options;
    return this.options.usedNetworks.mutex.pass(async () => {
      const bound = pluginState.bindings.get(object.id);
      const known = bound && enrolment.find(bound.network);
      const network = known ?? (await this.#declare(object, [], deadline));
      pluginState.bindings.set(object.id, {
        network: network.id,
        claims: false,
        pools: [...new Set([...(bound?.pools ?? []), ...poolIds])],
        ...(object.internal && { isInternal: true }),
      });
    });
  }

  /** For a container that asks for an address of a pool that stands for no network yet. Rejects with the reason. */
  async bindPool(poolId: string, deadline: TimeLimit): Promise<void> {
    const { api, pluginState } = this.options;
    // A starting engine answers only after its containers have had their answers. They are then started again.
    const objects = await api.networks(driverName).catch((thrown: unknown) => {
      throw new SkeinError('unavailable', `Docker does not list its networks: ${String(thrown)}`);
    });
    const lateBound = objects.filter(isLateBound);
    const found = objectsOfPool(poolId, lateBound, pluginState.bindings);
    if ('kind' in found) throw new SkeinError(found.code, found.message);
    // First, so that a network that was removed and is now declared otherwise is gone.
    if (found.some(({ id }) => !pluginState.bindings.has(id)))
      await this.report(objects, deadline).catch((thrown: unknown) => {
        if (!mayPass(SkeinError.from(thrown))) throw thrown;
      });
    for (const object of found) await this.bind(object, deadline, poolId);
  }

  /**
   * The plugin's state is newer than the list of objects, but may have been lost. So an older object without a binding keeps the network
   * that is named after it.
   */
  #used(objects: readonly EngineNetwork[]): Record<'ids' | 'names', Set<string | undefined>> {
    const { bindings, replacements, placeholders } = this.options.pluginState;
    for (const id of this.#ofPlaceholders.keys())
      if (!placeholders.has(id)) this.#ofPlaceholders.delete(id);
    const found = (this.#found ??= new Set(objects.map(({ id }) => id)));
    const unknown = objects.filter(({ id }) => found.has(id) && !bindings.has(id));
    const ids = new Set([
      ...objects.map(namedNetwork),
      ...[...bindings.values(), ...replacements.values()].map(({ network }) => network),
      ...this.#ofPlaceholders.values(),
    ]);
    return { ids, names: new Set(unknown.map(({ name }) => name)) };
  }

  async #declare(
    object: EngineNetwork,
    fixedAddresses: readonly string[],
    deadline: TimeLimit,
  ): Promise<WantedNetwork> {
    const { api, enrolment, usedNetworks } = this.options;
    this.engine ??= await api.info();
    const declaration = declarationFor(object, this.engine, fixedAddresses);
    if ('kind' in declaration) throw new SkeinError(declaration.code, declaration.message);
    // The option may give the network's id.
    const { name } = enrolment.find(declaration.name) ?? declaration;
    return usedNetworks.declare({ ...declaration, name }, deadline);
  }
}

export function fixedAddressesOf(containers: readonly ContainerSummary[]): string[] {
  return containers
    .flatMap(({ NetworkSettings: settings }) => settings?.Networks ?? [])
    .flatMap(({ IPAMConfig: given }) =>
      [given?.IPv4Address || [], given?.IPv6Address || []].flat(),
    );
}
