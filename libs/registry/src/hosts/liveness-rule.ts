// Decides from heartbeats and gossip which hosts are committed as `down`. Pure.

export const limits = {
  /** A host is not marked as down while its last heartbeat is younger, and its reports about others count only while it is. */
  silenceMs: 1_500,
  /**
   * After this time without a heartbeat, suspicions count like reports of a dead host, if more hosts suspect it than report it alive.
   * Heartbeats and gossip take different paths, and both have failed.
   */
  suspectSilenceMs: 3_500,
  /** After this time without a heartbeat, a host is down unless another host reports it alive. */
  loneSilenceMs: 10_000,
  /** A host whose agent has announced its stop is not marked as down before this time, so that a restart withdraws no name. */
  restartMs: 20_000,
  /** Number of hosts that must report a host as dead. */
  accusers: 2,
  /** Time window of the limit on hosts that are marked as down. */
  limitWindowMs: 10_000,
} as const;

/** How long a host may be quiet between heartbeats in a cluster of up to 250 hosts. */
export const shortestRestMs = 5_000;

export interface ObservedHost {
  readonly id: string;
  /** Committed state. */
  readonly state: 'up' | 'down';
  /** When its last heartbeat arrived. For a host that was allowed to rest, when that rest ends. */
  readonly lastHeardAt: number;
  /** The length of that rest. */
  readonly restMs?: number | undefined;
  /** Its latest heartbeat announced that the agent stops. */
  readonly isStopping?: boolean | undefined;
  /** Hosts that its latest heartbeat reported as dead or left. */
  readonly accuses: readonly string[];
  /** Hosts that it reported as suspect. */
  readonly suspects?: readonly string[];
  /** Hosts that it reported as alive. */
  readonly vouchesFor: readonly string[];
}

export interface Observation {
  readonly now: number;
  /** No host is marked as down before this time, so that heartbeats can arrive. */
  readonly holdDownUntil: number;
  readonly hosts: readonly ObservedHost[];
  /** When hosts were recently marked as down, one entry for each. */
  readonly cutsAt: readonly number[];
}

export interface Cut {
  readonly down: readonly { readonly host: string; readonly reason: string }[];
  /** Further hosts that stay up because of the limit. */
  readonly postponed: readonly string[];
}

export function decideCut(seen: Observation): Cut {
  if (seen.now < seen.holdDownUntil) return { down: [], postponed: [] };
  const up = seen.hosts.filter((host) => host.state === 'up');
  const silentMsOf = (host: ObservedHost): number => Math.floor(seen.now - host.lastHeardAt);
  const silent = up.filter(
    (host) => silentMsOf(host) >= (host.isStopping === true ? limits.restartMs : limits.silenceMs),
  );
  if (silent.length === 0) return { down: [], postponed: [] };
  const judges = up.filter((host) => silentMsOf(host) < limits.silenceMs);
  const needed = Math.min(limits.accusers, judges.length);
  const condemned = reportsAbout(silent, judges)
    .flatMap((reports) => {
      const { host } = reports;
      const reason = reasonAgainst(reports, silentMsOf(host), needed);
      return reason === undefined ? [] : [{ host, reason }];
    })
    .sort((a, b) => a.host.lastHeardAt - b.host.lastHeardAt || (a.host.id < b.host.id ? -1 : 1));
  const allowed = allowedByLimit(seen);
  return {
    down: condemned.slice(0, allowed).map(({ host, reason }) => ({ host: host.id, reason })),
    postponed: condemned.slice(allowed).map(({ host }) => host.id),
  };
}

/** The hosts that report a silent host as dead, as dead or suspect, and as alive. */
interface Reports {
  readonly host: ObservedHost;
  readonly dead: Set<string>;
  readonly doubted: Set<string>;
  readonly alive: Set<string>;
}

/** Reads each report once, however many hosts are silent. */
function reportsAbout(silent: readonly ObservedHost[], judges: readonly ObservedHost[]): Reports[] {
  const reports = new Map<string, Reports>();
  for (const host of silent) {
    reports.set(host.id, { host, dead: new Set(), doubted: new Set(), alive: new Set() });
  }
  for (const { id, accuses, suspects = [], vouchesFor } of judges) {
    for (const host of accuses) reports.get(host)?.dead.add(id);
    for (const host of [...accuses, ...suspects]) reports.get(host)?.doubted.add(id);
    for (const host of vouchesFor) reports.get(host)?.alive.add(id);
  }
  return [...reports.values()];
}

/** `needed`: the number of hosts that must agree. */
function reasonAgainst(
  { host, dead, doubted, alive }: Reports,
  silentMs: number,
  needed: number,
): string | undefined {
  if (dead.size > 0 && dead.size >= needed) {
    return `no heartbeat for ${silentMs} ms, reported dead by ${[...dead].sort().join(', ')}`;
  }
  const vouching = alive.size;
  const doubters = [...doubted];
  const areEnough = doubters.length >= needed;
  if (silentMs >= limits.suspectSilenceMs && doubters.length > vouching && areEnough) {
    return `no heartbeat for ${silentMs} ms, suspected by ${doubters.sort().join(', ')}`;
  }
  const isVouchedFor = vouching > 0;
  const loneMs = silentMs + Math.floor(Math.min(host.restMs ?? 0, shortestRestMs));
  if (isVouchedFor || loneMs < limits.loneSilenceMs) return undefined;
  return `no heartbeat for ${loneMs} ms, reported alive by no host`;
}

/** At most half of all hosts are marked as down within the window, but always at least one. */
function allowedByLimit(seen: Observation): number {
  const recent = seen.cutsAt.filter((at) => seen.now - at < limits.limitWindowMs).length;
  return Math.max(0, Math.max(1, Math.floor(seen.hosts.length / 2)) - recent);
}
