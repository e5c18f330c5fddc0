// Everything that the agent does over the API of one Podman, which is root's or a rootless user's.
// It joins Podman's adapter to the classes that serve all runtimes, and helps with its calls.

import type { AgentEvent, ClusterSide, Part, ShareChanges } from '@skein/agent';
import { join } from 'node:path';
import type { Report } from '@skein/problems';
import type { NameFeed } from '@skein/resolver';
import type { AskableRuntime, InterfaceSpec } from '../cni/container-interfaces';
import { skeinAttachments, type Labels } from '../containers/container';
import type { BusyRuntime } from '../containers/leftovers/leftover-search';
import { RuntimeSync } from '../containers/runtime-sync';
import type { RuntimeAnswers } from '../containers/runtimes';
import { systemSandboxes } from '../containers/sandboxes';
import type { DownContainer } from '../containers/starts/start-plan';
import { TaskErrors } from '../containers/task-errors';
import type { Needs } from '../needs';
import { PodmanApi, type AnswerLimits } from './podman-api';
import { networksOf, unconfined, type Confinement, type PodmanContainer } from './podman-container';
import { PodmanFolder, readPodmanSetup, usualSetup } from './podman-folder';
import { plainId, PodmanRuntime, type PodmanUser } from './podman-runtime';
import { podmanId, StartErrors } from './start-errors';

export interface PodmanLinkOptions extends Needs<'hostId' | 'endpoints' | 'time' | 'logger'> {
  readonly socket: string;
  readonly stateDir: string;
  readonly names: Pick<NameFeed, 'expectServers' | 'useServers' | 'useBridges'>;
  /** Absent: it is root's Podman. */
  readonly rootless?: {
    readonly user: PodmanUser;
    readonly confinement: Confinement;
    readonly limits: AnswerLimits;
    readonly describe: ClusterSide['describe'];
  };
}

export class PodmanLink implements Part, AskableRuntime, BusyRuntime, RuntimeAnswers {
  readonly #api: PodmanApi;
  readonly #runtime: PodmanRuntime;
  readonly #startErrors: StartErrors;
  readonly #sync: RuntimeSync<PodmanContainer>;

  constructor(private readonly options: PodmanLinkOptions) {
    const { hostId, endpoints, socket, stateDir, names, time, logger } = options;
    const { user, confinement = unconfined, limits, describe } = options.rootless ?? {};
    const folder = `podman-waiting${user ? `-${user.uid}` : ''}`;
    this.#api = new PodmanApi(socket, limits);
    this.#startErrors = new StartErrors(join(stateDir, folder), logger);
    this.#runtime = new PodmanRuntime({
      api: this.#api,
      startErrors: this.#startErrors,
      hostId,
      endpoints,
      names,
      bridges: () => this.#tellBridges(),
      confinement,
      user,
      time,
      logger,
    });
    this.#sync = new RuntimeSync({
      runtime: this.#runtime,
      survey: () => this.#runtime.survey(),
      describe: describe ?? endpoints.side.describe,
      sandboxes: systemSandboxes,
      errors: new TaskErrors('podman', logger),
      hostId,
      endpoints,
      time,
      logger,
    });
  }

  get isListening(): boolean {
    return this.#runtime.isListening;
  }

  get down(): readonly DownContainer[] {
    return this.#sync.starts.down;
  }

  event(event: AgentEvent): void {
    this.#sync.event(event);
  }

  shareChanged(changes: ShareChanges | null): void {
    this.#sync.shareChanged(changes);
  }

  problems(): Report[] {
    return this.#sync.problems();
  }

  stop(): Promise<void> {
    return this.#sync.stop();
  }

  /** Reports all containers again. */
  compare(): void {
    this.#sync.compare();
  }

  /** Resolves when no start is under way, since Podman lists its containers only then. */
  async untilIdle(): Promise<void> {
    if (this.options.rootless?.user.isPresent() !== false) await this.#runtime.list();
  }

  /**
   * Takes an endpoint whose container has ended without a call. If Podman should have started that
   * container again, no agent has heard that call either. Returns the container's id in that case.
   */
  async unheardRestartOf(endpointId: string): Promise<string | undefined> {
    if (!this.isListening) return undefined;
    const listed = (await this.#runtime.list()).find((container) =>
      skeinAttachments(container).some(({ endpoint }) => endpoint.id === endpointId),
    );
    const container = listed && (await this.#runtime.inspect(listed.id));
    return container?.isDueForRestart ? container.id : undefined;
  }

  async labelsOf(containerId: string): Promise<Labels | undefined> {
    return this.#mayHave(containerId)
      ? this.#api.labelsOfStarting(plainId(containerId))
      : undefined;
  }

  /** Does not wait for Podman, which answers only when it has started the container. */
  async attached({ runtime, containerId, netns }: InterfaceSpec): Promise<void> {
    if (!this.#mayHave(containerId)) return;
    this.#startErrors.forget(plainId(containerId));
    this.#sync.attached(containerId);
    if (runtime !== 'podman') return;
    this.#tellBridges();
    await this.options.names.expectServers(netns);
    void this.#findNameServers(containerId, netns);
  }

  refused(containerId: string, error: string): void {
    if (!this.#mayHave(containerId)) return;
    this.#startErrors.note(plainId(containerId), error);
    this.#sync.refused();
  }

  /** Returns the names of the bridges whose name servers Skein asks. Those of a user it cannot. */
  #tellBridges(): string[] {
    const { rootless, stateDir, names } = this.options;
    if (rootless !== undefined) return [];
    const bridges = new PodmanFolder(readPodmanSetup(stateDir) ?? usualSetup).bridges();
    names.useBridges(bridges);
    return bridges.map(({ name }) => name);
  }

  #mayHave(containerId: string): boolean {
    return podmanId.test(plainId(containerId)) && this.isListening;
  }

  /** The container's queries for outside names wait for this, so it also ends after an error. */
  async #findNameServers(containerId: string, netns: string): Promise<void> {
    const { names, logger } = this.options;
    const inspection = await this.#api.container(plainId(containerId)).catch((thrown: unknown) => {
      // The reporter asks again, unless the container has already been removed.
      logger.debug({ fault: String(thrown) }, 'failed to find the name servers of a container');
    });
    // The reporter also tells the names of its project, which a container on a bridge waits for.
    if (inspection && networksOf(inspection).length > 1)
      await this.#sync.reporter.report(containerId).catch(() => undefined);
    names.useServers(netns, inspection?.HostConfig.Dns ?? []);
  }
}
