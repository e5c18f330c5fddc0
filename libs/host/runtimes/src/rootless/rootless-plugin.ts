// Serves the rootless Podman of each user whom root has admitted to this host. The agent puts a
// veth into the user's namespace, and all the rest is the same as for root's containers. This file
// keeps the users, and takes back what a user may no longer have, or no longer uses.

import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { AgentEvent, Part, ShareChanges } from '@skein/agent';
import { every, Rounds } from '@skein/basics';
import type { ShareEndpoint } from '@skein/contracts';
import { admissionsName, readOwnFile } from '@skein/machine';
import type { UserSandboxes } from '@skein/netlink';
import type { Report } from '@skein/problems';
import { admissionsSchema, type Admission } from '@skein/share';
import { uidOf, userIdStart } from '../cni/endpoint-ids';
import { LeftoverSearch, type Leftover } from '../containers/leftovers/leftover-search';
import type { RuntimeAnswers } from '../containers/runtimes';
import type { DownContainer } from '../containers/starts/start-plan';
import { CallSocket } from './call-socket';
import { UserContainers, type UserContainersOptions } from './user-containers';

export interface RootlessPluginOptions
  extends
    Omit<UserContainersOptions, 'sandboxes' | 'accountOf'>,
    Partial<Pick<UserContainersOptions, 'accountOf'>> {
  readonly sandboxes: Pick<UserSandboxes, keyof UserSandboxes>;
  /** The folder of the socket, which all users can enter. */
  readonly folder: string;
}

const sweepMs = 2_000;
/** Podman keeps the namespace of a container that its restart policy is about to start again. */
const emptyForMs = 10_000;

export class RootlessPlugin implements Part, RuntimeAnswers {
  /**
   * Undefined while the file is missing or damaged. No user is served then, and none loses
   * anything.
   */
  admissions: readonly Admission[] | undefined;
  readonly #users = new Map<number | undefined, UserContainers>();
  readonly #socket: CallSocket;
  readonly #sweeps: Rounds;
  readonly #leftovers: LeftoverSearch;
  #isConnected = false;
  #hasWorkLeft = false;
  #cancelSweeps: (() => void) | undefined;

