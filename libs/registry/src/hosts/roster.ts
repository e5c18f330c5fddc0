// Heartbeats and reports of hosts since this replica became active. Not stored, but the basis of decisions about hosts.

import type {
  HostView,
  Opinion,
  ParsedRequestOf,
  Reachability,
  heartbeatContract,
} from '@skein/contracts';
import type { ObservedHost } from './liveness-rule';

export type Heartbeat = ParsedRequestOf<typeof heartbeatContract>;

export interface Heard {
  readonly at: number;
  /** How long after that no heartbeat is expected. */
  readonly restMs?: number | undefined;
  readonly programmed: number;
  readonly isStopping?: boolean | undefined;
  /** Number of drift repairs of all kinds. */
  readonly repairs: number;
  readonly accuses: readonly string[];
  readonly suspects?: readonly string[] | undefined;
  readonly vouchesFor: readonly string[];
  /** Hosts that it reaches over TCP but not over UDP. */
  readonly blockedTo?: readonly string[] | undefined;
  /** Results of its path tests to other hosts. */
  readonly reachability?: readonly Reachability[] | undefined;
  /** Number of frames that its filters dropped. */
  readonly dropped?: HostView['dropped'];
  readonly problems?: Heartbeat['problems'];
  readonly vxlanPort?: number | undefined;
}

type Opinions = NonNullable<HostView['opinions']>;

/** An agent that has registered answers probes a second after it has its share. Others then need two more to probe it and report that. */
const probesResumeMs = 5_000;

export class Roster {
  readonly #heard = new Map<string, Heard>();
  readonly #grantedAt = new Map<string, number>();
  readonly #upSince = new Map<string, number>();
  readonly #registeredAt = new Map<string, number>();
  /**
   * For each host, those that it already reported as dead or suspect when they registered. Such a report is about the agent's former run,
   * so it does not count. Otherwise a starting agent that is busy for a moment would be marked as down before gossip has found it.
   */
  readonly #outdatedReports = new Map<string, readonly string[]>();

  /** `since` is when this replica became active. It counts as the last heartbeat of hosts without one. */
  constructor(private readonly since: number) {}

  heard(hostId: string): Heard | undefined {
    return this.#heard.get(hostId);
  }

