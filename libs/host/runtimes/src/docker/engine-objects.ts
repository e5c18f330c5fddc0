// Keeps the engine's network objects in line with the cluster: replaces placeholders, creates objects for the networks that the host may
// attach to, and tells the registry which networks of Compose this engine still has. It has its own loop, since containers wait for it.

import { Rounds, type Time } from '@skein/basics';
import {
  creationOf,
  declareNetworkContract,
  goesWithLastUser,
  SkeinError,
  swarmDriver,
  useNetworksContract,
} from '@skein/contracts';
import { Deadline, type Logger } from '@skein/messaging';
import type { HostEndpoints, TimeLimit } from '../host-endpoints';
import type { ContainerSummary, EngineApi, EngineEvent, EngineInfo } from './engine-api';
import type { Enrolment } from '../enrolment';
import {
  declarationFor,
  isPlaceholder,
  networkIdLabel,
  planObjects,
  planSwarmObjects,
  replacementOf,
  type Declaration,
  type EngineNetwork,
  type ObjectChange,
  type PluginState,
  type WantedNetwork,
} from './plugin-core';
import { StartBarrier } from './start-barrier';

export interface EngineObjectsOptions {
  readonly hostId: string;
  readonly api: EngineApi;
  readonly ask: HostEndpoints['ask'];
  readonly enrolment: Enrolment;
  readonly pluginState: PluginState;
  /** Called with the outcome of each task: undefined if it has succeeded. */
  readonly onOutcome: (about: string, thrown?: unknown) => void;
  readonly time: Time;
  readonly logger: Logger;
}

/** Name of the driver in the engine, which takes it from the file name of the plugin's socket. */
export const driverName = 'skein';
/** Drivers of the objects that the agent looks at. Templates for networks have `null`. */
export const objectDrivers = [driverName, swarmDriver, 'null'];

/** Covers a change of leaders. */
const declareLimitMs = 15_000;
/** Older events are repeated ones, which the engine sends after a connect. */
const newEventMs = 5_000;

export class EngineObjects {
  /** The network whose object is being created in place of a placeholder. */
  replacing: WantedNetwork | undefined;
  readonly #options: EngineObjectsOptions;
  readonly #barrier: StartBarrier;
  readonly #passes: Rounds;
  /** Ids of the placeholders for which new containers wait. */
  readonly #awaited = new Set<string>();
  #engine: EngineInfo | undefined;
  /** The last list of used networks that the registry has confirmed. */
  #reported: string | undefined;

  constructor(options: EngineObjectsOptions) {
    this.#options = options;
    this.#barrier = new StartBarrier(options.api);
    const pass = () => this.#attempt('network objects', () => this.#syncOnce());
    this.#passes = new Rounds(pass, options);
  }

  /** Lets a replacement finish, since the engine has no object in the middle of it. */
  async stop(): Promise<void> {
    const finished = this.#passes.stop();
    if (this.replacing !== undefined) await finished;
    this.#barrier.open();
  }

  /** Starts a pass, or another one after the one that is running. Never rejects. */
  sync(engine = this.#engine): Promise<void> {
    this.#engine = engine;
    return this.#passes.run();
  }

  /** Makes a pass, and returns the name of an object that the engine still lacks for the network. */
  async missingFor(network: WantedNetwork, engine: EngineInfo): Promise<string | undefined> {
    await this.sync(engine);
    const objects = await this.#options.api.networks(...objectDrivers);
    return changesFor([network], objects, engine).find(({ create }) => create)?.create?.Name;
  }

  reportAgain(): void {
    this.#reported = undefined;
  }

