// Says why two hosts have no better path than the one that they use. Pure.

import type { HostRecord, PathFacts } from '@skein/contracts';
import { defaultTunnelPort, isIndirect, pathToRelay } from '@skein/share';

export interface PathReason {
  readonly overTcp?: string[];
  readonly reason?: string;
}

export const tunnelPortsOf = ({ tunnel }: HostRecord): string => {
  const port = tunnel?.port ?? defaultTunnelPort;
  return `${port}/udp and ${port + 1}/udp`;
};

/** `relay` is the host that `path` names. */
export function pathReason(
  ends: readonly [HostRecord, HostRecord],
  { path }: PathFacts,
  relay: HostRecord | undefined,
): PathReason {
  const [one, other] = ends.toSorted((first, second) => (first.name < second.name ? -1 : 1));
  if (path === undefined || !isIndirect(one!, other!)) return {};
  const nextHopOf = (host: HostRecord): HostRecord => relay ?? (host === one ? other! : one!);
  const slow = [one!, other!].filter(
    (host) => pathToRelay(host, nextHopOf(host).id)?.via === 'tcp',
  );
  if (slow[0] !== undefined)
    return { overTcp: slow.map(({ id }) => id), reason: tcpReason(slow[0], nextHopOf(slow[0])) };
  if (path === 'encrypted') return { reason: tunnelReason(one!, other!) };
  return {
    reason: `no direct path answers; for one, let a router forward ${tunnelPortsOf(one!)} to ${one!.name}, or give both hosts IPv6`,
  };
}

export function tcpReason(host: HostRecord, relay: HostRecord): string {
  return `UDP from ${host.name} to ${relay.name} gets no answer; for a faster path, let UDP out at ${host.name}, and open ${tunnelPortsOf(relay)} of ${relay.name}`;
}

function tunnelReason(one: HostRecord, other: HostRecord): string {
  const ends = [one, other];
  const isNear = one.publicAddress !== undefined && one.publicAddress === other.publicAddress;
  const told = ends.find(({ isTunnelOnly }) => isTunnelOnly);
  if (told !== undefined) return `${told.name} has joined with --tunnel-only`;
  if (!isNear) return 'their traffic may cross the internet';
  const twin = ends.find(({ standIn }) => standIn !== undefined);
  if (twin !== undefined) return `another host has the address of ${twin.name} too`;
  return "they are behind one NAT, but not all hosts there answer each other at their private addresses; in one LAN, run 'skein firewall open' on each";
}
