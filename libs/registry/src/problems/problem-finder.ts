// Asks each part of the registry for the problems that it knows of.

import {
  clusterStatusContract,
  SkeinError,
  usageContract,
  type ClusterStatus,
  type HostView,
  type Mute,
} from '@skein/contracts';
import { Deadline, type FailingTasks, type Messenger, type RequestContext } from '@skein/messaging';
import { ofCluster, raise, type RaisedProblem } from '@skein/problems';
import type { Alerts } from '../alerts/alerts';
import type { Domain } from '../domain';
import type { Managers } from '../managers/managers';
import type { Needs } from '../needs';
import type { NetworkEntry } from '../state/entries';
import { containerProblems, unmetDependencies } from './container-problems';
import { deviceProblems, movedDeviceProblems } from './device-problems';
import { HostProblems } from './host-problems';
import { backupProblems, layoutProblems, managerProblems } from './manager-problems';
import { bypassProblems, networkProblems, poolProblems } from './network-problems';
import { markOf, NetworkReadings } from './network-readings';
import { serviceProblems } from './service-problems';
import { optionsLeftOn, readStoredFacts, restoreProblems, type StoredFacts } from './stored-facts';
import { storeProblems } from './store-problems';
import { mtuProblems, stageProblems, wireguardProblems } from './underlay-problems';

export interface ProblemSources extends Needs<'store' | 'time'> {
  readonly domain: Domain;
  readonly managers: Pick<Managers, 'list'>;
  /** Answers `cluster-status` for an external etcd too. */
  readonly messenger: Pick<Messenger, 'request'>;
  readonly failingTasks: FailingTasks['failures'];
  readonly historyFault: () => string | undefined;
  readonly alerts?: Pick<Alerts, 'follow' | 'problems'>;
}

/** `skein doctor` must have the list within five seconds. */
const timeoutMs = 2_000;
/** A container can get another link without any change of the store. */
const linksLastMs = 300_000;

export class ProblemFinder {
  /** The time that the last round has spent on computing. */
  workMs = 0;
  readonly #hosts: HostProblems;
  readonly #pools: NetworkReadings;
  readonly #bypasses: NetworkReadings;
  /** By network: the problems that follow from its containers alone, which can be many. */
  #ofContainers = new Map<string, { readonly mark: string; readonly problems: RaisedProblem[] }>();
  #stored: { readonly revision: number; readonly facts: StoredFacts } | undefined;
  #status: ClusterStatus | undefined;

