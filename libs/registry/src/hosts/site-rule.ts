// Decides with which hosts a host talks in clear. Pure.
//
// Invariant (P9): one public address proves no common network, since a provider may put many homes
// behind it. So hosts behind NAT share a site only after each has answered each other one there.

import type { HostRecord } from '@skein/contracts';
import { crossesInternet, siteOf, standInFor } from '@skein/share';

type Place = Pick<HostRecord, 'id' | 'vtep' | 'publicAddress'>;

/** Two hosts may have one address only if NAT keeps them apart. */
export function clashes(one: Place, other: Place): boolean {
  const isOpen = one.publicAddress === undefined && other.publicAddress === undefined;
  return isOpen && one.id !== other.id && one.vtep === other.vtep;
}

/** Returns the fields of a host that registers. */
export function placeOf(
  host: Place & Pick<HostRecord, 'bootId'>,
  known: HostRecord | undefined,
  hosts: readonly HostRecord[],
  nowMs: number,
): Pick<HostRecord, 'site' | 'standIn'> {
  const { id, vtep, publicAddress, bootId } = host;
  const others = hosts.filter((other) => other.id !== id);
  const before = known?.vtep === vtep ? known : undefined;
  const isTaken = others.some((other) => other.vtep === vtep && other.standIn === undefined);
  const isInUse = (address: string): boolean => others.some((other) => other.standIn === address);
  // Without its stand-in, the host's containers would see their host at another address.
  const kept = isTaken || before?.bootId === bootId ? before?.standIn : undefined;
  const standIn = kept ?? (isTaken ? standInFor(id, isInUse) : undefined);
  return {
    ...(publicAddress !== undefined && { site: before?.site ?? `${id}-${nowMs}` }),
    ...(standIn !== undefined && { standIn }),
  };
}

function mayShareSite(host: HostRecord): boolean {
  const isApart = host.standIn !== undefined || host.isTunnelOnly === true;
  return host.publicAddress !== undefined && !isApart && !crossesInternet(host.vtep);
}

/**
 * Returns the site that the host should join, if there is one. It is the larger one of the two, so
 * that all hosts of a network end in one site.
 */
export function betterSite(
  host: HostRecord,
  hosts: readonly HostRecord[],
  hasAnswered: (asking: string, answering: string) => boolean,
): string | undefined {
  if (!mayShareSite(host)) return undefined;
  const near = hosts.filter(
    (other) => other.publicAddress === host.publicAddress && mayShareSite(other),
  );
  const [best] = [...Map.groupBy(near, siteOf).values()]
    .filter((members) =>
      members.every((member) => {
        // Invariant (P4): a host that is down would go on with the former path.
        if (member.state !== 'up') return false;
        if (member.site === host.site) return true;
        return hasAnswered(host.id, member.id) && hasAnswered(member.id, host.id);
      }),
    )
    .sort((one, other) => other.length - one.length || (one[0]!.site! < other[0]!.site! ? -1 : 1));
  const isOwnUp = near.every(({ site, state }) => site !== host.site || state === 'up');
  return isOwnUp && best?.[0]?.site !== host.site ? best?.[0]?.site : undefined;
}
