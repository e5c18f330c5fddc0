// The problems of hosts, from their records, their heartbeats and their probes.

import { compareVersions, versionOf, type Time, listed } from '@skein/basics';
import { isTooOld, type HostView, type UnregisteredHost } from '@skein/contracts';
import {
  timeText,
  brokenPath,
  closedPortProblems,
  faultProblems,
  ofCluster,
  ofHost,
  raise,
  rebootMs,
  reportedProblem,
  type RaisedProblem,
} from '@skein/problems';
import { defaultTunnelPort } from '@skein/share';
import type { Domain } from '../domain';
import { missingNameProblem } from './missing-names';
import { projectsOn } from './project-problems';

/** As long as `skein join` waits for its agent. */
const registerWithinMs = 300_000;
/** Agents read their counters of dropped frames at least twice in this time. */
const spoofingLastsMs = 120_000;

const maxProjects = 50;

export class HostProblems {
  /** By host: its count of spoofed frames, and the last two times at which that had risen. */
  readonly #spoofed = new Map<string, { readonly count: number; readonly risenAtMs: number[] }>();
  /** The revision of the last round, which each host should have programmed by now. */
  #dueRevision = 0;

  constructor(
    private readonly domain: Domain,
    private readonly time: Pick<Time, 'monotonicMs' | 'wallMs'>,
  ) {}

  find(hosts: readonly HostView[]): RaisedProblem[] {
    const problems = [
      ...hosts.flatMap((host) => (host.state === 'up' ? this.#ofUp(host) : this.#ofDown(host))),
      ...hosts.flatMap(faultProblems),
      ...this.#ofPaths(hosts),
      ...this.#ofSlowPaths(),
      ...this.#ofPublicHosts(),
      // A host that is too old has a problem of its own, with another step to take.
      ...versionProblems(hosts.filter((host) => !isTooOld(host))),
      ...unregisteredProblems(this.domain.unregistered.list(), this.time.wallMs()),
    ];
    this.#dueRevision = this.domain.view.revision;
    return problems;
  }

  /** A host that was drained, or whose agent has said that it stops, is usually back soon. */
  #ofDown(host: HostView): RaisedProblem[] {
    const isPlanned = host.isDraining ?? this.domain.roster.heard(host.id)?.isStopping;
    const patience = isPlanned ? { patienceMs: rebootMs } : {};
    const reason = host.reason ?? 'no reason given';
    const down = raise('host_down.silent', ofHost(host), { reason }, patience);
    const projects = projectsOn(this.domain.view.state, host.id);
    if (projects.length === 0) return [down];
    const values = { projects: listed(projects, maxProjects) };
    return [down, raise('projects_hit', ofHost(host), values, patience)];
  }

  #ofUp(host: HostView): RaisedProblem[] {
    const { roster, view, feeds } = this.domain;
    const { silentMs, udpBlockedFrom, gossip } = host;
    const problems = (roster.heard(host.id)?.problems ?? []).map((reported) =>
      reported.code === 'name_not_found'
        ? missingNameProblem(view, host, reported)
        : reportedProblem(host, reported),
    );
    const subject = ofHost(host);
    if (silentMs !== undefined) problems.push(raise('host_cut_off', subject, {}));
    // A restored store sends nothing until all hosts have reported.
    if (!view.isRestored && (feeds.feed(host.id)?.acked ?? 0) < this.#dueRevision)
      problems.push(raise('host_behind', subject, {}));
    if (udpBlockedFrom !== undefined) {
      const port = gossip.slice(gossip.lastIndexOf(':') + 1);
      problems.push(raise('gossip_blocked', subject, { peers: listed(udpBlockedFrom), port }));
    }
    if (this.#keepsSpoofing(host)) problems.push(raise('frames_spoofed', subject, {}));
    return problems;
  }

  /** A few such frames are normal when a container ends, or changes its networks. */
  #keepsSpoofing({ id, dropped }: HostView): boolean {
    const count = dropped?.spoofed ?? 0;
    const nowMs = this.time.monotonicMs();
    const { count: before = 0, risenAtMs = [] } = this.#spoofed.get(id) ?? {};
    const times = count > before ? [...risenAtMs, nowMs].slice(-2) : risenAtMs;
    if (count > 0) this.#spoofed.set(id, { count, risenAtMs: times });
    else this.#spoofed.delete(id);
    return times.length === 2 && times.every((atMs) => nowMs - atMs < spoofingLastsMs);
  }

  #ofPublicHosts(): RaisedProblem[] {
    const { publicHosts, view } = this.domain;
    return [...publicHosts.awaited].flatMap(([id, silent]) => {
      const host = view.state.host(id);
      if (host === undefined) return [];
      const { port = defaultTunnelPort } = host.tunnel ?? {};
      const names = listed(silent.map((other) => view.state.host(other)?.name ?? other));
      const ports = `${port}/udp ${port + 1}/udp`;
      return raise('public_in_clear', ofHost(host), { names, ports });
    });
  }