  constructor(private readonly sources: ProblemSources) {
    const { domain, time } = sources;
    const base = { view: domain.view, time };
    this.#hosts = new HostProblems(domain, time);
    this.#pools = new NetworkReadings({ ...base, read: (network) => this.#readPool(network) });
    this.#bypasses = new NetworkReadings({
      ...base,
      lastsMs: linksLastMs,
      read: (network) => bypassProblems(domain, network, this.#context()),
    });
  }

  get mutes(): readonly Mute[] {
    return this.#stored?.facts.mutes ?? [];
  }

  stop(): void {
    this.#pools.stop();
    this.#bypasses.stop();
  }

  /** Rejects if the store does not answer. `isFresh`: asks ipam and the hosts again. */
  async find(isFresh: boolean): Promise<RaisedProblem[]> {
    const { domain, managers: registry, time } = this.sources;
    const [stored, managers, ...asked] = await Promise.all([
      this.#storedFacts(isFresh),
      registry.list(),
      this.#storeProblems(),
      this.#pools.problems(isFresh),
      this.#bypasses.problems(isFresh),
      movedDeviceProblems(domain, this.#context()),
    ]);
    this.workMs = 0;
    const hosts = await this.#inOwnIteration(() =>
      domain.view.state
        .hosts()
        .map(domain.queries.hostViewer())
        .sort((a, b) => (a.name < b.name ? -1 : 1)),
    );
    const nowMs = time.wallMs();
    const ofHosts = await this.#inOwnIteration(() => [
      ...this.#hosts.find(hosts),
      ...managerProblems(managers, hosts),
      ...layoutProblems(managers.managers, hosts),
      ...backupProblems(managers.managers, stored, nowMs),
      ...restoreProblems(stored),
      ...this.#ownProblems(),
    ]);
    return [...asked.flat(), ...ofHosts, ...(await this.#ofNetworks(hosts, stored))];
  }

  async #ofNetworks(hosts: readonly HostView[], stored: StoredFacts): Promise<RaisedProblem[]> {
    const { domain, time } = this.sources;
    const { state } = domain.view;
    const hostsById = new Map(hosts.map((host) => [host.id, host]));
    const before = this.#ofContainers;
    this.#ofContainers = new Map();
    const found: RaisedProblem[][] = [];
    for (const entry of state.networks()) {
      const problems = await this.#inOwnIteration(() => {
        const network = domain.queries.network(entry);
        const own = network.hosts.flatMap((id) => hostsById.get(id) ?? []);
        const mark = markOf(state, entry);
        const known = before.get(entry.id);
        const ofContainers =
          known?.mark === mark ? known : { mark, problems: containerProblems(state, entry) };
        this.#ofContainers.set(entry.id, ofContainers);
        return [
          ...ofContainers.problems,
          ...networkProblems(state, network, own),
          ...serviceProblems(domain, entry),
          ...deviceProblems(state, entry, time.wallMs()),
          ...optionsLeftOn(entry, stored),
          ...mtuProblems(network, own),
          ...stageProblems(network, own),
        ];
      });
      found.push(problems);
    }
    const ofAll = await this.#inOwnIteration(() => [
      ...wireguardProblems(state, hosts),
      ...unmetDependencies(state),
    ]);
    return [...found.flat(), ...ofAll];
  }

  /** Lets waiting requests go first, and counts the time of the work. */
  async #inOwnIteration<Result>(work: () => Result): Promise<Result> {
    const { time } = this.sources;
    await new Promise<void>((resolve) => time.soon(resolve));
    const startMs = time.monotonicMs();
    const result = work();
    this.workMs += time.monotonicMs() - startMs;
    return result;
  }

  #ownProblems(): RaisedProblem[] {
    const { domain, failingTasks, historyFault, alerts } = this.sources;
    const fault = historyFault();
    return [
      ...(fault === undefined ? [] : [raise('history_failed', ofCluster, { fault })]),
      ...(alerts?.problems() ?? []),
      ...failingTasks().map((failure) =>
        raise('task_failing', ofCluster, failure, { title: 'registry' }),
      ),
      ...[...domain.view.malformed.keys()].map((key) =>
        raise('record_malformed', ofCluster, { key }),
      ),
    ];
  }

  async #storedFacts(isFresh: boolean): Promise<StoredFacts> {
    const { domain, store } = this.sources;
    const { revision } = domain.view;
    if (isFresh || this.#stored?.revision !== revision) {
      this.#stored = { revision, facts: await readStoredFacts(store) };
      // A command may have changed a network just before.
      await domain.view.reached(this.#stored.facts.revision, isFresh ? 200 : 0);
    }
    return this.#stored.facts;
  }

  /** Without an answer, the problems of the last one stay. */
  async #storeProblems(): Promise<RaisedProblem[]> {
    const failures = await this.sources.messenger
      .request(clusterStatusContract, {}, { timeoutMs })
      .then(
        (status) => void (this.#status = status),
        (thrown: unknown) => [unanswered('managers', thrown)],
      );
    return [...(failures ?? []), ...(this.#status ? storeProblems(this.#status) : [])];
  }

  async #readPool({ id, name }: NetworkEntry): Promise<RaisedProblem[]> {
    const request = { network: id, limit: 1 };
    try {
      const usage = await this.sources.messenger.request(usageContract, request, { timeoutMs });
      return poolProblems(name, usage.subnets);
    } catch (thrown) {
      const isGone = SkeinError.from(thrown).code === 'network_not_found';
      return isGone ? [] : [unanswered('ipam', thrown)];
    }
  }

  #context(): RequestContext {
    const deadline = Deadline.after(timeoutMs, () => this.sources.time.monotonicMs());
    return { requestId: 'problems', deadline, subject: 'problems' };
  }
}

/** `skein doctor` asks these services by itself, and fails if one is away. */
function unanswered(service: string, thrown: unknown): RaisedProblem {
  const { message, code } = SkeinError.from(thrown);
  return raise('request_failed.registry', ofCluster, { service, error: `${message} (${code})` });
}
