// Where a service may run (P16). A service runs on one host, unless its label admits several. The
// registry applies this rule when it commits a container, and a host applies it to its share when
// no manager answers. Both get a *placement*, which stays with the container while it is stopped.

import type { HostFact } from '../facts';
import { isAdmittedBy } from '../host-selector';
import type { Claim, Placement } from './placement-schema';

/** Stands for all hosts in `hosts`. */
export const allHosts = '*';

/** A running or stopped container of a network. */
export interface Placed {
  readonly host: string;
  readonly placement: Placement;
}

export interface PlacementFacts {
  /** The containers of the network whose services have the same name, in any project. */
  readonly namesakes: readonly Placed[];
  /** The network has the option `spread`. */
  readonly isSpread: boolean;
  /** Only the registry knows the names and labels of hosts. */
  readonly hostOf?: (id: string) => Pick<HostFact, 'name' | 'labels' | 'trustedLabels'> | undefined;
  /** The revision that commits the container. Only the registry knows it. */
  readonly revision?: number;
}

/** Returns the name that users give to the service, such as `db.shop`. */
export function claimedName({ name, project }: Claim): string {
  return project === undefined ? name : `${name}.${project}`;
}

export function isSameService(one: Claim, other: Claim): boolean {
  return one.name === other.name && one.project === other.project;
}

/** Returns the hosts that have the service: by a container of their own, or by a move. */
export function hostsWith(claim: Claim, namesakes: readonly Placed[]): string[] {
  const members = namesakes.filter(({ placement }) => isSameService(placement, claim));
  return [...new Set(members.flatMap(({ host, placement }) => placement.belongsTo ?? host))].sort();
}

/** Whether the host has containers of the service, and none of them is a second copy. */
export function hasService(claim: Claim, hostId: string, namesakes: readonly Placed[]): boolean {
  const own = containersOn(hostId, claim, namesakes);
  return own.length > 0 && own.every(({ placement }) => placement.belongsTo === undefined);
}

/** Whether the container's label admits each of these hosts. */
export function admitsAll(
  { hosts }: Claim,
  hostIds: readonly string[],
  { isSpread, hostOf }: Pick<PlacementFacts, 'isSpread' | 'hostOf'>,
): boolean {
  if (isSpread || hosts === allHosts) return true;
  if (hosts === undefined) return new Set(hostIds).size <= 1;
  return hostIds.every((id) => isAdmittedBy(hosts, { id, ...hostOf?.(id) }));
}

/** Applies the rule to a container that starts on a host. */
export function place(claim: Claim, hostId: string, facts: PlacementFacts): Placement {
  const { namesakes, revision = Number.MAX_SAFE_INTEGER } = facts;
  const members = namesakes
    .map(({ placement }) => placement)
    .filter((placement) => isSameService(placement, claim));
  const [own] = containersOn(hostId, claim, namesakes);
  const moves = own
    ? own.placement.moves
    : Math.max(0, ...members.map((member) => member.moves ?? 0));
  const belongsTo = hostsWith(claim, namesakes).filter((id) => id !== hostId);
  return {
    ...claim,
    since: Math.min(revision, ...members.map(({ since }) => since)),
    ...(moves !== undefined && { moves }),
    ...(isQualified(claim, namesakes) && { isQualified: true }),
    ...(!mayStart(claim, hostId, facts) && { belongsTo }),
  };
}

function mayStart(claim: Claim, hostId: string, facts: PlacementFacts): boolean {
  const { namesakes, isSpread } = facts;
  if (isSpread || hasService(claim, hostId, namesakes)) return true;
  const hostIds = hostsWith(claim, namesakes);
  // A second copy does not wait in line for the end of the first.
  const hasSecondCopy = containersOn(hostId, claim, namesakes).length > 0;
  if (hasSecondCopy && claim.hosts === undefined && !hostIds.includes(hostId)) return false;
  return admitsAll(claim, [hostId, ...hostIds], facts);
}

function containersOn(hostId: string, claim: Claim, namesakes: readonly Placed[]): Placed[] {
  return namesakes.filter(
    ({ host, placement }) => host === hostId && isSameService(placement, claim),
  );
}

/** A record keeps its name, since its addresses and ports are stored under it. */
function isQualified(claim: Claim, namesakes: readonly Placed[]): boolean {
  const ofProjects = namesakes.flatMap(({ placement }) => (placement.project ? placement : []));
  const member = ofProjects.find((placement) => isSameService(placement, claim));
  if (member !== undefined) return member.isQualified === true;
  return claim.project !== undefined && ofProjects.some((other) => !other.isQualified);
}

export interface Move {
  /** The host that gets the service. */
  readonly to: string;
  readonly moves: number;
}

/** Returns the placement that a container has after a move of its service. */
export function afterMove(
  { host, placement: { belongsTo: _, ...placement } }: Placed,
  { to, moves }: Move,
  facts: Pick<PlacementFacts, 'isSpread' | 'hostOf'>,
): Placement {
  const stays = host === to || admitsAll(placement, [host, to], facts);
  return { ...placement, moves, ...(!stays && { belongsTo: [to] }) };
}

/** Returns the last move that any container of one service tells of. */
export function lastMove(members: readonly Placed[]): Move | undefined {
  const told = members.flatMap(({ host, placement: { moves, belongsTo: [to] = [host] } }) =>
    to === undefined || moves === undefined ? [] : { to, moves },
  );
  return told.toSorted((one, other) => other.moves - one.moves)[0];
}
