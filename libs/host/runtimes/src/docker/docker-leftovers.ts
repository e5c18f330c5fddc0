// Docker's leftovers are the endpoints that the engine's lists do not have. The engine locks a
// container while it starts or connects it. So once it has answered an inspection of each
// container, all starts that were under way have ended, however long they took.

import { atMost } from '@skein/basics';
import type { Share, ShareEndpoint } from '@skein/contracts';
import { isSwarmTask } from '../containers/container';
import type { BusyRuntime, Leftover } from '../containers/leftovers/leftover-search';
import type { Needs } from '../needs';
import type { ContainerSummary, EngineApi } from './engine-api';
import { objectDrivers } from './docker-networks';
import { findOrphans, type Hold, type Orphan, type PluginState } from './plugin-core';

export interface DockerLeftoversOptions extends Needs<'hostId' | 'time' | 'logger'> {
  readonly api: EngineApi;
  readonly pluginState: PluginState;
  readonly share: () => Share | undefined;
  readonly isCommitted: (endpointId: string) => boolean;
  readonly isAttaching: (endpointId: string) => boolean;
  readonly release: (id: string, network: string) => Promise<void>;
  readonly save: () => void;
}

/** An engine answers no request while it starts its own containers. */
const recoveryWaitMs = 2_000;

export class DockerLeftovers implements BusyRuntime {
  #recovered: Promise<void> | undefined;
  readonly #askedAbout = new WeakSet<Hold>();

  constructor(private readonly options: DockerLeftoversOptions) {
    if (options.pluginState.holds.size === 0) this.#recovered = Promise.resolve();
  }

  /** Whether a search may find something. The list may be outdated. */
  isDue(containers: readonly ContainerSummary[]): boolean {
    const { holds } = this.options.pluginState;
    return (
      findOrphans({ holds, committed: this.#committed(), ...this.#usedBy(containers) }).length > 0
    );
  }

  async find(): Promise<Leftover[]> {
    const orphans = await this.#find();
    return orphans.map((orphan) => ({
      id: orphan.id,
      graceMs: 0,
      runtime: this,
      release: () => this.#release([orphan]),
    }));
  }

  /** A stop may be under way too. Its last call would release the next holder of the address. */
  async untilIdle(): Promise<void> {
    const { api } = this.options;
    // Docker 20.10 may never answer for a paused container.
    for (const { Id, State } of await api.containers())
      if (State !== 'paused') await api.untilUnlocked(Id);
  }

  /**
   * To be awaited before a container gets an address. The calls for its stop may have been lost
   * while the agent was away, and its former endpoint would then block its address and its MAC.
   */
  recover(): Promise<void> {
    // A release without a deletion ends a stop that the engine's list did not show before.
    for (const hold of this.options.pluginState.holds.values()) {
      if (!hold.isReleased || this.#askedAbout.has(hold)) continue;
      this.#askedAbout.add(hold);
      this.#recovered = undefined;
    }
    // A failed search is repeated with the next comparison.
    this.#recovered ??= atMost(
      this.options.time,
      recoveryWaitMs,
      this.#releaseEnded().catch(() => undefined),
    );
    return this.#recovered;
  }

  /** Makes the next `recover` ask the engine again. */
  expectMissedStops(): void {
    this.#recovered = undefined;
  }

  /** Inspects no container, since the one that waits for its address is locked. */
  async #releaseEnded(): Promise<void> {
    const orphans = await this.#find();
    await this.#release(orphans.filter(({ hasEnded }) => hasEnded));
  }

  async #find(): Promise<Orphan[]> {
    const { api, pluginState } = this.options;
    // These come first, so that the engine's lists are newer.
    const holds = new Map(pluginState.holds);
    const committed = this.#committed();
    const containers = await api.containers();
    const { engineIds, unknownMacs } = this.#usedBy(containers);
    const unlisted = [...holds.values()].filter(
      ({ engineId }) => engineId && !engineIds.has(engineId),
    );
    for (const engineId of await this.#startingIds(unlisted, containers)) engineIds.add(engineId);
    return findOrphans({ holds, committed, engineIds, unknownMacs });
  }

  /** After an engine was killed, it still lists the former endpoints of stopped containers. */
  #usedBy(
    containers: readonly ContainerSummary[],
  ): Record<'engineIds' | 'unknownMacs', Set<string>> {
    const held = new Set(
      [...this.options.pluginState.holds.values()].map(({ engineId }) => engineId),
    );
    const attachments = containers
      .filter(({ State }) => State === 'running' || State === 'paused')
      .flatMap(({ NetworkSettings }) => NetworkSettings?.Networks ?? []);
    const unknown = attachments.filter(({ EndpointID }) => !held.has(EndpointID));
    return {
      engineIds: new Set(attachments.map(({ EndpointID }) => EndpointID)),
      unknownMacs: new Set(unknown.map(({ MacAddress }) => MacAddress)),
    };
  }

  /**
   * The list of containers shows an endpoint only after its start. Its network shows it at once.
   */
  async #startingIds(
    unlisted: readonly Hold[],
    containers: readonly ContainerSummary[],
  ): Promise<string[]> {
    const { api, pluginState } = this.options;
    if (unlisted.length === 0) return [];
    // After an engine was killed, a network may keep an endpoint whose container is gone.
    const names = new Set(
      containers.filter((container) => !isEndedTask(container)).flatMap(({ Names }) => Names ?? []),
    );
    const engineIds: string[] = [];
    for (const { id, configOnly } of await api.networks(...objectDrivers)) {
      const bound = pluginState.bindings.get(id)?.network;
      if (configOnly || !unlisted.some(({ network }) => network === (bound ?? network))) continue;
      for (const [engineId, name] of await api.containerNamesOn(id)) {
        // The container may have been renamed since the list.
        if (names.has(`/${name}`) || (await api.container(name))?.State.Running)
          engineIds.push(engineId);
      }
    }
    return engineIds;
  }

  async #release(orphans: readonly Orphan[]): Promise<void> {
    const { pluginState, isAttaching, release, save, share, logger } = this.options;
    const releases = orphans.map(async ({ id, network, hold, hasEnded }) => {
      // A call of the engine has come since the search began.
      const now = pluginState.holds.get(id);
      const isReused = now?.engineId !== undefined && now.engineId !== hold?.engineId;
      const isOutdated = hasEnded ? now === undefined || isReused : now !== hold;
      if (isOutdated || isAttaching(id)) return;
      pluginState.holds.delete(id);
      if (now !== undefined) pluginState.expectReleases(now);
      if (share() !== undefined && !this.options.isCommitted(id)) return;
      logger.warn({ endpoint: id, network }, 'releasing an endpoint without a container');
      await release(id, network);
    });
    await Promise.all(releases);
    if (orphans.length > 0) save();
  }

  #committed(): ShareEndpoint[] {
    const { share, hostId } = this.options;
    return (share()?.endpoints ?? []).filter(({ host, engine }) => host === hostId && engine);
  }
}

function isEndedTask({ State: state, Labels: labels }: ContainerSummary): boolean {
  return isSwarmTask(labels) && ['exited', 'dead'].includes(state);
}
