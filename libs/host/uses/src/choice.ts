// Chooses the kept addresses for a container that starts. Pure. The choice decides only which addresses it gets: its names and rights follow
// from what its runtime says about it afterwards. So a wrong guess does no harm, and is possible where the runtime does not name it.

import { address, cidr, contains } from '@skein/ip';
import { isRunning } from '@skein/uses';
import { bare } from '../../agent/src/share/current-share';
import { keptAs, type Container, type OwnEndpoint } from '../../agent/src/share/own-endpoint';

export interface Starting {
  readonly networkId: string;
  readonly engine?: 'docker' | undefined;
  /** The container is one of these. Absent: it may be any. */
  readonly containers?: readonly Container[] | undefined;
  readonly addresses?: readonly string[] | undefined;
  readonly mac?: string | undefined;
  readonly ranges?: readonly string[] | undefined;
}

/** `stopped`: the last to stop first. `all`: all records of the host. */
export function chooseKept(
  starting: Starting,
  stopped: readonly OwnEndpoint[],
  all: readonly OwnEndpoint[],
): OwnEndpoint | undefined {
  const { containers, addresses } = starting;
  const mayBeGuessed = ({ container }: OwnEndpoint): boolean =>
    addresses !== undefined || container?.isFixed !== true;
  const isCertain = containers?.length === 1;
  const fitting = stopped.filter((own) => fits(own, starting) && (isCertain || mayBeGuessed(own)));
  const forAnybody = fitting.find((own) => mayBeGuessed(own) && keptAs(own) !== 'spare');
  // An engine makes up a new MAC for each start, unless the container has a fixed one.
  const byMac = fitting.find(({ mac }) => mac === starting.mac);
  if (containers === undefined) return byMac ?? forAnybody;
  if (byMac !== undefined && isOfOne(byMac, containers)) return byMac;
  const isGuessedAway = (own: OwnEndpoint): boolean =>
    isGuessed(own) && own.networkId === starting.networkId && isOfOne(own, containers);
  return (
    fitting.find(({ container }) => containers.some(({ id }) => id && id === container?.id)) ??
    fitting.find((own) => isOfOne(own, containers)) ??
    (all.some(isGuessedAway) ? forAnybody : undefined)
  );
}

/** The released addresses that the container had last. It may get them again from the store. */
export function formerAddresses(
  starting: Starting,
  all: readonly OwnEndpoint[],
): string[] | undefined {
  const { containers = [], addresses } = starting;
  if (addresses !== undefined || containers.length !== 1) return undefined;
  const isFormer = (own: OwnEndpoint): boolean =>
    isGivenUp(own) && own.container?.isFixed !== true && isOfOne(own, containers);
  return all.findLast((own) => isFormer(own) && fits(own, starting))?.addresses.map(bare);
}

/** Whether a container runs with the addresses, and the host does not know yet which one. */
export function isGuessed(own: OwnEndpoint): boolean {
  return isRunning(own) && own.isGuessed === true;
}

export function isGivenUp({ state }: OwnEndpoint): boolean {
  return state === 'released' || state === 'ended';
}

export function isOfOne({ container }: OwnEndpoint, containers: readonly Container[]): boolean {
  return containers.some(
    ({ name, id }) => name === container?.name || (id && id === container?.id),
  );
}

export function fits(
  own: OwnEndpoint,
  { networkId, engine, addresses = [], ranges = [] }: Starting,
) {
  if (own.networkId !== networkId || own.engine !== engine) return false;
  const held = own.addresses.map((text) => address(bare(text)));
  const has = (text: string): boolean => own.addresses.map(bare).includes(text);
  const isIn = (text: string): boolean => held.some((each) => contains(cidr(text), each));
  return addresses.every(has) && (addresses.length > 0 || ranges.every(isIn));
}