  constructor(private readonly options: RootlessPluginOptions) {
    const { folder, sandboxes, time } = options;
    const callerOf = (socket: Parameters<UserSandboxes['callerOf']>[0]) =>
      this.#users.get(sandboxes.callerOf(socket));
    this.#socket = new CallSocket({ folder, callerOf, time });
    this.#sweeps = new Rounds(() => this.#trySweep(), { time });
    const attempt = (search: () => Promise<void>): Promise<void> =>
      search().catch((thrown: unknown) => this.#logFailure(thrown));
    this.#leftovers = new LeftoverSearch({ find: () => this.#findEnded(), attempt, time });
  }

  get down(): DownContainer[] {
    return [...this.#users.values()].flatMap(({ podman }) => podman.down);
  }

  problems(): Report[] {
    return [...this.#users.values()].flatMap(({ podman }) => podman.problems());
  }

  /** Reads the file of `skein rootless`. Rejects if it is damaged. */
  async load(): Promise<void> {
    const path = join(this.options.stateDir, admissionsName);
    this.admissions = undefined;
    try {
      if (existsSync(path)) this.admissions = admissionsSchema.parse(JSON.parse(readOwnFile(path)));
    } finally {
      this.#follow(this.admissions ?? []);
    }
    if (this.#users.size > 0) await this.#socket.open();
    else this.#socket.remove();
  }

  /** Resolves when no user has an endpoint without a permission. Rejects if one is left. */
  async enforce(): Promise<void> {
    await this.options.endpoints.cluster.demandConnected();
    await this.#sweeps.run();
    const running = await this.options.endpoints.list(userIdStart);
    const left = running.filter((endpoint) => this.#isForbidden(endpoint));
    if (left.length > 0) throw new Error(`${left.length} endpoints are still attached`);
  }

  event(event: AgentEvent): void {
    for (const { podman } of this.#users.values()) podman.event(event);
    if (event.kind !== 'connected' || this.#isConnected) return;
    this.#isConnected = true;
    this.#cancelSweeps = every(this.options.time, sweepMs, () => {
      if (!this.#hasWorkLeft && this.#users.size === 0) return;
      for (const rounds of [this.#sweeps, this.#leftovers.rounds])
        if (!rounds.isRunning) void rounds.run();
    });
    void this.#sweeps.run();
  }

  shareChanged(changes: ShareChanges | null): void {
    for (const user of this.#users.values()) user.shareChanged(changes);
  }

  stop(): void {
    this.#cancelSweeps?.();
    this.#socket.close();
    void this.#sweeps.stop();
    void this.#leftovers.rounds.stop();
    for (const { podman } of this.#users.values()) void podman.stop();
  }

  #follow(admissions: readonly Admission[]): void {
    for (const [uid, user] of this.#users) {
      const { admission } = user;
      const next = admissions.find((other) => other.uid === uid && other.user === admission.user);
      user.admission = next ?? { ...admission, networks: [] };
      // The user may have lost a port that a label publishes.
      if (next !== undefined) user.podman.compare();
      else {
        void user.podman.stop();
        this.#users.delete(uid);
      }
    }
    for (const admission of admissions.filter(({ uid }) => !this.#users.has(uid))) {
      const user = new UserContainers(admission, { accountOf, ...this.options });
      this.#users.set(admission.uid, user);
      if (this.#isConnected) user.podman.event({ kind: 'connected' });
    }
  }

  #isForbidden({ id, networkId, user: name }: Pick<ShareEndpoint, 'id' | 'networkId' | 'user'>) {
    const network = this.options.endpoints.network(networkId)?.name;
    if (this.admissions === undefined || network === undefined) return false;
    const { user, networks = [] } = this.#users.get(uidOf(id))?.admission ?? {};
    return !networks.includes(network) || (name ?? user) !== user;
  }

  async #trySweep(): Promise<void> {
    try {
      this.#hasWorkLeft = await this.#sweep();
    } catch (thrown) {
      this.#logFailure(thrown);
      this.#hasWorkLeft = true;
    }
  }

  #logFailure(thrown: unknown): void {
    this.options.logger.failed('clean up after rootless containers', { fault: String(thrown) });
  }

  /** Resolves to true if containers of users run. */
  async #sweep(): Promise<boolean> {
    const { endpoints, sandboxes } = this.options;
    const running = await endpoints.list(userIdStart);
    for (const endpoint of running.filter((own) => this.#isForbidden(own)))
      await this.#detach(endpoint, 'has no permission');
    for (const use of endpoints.stopped.filter(({ id }) => uidOf(id) !== undefined)) {
      const isGone = this.#isForbidden(use) || this.#users.get(uidOf(use.id))?.isLoggedOut;
      if (isGone) await endpoints.giveBack(use.id);
    }
    const used = endpoints.side.share().endpoints.map(({ sandbox }) => sandbox?.netns);
    const attaching = [...this.#users.values()].map((user) => user.attaching);
    sandboxes.unmountExcept(new Set([...used, ...attaching]));
    return running.length > 0;
  }

  /** Finds the containers that have ended without a call, as by a crash or a logout. */
  async #findEnded(): Promise<Leftover[]> {
    const { endpoints, sandboxes } = this.options;
    const running = await endpoints.list(userIdStart);
    const pathOf = ({ sandbox }: ShareEndpoint): string => sandbox?.netns ?? '';
    const withoutProcess = sandboxes.emptyAmong(running.map(pathOf));
    return running
      .filter((endpoint) => withoutProcess.has(pathOf(endpoint)))
      .map((endpoint) => ({
        id: endpoint.id,
        graceMs: emptyForMs,
        runtime: this.#users.get(uidOf(endpoint.id))?.podman,
        release: () => this.#releaseEnded(endpoint),
      }));
  }

  /** Root's calls wait in a folder while the agent is away, but those of a user leave no trace. */
  async #releaseEnded(endpoint: ShareEndpoint): Promise<void> {
    const podman = this.#users.get(uidOf(endpoint.id))?.podman;
    const containerId = await podman?.unheardRestartOf(endpoint.id);
    await this.#detach(endpoint, 'has ended');
    if (containerId) podman?.refused(containerId, 'unavailable: The Skein agent has not answered');
  }

  #detach({ id, networkId }: ShareEndpoint, reason: string): Promise<void> {
    const { endpoints, logger } = this.options;
    logger.info({ endpoint: id }, `detaching a rootless container that ${reason}`);
    return endpoints.detach({ endpointId: id, network: networkId, waitMs: 1 });
  }
}

/** `id` also knows the accounts of a directory service. */
function accountOf(uid: number): Promise<string | undefined> {
  return promisify(execFile)('id', ['-nu', String(uid)], { timeout: 5_000 }).then(
    ({ stdout }) => stdout.trim(),
    () => undefined,
  );
}
