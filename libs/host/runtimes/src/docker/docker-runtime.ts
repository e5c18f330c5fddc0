// Docker as a runtime: asks the engine about its containers, and translates its events.

import { constants } from 'node:os';
import type { ClusterSide } from '@skein/agent';
import { projectNameOf } from '@skein/share';
import type { Container, ListedContainer } from '../containers/container';
import { inLanes } from '../containers/lanes';
import type { ContainerEvent, KeptUse, Runtime } from '../containers/runtime';
import { faultsOfPorts } from './bridge/port-faults';
import { containerOf, holdOf, listedContainerOf, type DockerContainer } from './docker-container';
import type { DockerPorts } from './docker-ports';
import type { ContainerSummary, EngineApi, EngineEvent, Inspection } from './engine-api';
import { holdsWithSettings } from './hold-settings';
import type { OwnStarts } from './own-starts';
import type { EngineNetwork, PluginState } from './plugin-core';
import { StopSignals } from './stop-signals';

export interface DockerRuntimeOptions extends Pick<DockerPorts, 'sandboxes' | 'time'> {
  readonly api: EngineApi;
  /** Has connections of its own, since a start takes long and must not delay the reports. */
  readonly startApi: EngineApi;
  readonly ownStarts: OwnStarts;
  /** Returns the engine's events, without those that concern only the plugin. */
  readonly events: (signal: AbortSignal) => AsyncIterable<EngineEvent>;
  readonly cluster: Pick<ClusterSide, 'share' | 'committed'>;
  readonly pluginState: PluginState;
  /** Saves the plugin's state if it can, and passes it to the resolver. */
  readonly save: () => void;
  /** The engine's own bridge, if it exists. */
  readonly bridge: () => EngineNetwork | undefined;
}

const kindsOfActions: Readonly<Record<string, ContainerEvent['kind']>> = {
  create: 'created',
  start: 'started',
  rename: 'renamed',
  pause: 'paused',
  unpause: 'resumed',
  kill: 'changed',
  health_status: 'changed',
  die: 'ended',
  destroy: 'removed',
  connect: 'connected',
  disconnect: 'disconnected',
};
/** A restart that has failed before this agent ran may not have ended yet. */
const idleStates = ['created', 'exited', 'restarting'];

export class DockerRuntime implements Runtime<DockerContainer> {
  /** Docker 20.10 does not answer while a container is paused in the middle of its health check. */
  readonly mayHangOnPaused = true;
  readonly #signals = new StopSignals();

  constructor(private readonly options: DockerRuntimeOptions) {}

  isNeeded(): boolean {
    return true;
  }

  endpoints(): Pick<ReadonlySet<string>, 'has' | 'size'> {
    return this.options.pluginState.holds;
  }

  keeps({ engine }: KeptUse): boolean {
    return engine === 'docker';
  }

  async follow(listener: (event: ContainerEvent) => void, signal: AbortSignal): Promise<void> {
    for await (const given of this.options.events(signal)) {
      const event = containerEventOf(given);
      if (event === undefined) continue;
      this.#noteSignal(given);
      listener(event);
    }
  }

  async list(id?: string): Promise<ListedContainer[]> {
    return this.valuesOf(await this.options.api.containers(id));
  }

  valuesOf(summaries: readonly ContainerSummary[]): ListedContainer[] {
    const { pluginState, time } = this.options;
    this.#signals.forgetOld(time.monotonicMs());
    return summaries.map((summary) => listedContainerOf(summary, pluginState));
  }

  inspect(id: string): Promise<DockerContainer | null> {
    return this.#inspect(this.options.api, id);
  }

  passSettings(container: DockerContainer, siblings: readonly ListedContainer[]): void {
    const { pluginState, save } = this.options;
    const changed = holdsWithSettings(container, siblings, pluginState);
    for (const hold of changed) pluginState.put(hold);
    if (changed.length > 0) save();
  }

  async failedStarts(): Promise<Container[]> {
    const { startApi } = this.options;
    const idle = (await startApi.containers()).filter(({ State }) => idleStates.includes(State));
    const failed: Container[] = [];
    // The engine lists the newest first.
    await inLanes(idle.toReversed(), async ({ Id }) => {
      const container = await this.#inspect(startApi, Id);
      if (container?.failedStart !== undefined) failed.push(container);
    });
    return failed;
  }

  start(container: Container): Promise<boolean> {
    const { startApi, ownStarts } = this.options;
    const { id, failedStart } = container;
    return ownStarts.run(container, async () => {
      if ((await startApi.container(id))?.State.Error !== failedStart?.error) return false;
      await startApi.startContainer(id);
      return true;
    });
  }

  /** An engine that stops sends no events for the signals to its containers. */
  expectStop(containerId: string): void {
    this.#signals.note(containerId, constants.signals.SIGTERM, this.options.time.monotonicMs());
  }

  async close(): Promise<void> {
    await Promise.all([this.options.api.close(), this.options.startApi.close()]);
  }

  #noteSignal({ Action: action, Actor: actor, timeNano }: EngineEvent): void {
    const { time } = this.options;
    // The engine repeats its old events. Their age only bounds the wait for an ignored signal.
    const ageMs = Math.max(0, time.wallMs() - timeNano / 1e6);
    const signal = Number(actor.Attributes['signal']);
    if (action === 'kill') this.#signals.note(actor.ID, signal, time.monotonicMs() - ageMs);
    if (action === 'start') this.#signals.started(actor.ID, time.monotonicMs());
  }

  async #inspect(api: EngineApi, id: string): Promise<DockerContainer | null> {
    const { cluster, pluginState, sandboxes, bridge } = this.options;
    const inspection = await api.container(id);
    if (inspection === null) return null;
    const { State: state, NetworkSettings: settings } = inspection;
    // The engine's mount if it is visible here, else the namespace of the container's process.
    const paths = state.Running ? [settings.SandboxKey, `/proc/${state.Pid}/ns/net`] : [];
    return containerOf(inspection, pluginState, {
      isStopping: state.Running && this.#isStopping(inspection),
      netns: paths.find(sandboxes.isNamespace),
      portFaultsIn: (hold) => {
        const network = cluster.share().networks.find((known) => known.id === hold.network);
        return network && !network.internal ? faultsOfPorts(inspection, network, bridge()) : [];
      },
    });
  }

  #isStopping(inspection: Inspection): boolean {
    const { cluster, pluginState, time } = this.options;
    const wasStopping = inspection.NetworkSettings.Networks.some((attachment) => {
      const hold = holdOf(attachment, pluginState);
      return hold !== undefined && cluster.committed(hold.id)?.unready === 'stopping';
    });
    if (wasStopping) this.#signals.resume(inspection.Id, time.monotonicMs());
    return this.#signals.isStopping(inspection, time.monotonicMs());
  }
}

function containerEventOf(event: EngineEvent): ContainerEvent | undefined {
  const { Type: type, Action: action, Actor: actor } = event;
  // The action of a health check has its result after a colon.
  const kind = kindsOfActions[action.replace(/:.*/s, '')];
  const id = type === 'container' ? actor.ID : actor.Attributes['container'];
  if (kind === undefined || id === undefined) return undefined;
  return { kind, id, project: projectNameOf({ labels: actor.Attributes }) };
}
