// Reads the state of managers, hosts and networks from the gateway. Counts the addresses of a network again only when it has changed.

import type {
  ClusterStatus,
  HostView as Host,
  MemberStatus,
  NetworkView as Network,
  Problem,
  ServiceTraffic,
} from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import { serviceRates, type ServiceRate } from '@skein/gateway-client';
import type { Api } from '../client/api';
import { quorumMargin, type Margin } from '../cluster/quorum';

type MemberView = Pick<MemberStatus, 'id' | 'role' | 'lag' | 'diskLatencyMs' | 'healthy'>;
export interface ClusterView extends Pick<
  ClusterStatus,
  'leaderId' | 'term' | 'revision' | 'commitIndex'
> {
  /** Log entries per second since the last reading. Null at the first one. */
  readonly commitsPerSecond: number | null;
  readonly quorum: Margin;
  readonly bytes: number;
  readonly members: readonly MemberView[];
  readonly alarms: readonly string[];
}
export interface HostView extends Pick<
  Host,
  'name' | 'state' | 'endpoints' | 'networks' | 'programmed' | 'repairs' | 'since'
> {
  readonly isDraining: boolean;
  /** It has a fault, or does not reach another host over the overlay. */
  readonly isFaulty: boolean;
}
export interface NetworkView {
  readonly name: string;
  readonly endpoints: number;
  readonly hosts: number;
  /** Undefined until it has been counted. Text if it exceeds the range of numbers. */
  readonly used: number | string | undefined;
  readonly total: number | string | undefined;
}
export interface TopView {
  readonly at: number;
  /** Why the reading failed. The other fields are then from the last successful one. */
  readonly failure: string | null;
  readonly cluster: ClusterView | null;
  readonly hosts: readonly HostView[];
  readonly networks: readonly NetworkView[];
  /** The busiest is first. */
  readonly services: readonly ServiceRate[];
  /** The causes that are not muted, the most urgent first. Null: the cluster gives no list. */
  readonly problems: readonly Problem[] | null;
}

/** Maximum number of networks that are counted in one reading. The others follow in the next ones. */
const maxCounted = 16;
/** Short, because the display is updated each second. */
const limitMs = 3_000;

export class ClusterPoller {
  #last: TopView = {
    at: 0,
    failure: null,
    cluster: null,
    hosts: [],
    networks: [],
    services: [],
    problems: null,
  };
  #counts: ServiceTraffic['services'] = [];
  #lastAt = 0;
  readonly #usage = new Map<
    string,
    { readonly stamp: string; readonly used: number; readonly total: number | string }
  >();

  constructor(private readonly api: Pick<Api, 'ask'>) {}

  /** Never rejects. A failure is returned with the previous state. */
  async poll(): Promise<TopView> {
    const at = Date.now();
    try {
      const [cluster, { hosts }, { networks }, list, traffic] = await Promise.all([
        this.api.ask('/v1/cluster', {}, limitMs),
        this.api.ask('/v1/hosts', { limit: 1_000 }, limitMs),
        this.api.ask('/v1/networks', { limit: 1_000 }, limitMs),
        // The frame says when the list is missing, and shows the rest.
        this.api.ask('/v1/problems', {}, limitMs).catch(() => undefined),
        this.api.ask('/v1/traffic/services', {}, limitMs).catch(() => undefined),
      ]);
      const counts = traffic?.services ?? [];
      await this.#count(networks);
      const seenAt = performance.now();
      this.#last = {
        at,
        failure: null,
        cluster: this.#cluster(cluster, seenAt - this.#lastAt),
        hosts: hosts.map(hostView),
        networks: networks.map(({ id, name, endpoints, hosts }): NetworkView => {
          const usage = this.#usage.get(id);
          return { name, endpoints, hosts: hosts.length, used: usage?.used, total: usage?.total };
        }),
        services: serviceRates(counts, this.#counts),
        problems:
          list?.problems.filter(({ isMuted, followsFrom }) => !isMuted && !followsFrom) ?? null,
      };
      this.#lastAt = seenAt;
      this.#counts = counts;
    } catch (thrown) {
      this.#last = { ...this.#last, at, failure: SkeinError.from(thrown).message };
    }
    return this.#last;
  }

  #cluster(seen: ClusterStatus, elapsedMs: number): ClusterView {
    const before = this.#last.cluster;
    const entries = seen.commitIndex - (before?.commitIndex ?? 0);
    return {
      leaderId: seen.leaderId,
      term: seen.term,
      revision: seen.revision,
      commitIndex: seen.commitIndex,
      commitsPerSecond: before === null ? null : Math.max(0, (entries / elapsedMs) * 1_000),
      quorum: quorumMargin(seen.members, seen.configuration),
      bytes: seen.bytes ?? 0,
      members: seen.members.map(({ id, role, lag, diskLatencyMs, healthy }) => ({
        id,
        role,
        lag,
        diskLatencyMs,
        healthy,
      })),
      alarms: (seen.alarms ?? []).map(({ alarm }) => alarm),
    };
  }

  async #count(networks: readonly Network[]): Promise<void> {
    const changed = networks.filter((each) => this.#usage.get(each.id)?.stamp !== stampOf(each));
    await Promise.all(
      changed.slice(0, maxCounted).map(async (each) => {
        const place = '/v1/networks/{network}/addresses';
        const first = { network: each.id, limit: 1 };
        // The network may have just been deleted.
        const found = await this.api.ask(place, first, limitMs).catch(() => undefined);
        if (found === undefined) return;
        const { used, total } = found;
        this.#usage.set(each.id, { stamp: stampOf(each), used, total });
      }),
    );
    const ids = new Set(networks.map(({ id }) => id));
    for (const id of this.#usage.keys()) if (!ids.has(id)) this.#usage.delete(id);
  }
}

const stampOf = ({ revision, endpoints, subnets }: Network): string =>
  `${revision} ${endpoints} ${subnets.length}`;

const hostView = (host: Host): HostView => ({
  name: host.name,
  state: host.state,
  isDraining: host.isDraining === true,
  isFaulty: host.faults !== undefined || host.brokenPathsTo !== undefined,
  endpoints: host.endpoints,
  networks: host.networks,
  programmed: host.programmed,
  repairs: host.repairs,
  since: host.since,
});