  /** Returns true if the event announces a placeholder. */
  handle({ Type: type, Action: action, Actor: { ID: id }, timeNano }: EngineEvent): boolean {
    if (action !== 'create' || Date.now() - timeNano / 1e6 > newEventMs) return false;
    if (type === 'container' && this.#awaited.size > 0) this.#barrier.created(id);
    const { placeholders, bindings } = this.#options.pluginState;
    if (!placeholders.has(id) && bindings.get(id)?.claims !== true) return false;
    this.#awaited.add(id);
    this.#barrier.expectContainers(this.#engine?.folder);
    void this.sync();
    return true;
  }

  /** Creates the network unless it exists, and waits until this host knows it. */
  async declare(network: Declaration, deadline: TimeLimit): Promise<WantedNetwork> {
    this.#reported = undefined;
    return declareNetwork(this.#options, network, deadline);
  }

  /** For a container that starts on a placeholder. Rejects with the reason if the placeholder cannot be replaced. */
  async demandDeclared(objectId: string, deadline: TimeLimit): Promise<void> {
    this.#barrier.expectNoMore();
    const objects = await this.#options.api.networks(driverName);
    const object = objects.find(({ id }) => id === objectId);
    if (object !== undefined) await this.#declareFor(object, deadline);
    void this.sync();
  }

  async #syncOnce(): Promise<void> {
    const { api, enrolment } = this.#options;
    // Before any other work, which would make the barrier slower than Compose.
    await this.#barrier.quiet();
    const awaited = [...this.#awaited];
    let objects: EngineNetwork[];
    try {
      // Until the registry has answered, it is unknown which objects should exist.
      if (enrolment.networks === null) return;
      objects = await api.networks(...objectDrivers);
      // First, so that a network that was removed and is now declared otherwise is gone.
      await this.#attempt('used networks', () => this.#report(objects));
      const placeholders = objects.filter((object) => isPlaceholder(object, driverName));
      for (const object of placeholders) {
        awaited.push(object.id);
        await this.#attempt(`object ${object.name}`, () => this.#replace(object));
      }
      if (placeholders.length > 0) objects = await api.networks(...objectDrivers);
    } finally {
      for (const id of awaited) this.#awaited.delete(id);
      if (this.#awaited.size === 0) this.#barrier.open();
    }
    await this.#update(objects);
    await this.#attempt('used networks', () => this.#report(objects));
  }

  async #replace(object: EngineNetwork): Promise<void> {
    const { api, enrolment, pluginState, logger } = this.#options;
    const binding = pluginState.bindings.get(object.id);
    if (binding === undefined) pluginState.placeholders.add(object.id);
    const network =
      binding === undefined
        ? await this.#declareFor(object, Deadline.after(declareLimitMs))
        : enrolment.networks?.find(({ id }) => id === binding.network);
    // Containers with real endpoints keep them. The object is replaced when they have stopped.
    const isInUse = () => [...pluginState.holds.values()].some(isClaimOf(network));
    if (network === undefined || (binding !== undefined && isInUse())) return;
    this.#awaited.add(object.id);
    // Another project may have begun meanwhile.
    await this.#barrier.quiet();
    const users = () => api.listed({ network: [object.name] }, declareLimitMs);
    for (const { Id, State } of await users()) if (State === 'created') this.#barrier.hold(Id);
    await this.#barrier.closed();
    const started = (await users()).filter(({ NetworkSettings: settings }) =>
      settings?.Networks.some(({ NetworkID }) => NetworkID === object.id),
    );
    if (this.#passes.isStopped || (binding !== undefined && isInUse())) return;
    const moved = new Map<string, object>();
    this.replacing = network;
    try {
      // A container that has started refers to the object by its id.
      for (const { Id } of started) {
        this.#barrier.release(Id);
        moved.set(Id, await api.disconnect(object.name, Id));
      }
      await api.removeNetwork(object.id);
      await api.createNetwork(replacementOf(object, network));
      logger.info({ network: object.name, moved: moved.size }, 'network object replaced');
    } finally {
      this.replacing = undefined;
      for (const [id, settings] of moved)
        await this.#attempt(`container ${id}`, () => api.connect(object.name, id, settings));
    }
  }

  async #declareFor(object: EngineNetwork, deadline: TimeLimit): Promise<WantedNetwork> {
    this.#engine ??= await this.#options.api.info();
    const users = await this.#options.api.listed({ network: [object.name] }, declareLimitMs);
    const declaration = declarationFor(object, this.#engine, fixedAddressesOf(users));
    if ('kind' in declaration) throw new SkeinError(declaration.code, declaration.message);
    // The option may give the network's id.
    const { name } = this.#options.enrolment.find(declaration.name) ?? declaration;
    return this.declare({ ...declaration, name }, deadline);
  }

  async #update(objects: readonly EngineNetwork[]): Promise<void> {
    const { api, enrolment, logger } = this.#options;
    if (enrolment.networks === null || this.#engine === undefined) return;
    for (const { remove, create, reason } of changesFor(
      enrolment.networks,
      objects,
      this.#engine,
    )) {
      // Containers wait for the next pass.
      if (this.#awaited.size > 0 || this.#passes.isStopped) return;
      const name = create?.Name ?? remove ?? '';
      await this.#attempt(`object ${name}`, async () => {
        if (remove !== undefined) await api.removeNetwork(remove);
        if (create !== undefined) await api.createNetwork(create);
        logger.info({ network: name, reason }, 'network object updated');
      });
    }
  }

  async #report(objects: readonly EngineNetwork[]): Promise<void> {
    const { hostId: host, enrolment, ask } = this.#options;
    const shared = (enrolment.networks ?? []).filter(goesWithLastUser).map(({ id }) => id);
    const used = new Set(
      objects.map((object) => object.labels[networkIdLabel] ?? object.options['net']),
    );
    const networks = shared.filter((id) => used.has(id)).toSorted();
    const text = networks.join();
    if (shared.length === 0 || text === this.#reported) return;
    await ask(({ messenger }, timeoutMs) =>
      messenger.request(useNetworksContract, { host, networks }, { timeoutMs }),
    );
    this.#reported = text;
  }

  #attempt(about: string, task: () => Promise<void>): Promise<void> {
    const { onOutcome } = this.#options;
    return task().then(
      () => onOutcome(about),
      (thrown: unknown) => onOutcome(about, thrown),
    );
  }
}

function changesFor(
  networks: readonly WantedNetwork[],
  objects: readonly EngineNetwork[],
  engine: EngineInfo,
): ObjectChange[] {
  const lasting = networks.filter((network) => !goesWithLastUser(network));
  return [
    ...planObjects(networks, objects, driverName),
    ...planSwarmObjects(lasting, objects, engine, driverName),
  ];
}

export function fixedAddressesOf(containers: readonly ContainerSummary[]): string[] {
  return containers
    .flatMap(({ NetworkSettings: settings }) => settings?.Networks ?? [])
    .flatMap(({ IPAMConfig: given }) =>
      [given?.IPv4Address || [], given?.IPv6Address || []].flat(),
    );
}

function isClaimOf(network: WantedNetwork | undefined) {
  return (hold: { network: string; isClaimed: boolean }): boolean =>
    hold.isClaimed && hold.network === network?.id;
}

export async function declareNetwork(
  { hostId: host, ask, enrolment }: Pick<EngineObjectsOptions, 'hostId' | 'ask' | 'enrolment'>,
  network: Declaration,
  deadline: TimeLimit,
): Promise<WantedNetwork> {
  const { network: declared } = await ask(
    ({ messenger }, timeoutMs) =>
      messenger.request(
        declareNetworkContract,
        { host, network: creationOf(network) },
        { timeoutMs },
      ),
    deadline,
  );
  const isKnown = () => enrolment.networks?.some(({ id }) => id === declared.id) === true;
  // The first time, this may share a request that was sent before the network existed.
  for (let time = 0; time < 2 && !isKnown(); time += 1)
    await ask(() => enrolment.refresh(), deadline);
  return declared;
}
