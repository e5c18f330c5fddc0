// Chooses the addresses for a container that starts. The choice decides only which addresses it
// gets: its names and rights follow from what its runtime says about it afterwards. But clients
// remember addresses (P16). So where the runtime does not name the container, the host guesses only
// if nothing else would start it (P12).

import { address, cidr, contains, withoutPrefix } from '@skein/ip';
import { suitsAnyContainer, type KeptAs } from '@skein/share';
import { isGivenUp, isGuessed, isOfOne, keptAs } from './container-use';
import type { Container, ContainerUse } from './container-use';

export interface Starting extends Pick<ContainerUse, 'networkId' | 'engine'> {
  /** The container is one of these. Absent: it may be any. */
  readonly containers?: readonly Container[] | undefined;
  /** The runtime has not named the container, so `containers` is a guess. */
  readonly isGuess?: boolean | undefined;
  /** A refused start is repeated when the runtime can tell whose it is. */
  readonly isRepeatable?: boolean | undefined;
  readonly addresses?: readonly string[] | undefined;
  readonly mac?: string | undefined;
  readonly ranges?: readonly string[] | undefined;
  readonly families?: readonly unknown[] | undefined;
}

export interface Situation<Use extends ContainerUse> {
  readonly uses: readonly Use[];
  /** The uses whose addresses a container may get, the last to stop first. */
  readonly stopped: readonly Use[];
  /** Undefined if the host's share lacks the network. */
  readonly network: (Parameters<typeof suitsAnyContainer>[1] & { spares?: number }) | undefined;
  /** `silent`: none answers, but they may only be changing their leader. */
  readonly managers: 'answering' | 'silent' | 'lost';
  readonly isDrained: boolean;
}

export type Choice<Use> =
  /** The container gets the addresses that the host has kept for it, or idle ones. */
  | { readonly kind: 'kept' | 'spare'; readonly use: Use }
  /** The store must grant addresses, when it has freed those of `released`. */
  | { readonly kind: 'ask'; readonly preferred?: string[] | undefined; readonly released: Use[] }
  /** A new container may have got its addresses by a guess, and gives them back when refused. */
  | { readonly kind: 'wait' }
  | { readonly kind: 'repeat' }
  | { readonly kind: 'refuse' };

export function chooseAddresses<Use extends ContainerUse>(
  starting: Starting,
  situation: Situation<Use>,
): Choice<Use> {
  const { networkId, containers = [], isGuess, addresses, families } = starting;
  const { uses, stopped, managers } = situation;
  const kept = chooseKept(starting, stopped, uses);
  if (kept !== undefined) {
    const isSafe = !mayBeOfAnother(kept, starting, stopped);
    if (!isSafe && starting.isRepeatable) return { kind: 'repeat' };
    if (isSafe || managers !== 'answering') return { kind: 'kept', use: kept };
  }
  // A container that is created again asks for its former addresses, which peers may remember.
  const preferred = formerAddresses(starting, uses);
  const needsStore = families !== undefined || (managers === 'answering' && preferred);
  const spare = needsStore ? undefined : chooseSpare(starting, situation);
  if (spare !== undefined) return { kind: 'spare', use: spare };
  if (managers !== 'answering' && isGuess && hasRun(uses, networkId, containers))
    return { kind: 'wait' };
  if (managers === 'lost') return { kind: 'refuse' };
  const wanted = addresses ?? preferred ?? [];
  const isWanted = (use: Use): boolean => plainAddressesOf(use).some((one) => wanted.includes(one));
  return { kind: 'ask', preferred, released: uses.filter(isGivenUp).filter(isWanted) };
}

/** Whether the container that starts may be another than the one whose addresses these are. */
function mayBeOfAnother(
  kept: ContainerUse,
  starting: Starting,
  stopped: readonly ContainerUse[],
): boolean {
  const { containers, addresses, mac } = starting;
  if (addresses !== undefined || kept.mac === mac) return false;
  if (containers !== undefined) return containers.length > 1;
  // The engine is booting, so it starts only containers with a restart policy.
  const expected = stopped.filter(
    (use) => fits(use, starting) && keptAs(use) === undefined && !use.container?.isFixed,
  );
  return expected.some((use) => use !== kept);
}

