// Keeps Podman's networks in line with the cluster: gives it one for each network that the host may attach to, creates the networks that
// podman-compose declares, and tells the registry which of those Podman still has. Podman tells no plugin when it removes a network, so
// its folder is watched, and also read regularly.

import type { FSWatcher } from 'node:fs';
import type { ClusterSide, TimeLimit } from '@skein/agent';
import { every, Mutex, Rounds } from '@skein/basics';
import { goesWithLastUser, SkeinError, type EnrolledNetwork } from '@skein/contracts';
import type { Report } from '@skein/problems';
import { Enrolment } from '../enrolment';
import type { Declaration } from '../docker/plugin-core';
import type { Needs } from '../needs';
import { noteFile } from '../note-file';
import type { RuntimePlugin } from '../runtime-plugin';
import { UsedNetworks } from '../used-networks';
import { PodmanFolder, readPodmanSetup, usualSetup, type PodmanNetwork } from './podman-folder';
import { hiddenNetworkProblems } from '../hidden-networks';

export interface PodmanNetworksOptions extends Needs<
  'hostId' | 'bootId' | 'endpoints' | 'time' | 'logger'
> {
  readonly stateDir: string;
  readonly podmanSocket?: string | undefined;
}

const passEveryMs = 2_000;
/** While the folder is watched and no work is left, this many regular passes are left out. */
const skippedPasses = 7;

export class PodmanNetworks implements RuntimePlugin {
  #cluster:
    | { readonly side: ClusterSide; readonly enrolment: Enrolment; readonly used: UsedNetworks }
    | undefined;
  #isOutdated = true;
  /** Compose's `down` and `up` may follow each other within a second. If the removal is missed, the network keeps its former options. */
  #watcher: FSWatcher | undefined;
  /** One task at a time: a list from before a declaration would delete the new network. */
  readonly #mutex = new Mutex();
  readonly #passes: Rounds;
  #cancelPasses: (() => void) | undefined;
  #skips = 0;
  /** The last error, to log it only once. */
  #fault: string | undefined;
  problems: readonly Report[] = [];

  constructor(private readonly options: PodmanNetworksOptions) {
    this.#passes = new Rounds(() => this.#mutex.pass(() => this.#tryPass()), options);
  }

  /** Undefined until the list has been fetched, which a host without Podman never does. */
  get enrolmentMark(): string | undefined {
    return this.#cluster?.enrolment.mark || undefined;
  }

  connect(side: ClusterSide): void {
    const { stateDir, logger } = this.options;
    const enrolment = new Enrolment({ ...this.options, messenger: side.messenger });
    const file = noteFile(stateDir, 'podman-networks', logger);
    const used = new UsedNetworks({ ...this.options, engine: 'podman', enrolment, file });
    this.#cluster = { side, enrolment, used };
    this.#cancelPasses = every(this.options.time, passEveryMs, () => {
      if (this.#skips > 0) this.#skips -= 1;
      else if (!this.#passes.isRunning) void this.#passes.run();
    });
    void this.#passes.run();
  }

  stop(): void {
    this.#cancelPasses?.();
    void this.#passes.stop();
    this.#watcher?.close();
    this.#cluster = undefined;
  }

  followEnrolment(): void {
    this.#isOutdated = true;
    void this.#passes.run();
  }

  sendAgain(): void {
    this.#skips = 0;
    this.#cluster?.used.reportAgain();
  }

  /** Resolves when Podman has the network, or at once if the agent does not keep Podman's networks. */
  async awaitNetwork(networkId: string, limit: TimeLimit): Promise<void> {
    const setup = readPodmanSetup(this.options.stateDir);
    if (setup === undefined) return;
    this.#isOutdated = true;
    this.#skips = 0;
    await this.options.endpoints.cluster.ask(() => this.#mutex.pass(() => this.#pass()), limit);
    const network = this.#cluster?.enrolment.networks?.find(({ id }) => id === networkId);
    if (network === undefined || goesWithLastUser(network)) return;
    if (new PodmanFolder(setup).list().some((each) => standsFor(each, network))) return;
    const { name } = network;
    const message = `Podman has another network named ${name}: remove it, or choose another name`;
    throw new SkeinError('network_name_taken', message);
  }

  /** Creates the network unless it exists. To be called for each container, since another host may have removed the network last. */
  async declare(declaration: Declaration, limit: TimeLimit): Promise<void> {
    const declare = async (): Promise<unknown> => this.#cluster?.used.declare(declaration, limit);
    await this.#mutex.pass(declare).finally(() => (this.#skips = 0));
  }

  async #tryPass(): Promise<void> {
    const fault = await this.#pass().then(() => undefined, String);
    const level = fault === this.#fault ? 'debug' : 'warn';
    if (fault !== undefined)
      this.options.logger.failed('update the networks of Podman', { fault }, level);
    this.#fault = fault;
  }

  async #pass(): Promise<void> {
    if (this.#cluster === undefined) return;
    const { side, enrolment, used } = this.#cluster;
    this.#skips = 0;
    const setup = readPodmanSetup(this.options.stateDir);
    const folder = new PodmanFolder(setup ?? usualSetup);
    if (setup === undefined && (this.options.podmanSocket === undefined || !folder.exists)) return;
    this.#watcher ??= folder.watch(() => void this.#passes.run());
    if (this.#isOutdated && this.options.endpoints.cluster.untilOutageMs > 0) {
      this.#isOutdated = false;
      await enrolment.refresh().catch((thrown: unknown) => {
        this.#isOutdated = true;
        throw thrown;
      });
    }
    const { networks } = enrolment;
    if (setup !== undefined && networks !== null) this.#update(folder, networks, side);
    let found: PodmanNetwork[] | undefined;
    await used.report(
      (network) =>
        (found ??= folder.list()).some((each) => standsFor(each, network)) ||
        folder.isDamaged(network.engineName),
    );
    const isWatched = setup !== undefined && this.#watcher !== undefined;
    if (isWatched && !this.#isOutdated && side.isShareKnown()) this.#skips = skippedPasses;
  }

  #update(folder: PodmanFolder, networks: readonly EnrolledNetwork[], side: ClusterSide): void {
    const { hostId, logger, time } = this.options;
    const found = folder.list();
    const foreign = new Set(found.filter(({ network }) => network === undefined).map(nameOf));
    this.problems = hiddenNetworkProblems(networks, foreign, { hostId, runtime: 'podman' });
    const wanted = new Set(networks.filter((each) => !goesWithLastUser(each)).map(nameOf));
    // Podman needs the file to detach a container.
    const joined = new Set(side.share().networks.map(nameOf));
    const ofUsers = new Set(found.filter(({ isKept }) => !isKept).map(nameOf));
    for (const { name } of found.filter(({ isKept }) => isKept)) {
      const isNeeded = wanted.has(name) || joined.has(name) || !side.isShareKnown();
      if (isNeeded && !ofUsers.has(name)) continue;
      folder.remove(name);
      logger.info({ network: name }, 'removed a network from Podman');
    }
    for (const name of found.map(nameOf)) wanted.delete(name);
    const faults: unknown[] = [];
    for (const name of wanted) {
      try {
        folder.add(name, time.wallMs());
        logger.info({ network: name }, 'added a network to Podman');
      } catch (thrown) {
        faults.push(thrown);
      }
    }
    if (faults.length > 0) throw faults[0];
  }
}

const nameOf = ({ name }: { readonly name: string }): string => name;

function standsFor(
  { network }: PodmanNetwork,
  { id, name }: Pick<EnrolledNetwork, 'id' | 'name'>,
): boolean {
  return network === id || network?.toLowerCase() === name;
}
