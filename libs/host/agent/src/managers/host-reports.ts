// Selects what a heartbeat reports about other hosts. If each host reported on all others, the registry's work would grow with the square
// of their number. So in a large cluster the hosts form a ring, and each reports on those that follow it.

import type { Opinion, Reachability } from '@skein/contracts';
import { hashText } from '@skein/share';

export interface HostReports {
  readonly opinions: Opinion[];
  readonly reachability: Reachability[];
}

/** Reports of one kind from all hosts together. Up to 100 hosts report on all others, and all paths fit into one message. */
const reportsPerCluster = 10_000;
/** A silent host is only kept up by a report, so it must be unlikely that all who report on it are silent too. */
const minOpinions = 16;
const minPaths = 4;
/** The most that a heartbeat may contain of each kind. */
const maxReports = 1_024;

export function limitReports(self: string, all: HostReports): HostReports {
  const hosts = 1 + Math.max(all.opinions.length, all.reachability.length);
  const each = Math.floor(reportsPerCluster / hosts);
  if (each >= hosts - 1) return all;
  const paths = inRingOrder(self, all.reachability);
  return {
    opinions: limitOpinions(inRingOrder(self, all.opinions), Math.max(minOpinions, each)),
    reachability: [
      ...paths.filter(({ state }) => state !== 'ok'),
      ...paths.filter(({ state }) => state === 'ok'),
    ].slice(0, Math.max(minPaths, each)),
  };
}

/**
 * Ends after `count` hosts that are alive, so `count` live hosts report on each host, however many have failed. Further suspicions are
 * left out, because the registry weighs them against the reports that the host is alive.
 */
function limitOpinions(ring: readonly Opinion[], count: number): Opinion[] {
  let end = 0;
  for (let alive = 0; end < ring.length && alive < count; end += 1) {
    if (ring[end]?.state === 'alive') alive += 1;
  }
  const blocked = ring
    .slice(end)
    .filter(({ state, udpBlocked }) => udpBlocked && state === 'alive');
  return [...ring.slice(0, end), ...blocked.slice(0, count)].slice(0, maxReports);
}

/** By the hash of the id, because hosts with similar ids often fail together. */
function inRingOrder<Report extends { readonly host: string }>(
  self: string,
  reports: readonly Report[],
): Report[] {
  const own = hashText(self).high;
  return reports
    .map((report) => ({ report, distance: (hashText(report.host).high - own) >>> 0 }))
    .sort((one, other) => one.distance - other.distance)
    .map(({ report }) => report);
}