/** Whether the host has had one of these containers in the network, and may have it again. */
export function hasRun(
  uses: readonly ContainerUse[],
  networkId: string,
  containers: readonly Container[],
): boolean {
  return uses.some(
    (use) => use.networkId === networkId && !isGivenUp(use) && isOfOne(use, containers),
  );
}

export function chooseKept<Use extends ContainerUse>(
  starting: Starting,
  stopped: readonly Use[],
  uses: readonly Use[],
): Use | undefined {
  const { containers, addresses } = starting;
  const mayBeGuessed = ({ container }: Use): boolean =>
    addresses !== undefined || container?.isFixed !== true;
  const isCertain = containers?.length === 1;
  const fitting = stopped.filter((use) => fits(use, starting) && (isCertain || mayBeGuessed(use)));
  const forAnybody = fitting.find((use) => mayBeGuessed(use) && keptAs(use) !== 'spare');
  // An engine makes up a new MAC for each start, unless the container has a fixed one.
  const byMac = fitting.find(({ mac }) => mac === starting.mac);
  if (containers === undefined) return byMac ?? forAnybody;
  if (byMac !== undefined && isOfOne(byMac, containers)) return byMac;
  const isGuessedAway = (use: Use): boolean =>
    isGuessed(use) && use.networkId === starting.networkId && isOfOne(use, containers);
  return (
    fitting.find(({ container }) => containers.some(({ id }) => id && id === container?.id)) ??
    fitting.find((use) => isOfOne(use, containers)) ??
    (uses.some(isGuessedAway) ? forAnybody : undefined)
  );
}

/**
 * Returns the spare that has been idle for longest, since clients may remember the others. Without
 * a manager, the addresses of an exited job come next.
 */
function chooseSpare<Use extends ContainerUse>(
  starting: Starting,
  situation: Situation<Use>,
): Use | undefined {
  const oldest = (kind: KeptAs): Use | undefined =>
    idleUses(situation, starting.networkId, kind).findLast((use) =>
      fits(use, { ...starting, engine: use.engine }),
    );
  if (situation.isDrained) return undefined;
  return oldest('spare') ?? (situation.managers === 'answering' ? undefined : oldest('job'));
}

/** Returns the uses of one kind that any container may get, the last to stop first. */
export function idleUses<Use extends ContainerUse>(
  { stopped, network }: Situation<Use>,
  networkId: string,
  kind: KeptAs,
): Use[] {
  if (!network?.spares) return [];
  return stopped
    .filter((use) => use.networkId === networkId && keptAs(use) === kind)
    .filter((use) => suitsAnyContainer(use.addresses, network));
}

/** Returns the released addresses that the container had last. */
function formerAddresses(starting: Starting, uses: readonly ContainerUse[]): string[] | undefined {
  const { containers = [], addresses } = starting;
  if (addresses !== undefined || containers.length !== 1) return undefined;
  const isFormer = (use: ContainerUse): boolean =>
    isGivenUp(use) && use.container?.isFixed !== true && isOfOne(use, containers);
  const former = uses.findLast((use) => isFormer(use) && fits(use, starting));
  return former && plainAddressesOf(former);
}

function fits(use: ContainerUse, starting: Starting): boolean {
  const { networkId, engine, addresses = [], ranges = [] } = starting;
  if (use.networkId !== networkId || use.engine !== engine) return false;
  const held = plainAddressesOf(use);
  if (addresses.length > 0) return addresses.every((text) => held.includes(text));
  return ranges.every((range) => held.some((text) => contains(cidr(range), address(text))));
}

const plainAddressesOf = (use: ContainerUse): string[] => use.addresses.map(withoutPrefix);