  /** Returns a note for each reason for which working paths are not direct. */
  #ofSlowPaths(): RaisedProblem[] {
    const { matrix, view } = this.domain;
    if (!view.state.sites.hasSites) return [];
    const nameOf = (id: string): string => view.state.host(id)?.name ?? id;
    const slow = matrix
      .pairs()
      .pairs.filter(
        ({ state, path, overTcp }) => state === 'ok' && (overTcp ?? path === 'relayed'),
      );
    return [...Map.groupBy(slow, ({ reason = '' }) => reason)].map(([reason, own]) => {
      const texts = own.map(({ from, to }) => [from, to].map(nameOf).sort().join(' ↔ '));
      const { from, to, overTcp } = own[0]!;
      const id = overTcp?.[0] ?? [from, to].sort()[0]!;
      const subject = ofHost({ id, name: nameOf(id) });
      const values = { pairs: listed([...new Set(texts)].sort()), reason };
      return raise(overTcp ? 'path_slow.tcp' : 'path_slow.relay', subject, values);
    });
  }

  #ofPaths(hosts: readonly HostView[]): RaisedProblem[] {
    if (hosts.every(({ brokenPathsTo }) => brokenPathsTo === undefined)) return [];
    const { matrix, roster, view } = this.domain;
    const { pairs } = matrix.pairs();
    const broken = pairs.filter(({ state }) => state !== 'ok');
    const byId = new Map(hosts.map((host) => [host.id, host]));
    const vxlanPort = roster.heard(broken[0]?.from ?? '')?.vxlanPort;
    return [
      ...closedPortProblems(pairs, vxlanPort, (id) => view.state.host(id)?.tunnel?.port),
      ...broken.map((pair) => {
        const { from, to, network } = pair;
        const values = brokenPath(pair, (id) => byId.get(id));
        const subject = ofHost(byId.get(from) ?? { id: from });
        return raise('path_broken', subject, values, { hosts: [from, to], network });
      }),
    ];
  }
}

/** Returns a problem for each version that is older than the newest in the cluster. */
export function versionProblems(
  hosts: readonly Pick<HostView, 'name' | 'version'>[],
): RaisedProblem[] {
  const versions = [...new Set(hosts.map(versionOf))].sort(compareVersions);
  const newest = versions.at(-1) ?? '';
  return versions.slice(0, -1).map((version) => {
    const behind = hosts.filter((host) => versionOf(host) === version).map(({ name }) => name);
    const verb = behind.length === 1 ? 'runs' : 'run';
    const names = listed(behind.sort());
    return raise('versions_differ', ofCluster, { names, verb, version, newest });
  });
}

export function unregisteredProblems(
  hosts: readonly UnregisteredHost[],
  nowMs: number,
): RaisedProblem[] {
  return hosts
    .filter(({ joinedAt }) => nowMs - joinedAt > registerWithinMs)
    .map(({ id, joinedAt, joinToken }) =>
      raise('host_unregistered', ofHost({ id }), { time: timeText(joinedAt), joinToken }),
    );
}