  /** The host's results of its path tests. An agent answers no probes while it restarts, which says nothing about the path to it. */
  pathsFrom(hostId: string): Reachability[] {
    const { at = 0, reachability = [] } = this.#heard.get(hostId) ?? {};
    const wasRestarting = (other: string): boolean =>
      this.#heard.get(other)?.isStopping === true ||
      at < (this.#registeredAt.get(other) ?? -Infinity) + probesResumeMs;
    return reachability.filter(({ host, state }) => state !== 'none' || !wasRestarting(host));
  }

  /** When the host came up, or this replica became active. */
  upSince(hostId: string): number {
    return this.#upSince.get(hostId) ?? this.since;
  }

  /** `isComingUp`: the host was down or new. */
  registered(hostId: string, at: number, isComingUp = false): void {
    if (isComingUp) {
      this.#upSince.set(hostId, at);
      this.#grantedAt.delete(hostId);
    }
    this.#registeredAt.set(hostId, at);
    for (const [by, { accuses, suspects = [] }] of this.#heard) {
      if (!accuses.includes(hostId) && !suspects.includes(hostId)) continue;
      this.#outdatedReports.set(by, [...new Set(this.#outdatedReports.get(by)).add(hostId)]);
    }
    const { programmed = 0, repairs = 0 } = this.#heard.get(hostId) ?? {};
    this.#heard.set(hostId, { at, programmed, repairs, accuses: [], vouchesFor: [] });
  }

  heartbeat(heartbeat: Heartbeat, at: number): void {
    const { host, programmed, repairs, opinions, reachability, dropped, isStopping } = heartbeat;
    const about = (...states: Opinion['state'][]): string[] =>
      opinions.filter(({ state }) => states.includes(state)).map((each) => each.host);
    const accuses = about('dead', 'left');
    const suspects = about('suspect');
    const vouchesFor = about('alive');
    const isDoubted = (other: string) => accuses.includes(other) || suspects.includes(other);
    this.#outdatedReports.set(host, this.#outdatedReports.get(host)?.filter(isDoubted) ?? []);
    const blockedTo = opinions.filter(({ udpBlocked }) => udpBlocked).map((each) => each.host);
    const total = Object.values(repairs).reduce((sum, count) => sum + count, 0);
    const said = { accuses, suspects, vouchesFor, blockedTo, reachability, dropped, isStopping };
    const { problems, vxlanPort } = heartbeat;
    this.#heard.set(host, { at, programmed, repairs: total, ...said, problems, vxlanPort });
  }

  /** The answer to its last heartbeat has allowed the host to be quiet. */
  allowQuiet(hostId: string, restMs: number): void {
    const heard = this.#heard.get(hostId);
    if (heard !== undefined) this.#heard.set(hostId, { ...heard, restMs });
  }

  endQuiet(hostId: string, now: number): void {
    const { at = now, restMs = 0 } = this.#heard.get(hostId) ?? {};
    this.allowQuiet(hostId, Math.min(restMs, now - at));
  }

  /** From when the host's silence counts. Undefined if this replica has not heard it. */
  silentFrom(hostId: string): number | undefined {
    const heard = this.#heard.get(hostId);
    return heard && heard.at + (heard.restMs ?? 0);
  }

  /** To be called when an answer granted a lease. */
  granted(hostId: string, at: number): void {
    this.#grantedAt.set(hostId, at);
  }

  grantedAt(hostId: string): number | undefined {
    return this.#grantedAt.get(hostId);
  }

  /** Reports about each host, from hosts that were heard or quiet since `since`. Contains only hosts with reports. */
  opinions(since: number): ReadonlyMap<string, Opinions> {
    const opinions = new Map<string, Opinions>();
    const of = (host: string): Opinions =>
      opinions.getOrInsert(host, { alive: 0, suspect: [], dead: [] });
    for (const [by, { at, restMs = 0, vouchesFor, suspects = [], accuses }] of this.#heard) {
      if (at + restMs < since) continue;
      for (const host of vouchesFor) if (host !== by) of(host).alive += 1;
      for (const host of suspects) of(host).suspect.push(by);
      for (const host of accuses) of(host).dead.push(by);
    }
    return opinions;
  }

  /** For each host, the hosts that report that their datagrams do not reach it. Contains only hosts with reports. */
  udpBlockedFrom(): ReadonlyMap<string, ReadonlySet<string>> {
    const blocked = new Map<string, Set<string>>();
    for (const [by, { blockedTo = [] }] of this.#heard) {
      for (const host of blockedTo) blocked.getOrInsert(host, new Set()).add(by);
    }
    return blocked;
  }

  forget(hostId: string): void {
    this.#heard.delete(hostId);
    this.#grantedAt.delete(hostId);
    this.#upSince.delete(hostId);
    this.#registeredAt.delete(hostId);
    this.#outdatedReports.delete(hostId);
  }

  observe(hosts: Iterable<{ readonly id: string; readonly state: 'up' | 'down' }>): ObservedHost[] {
    return [...hosts].map(({ id, state }) => {
      const heard = this.#heard.get(id);
      const { at = this.since, restMs = 0, accuses = [], vouchesFor = [] } = heard ?? {};
      const { suspects = [], isStopping } = heard ?? {};
      const counts = (other: string) => this.#outdatedReports.get(id)?.includes(other) !== true;
      return {
        id,
        state,
        lastHeardAt: at + restMs,
        restMs,
        accuses: accuses.filter(counts),
        suspects: suspects.filter(counts),
        vouchesFor,
        isStopping,
      };
    });
  }
}
