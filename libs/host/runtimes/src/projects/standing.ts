// Decides the *standing* of a container (P16): whether its project owns the plain name of its
// service, and whether its host's copy of a service that keeps data serves. The decision needs only
// the host's share, so it is the same with and without a manager. Pure.

import { differsLabel, hostnameLabel, optionsOfLabels, outranks } from '@skein/share';
import { parseSwitch, spreadLabel, type Copy, type EndpointFact } from '@skein/share';
import * as z from 'zod';

/** What a host remembers of a service for as long as it has a container of it. */
export const noteSchema = z.object({
  isApart: z.boolean(),
  /** Another project has its `container_name` too. */
  isNameTaken: z.literal(true).optional(),
  /** Absent: the service keeps no data, or is spread. */
  turn: z.int().optional(),
  /**
   * The containers that have had this turn. Any other has been created since. Without a turn, they
   * keep data and are spread although nobody has asked for that, which 0.8.0 allowed.
   */
  containerIds: z.array(z.string()).optional(),
});
export type Note = z.output<typeof noteSchema>;

/** A running or stopped container of the network whose service has the same plain name. */
export interface Namesake {
  readonly host: string;
  readonly project: string | undefined;
  /** The name of its container, and its aliases. */
  readonly names: readonly string[];
  /** The plain name leads to it. */
  readonly hasPlainName: boolean;
  readonly isRunning: boolean;
  readonly hostname: string | undefined;
  readonly copy: Copy | undefined;
}

export interface Claimant {
  readonly project: string;
  /** The plain name leads to it already. */
  readonly hasPlainName: boolean;
}

/** The project that has the name first keeps it, also while stopped. No other waits in line. */
export function decideApart(
  { project, hasPlainName }: Claimant,
  note: Note | undefined,
  namesakes: readonly Namesake[],
): boolean {
  if (note?.isApart) return true;
  const own = namesakes.filter((other) => other.project === project);
  const rivals = namesakes.filter(
    (other) => other.hasPlainName && (other.project ?? project) !== project,
  );
  const running = rivals.filter(({ isRunning }) => isRunning);
  // Two projects have the name if neither had heard of the other. Then the alphabet decides.
  if (hasPlainName || own.some((other) => other.hasPlainName && other.isRunning))
    return running.some((rival) => (rival.project ?? '') < project);
  const hasOwned = note !== undefined || own.some((other) => other.hasPlainName);
  return hasOwned ? running.length > 0 : rivals.length + own.length > 0;
}

export interface Keeper {
  readonly host: string;
  readonly containerId: string;
  /** As in `Copy`. */
  readonly of: string;
  readonly labels: NonNullable<EndpointFact['labels']>;
  /** Something besides its labels shows that its service is meant to have several hosts. */
  readonly isMeantToSpread: boolean;
}

/** A host rarely has more containers of one service, and the oldest have been removed. */
const maxContainerIds = 100;

/** `others` are the containers of the same service on other hosts. */
export function decideTurn(
  keeper: Keeper,
  note: Note | undefined,
  others: readonly Namesake[],
  nowMs: number,
): Pick<Note, 'turn' | 'containerIds'> {
  const { host, containerId, of, labels } = keeper;
  const said = spreadLabel in labels ? parseSwitch(labels[spreadLabel] ?? '') : undefined;
  if (said ?? showsWishToSpread(keeper, others)) return {};
  const { turn, containerIds: known = [] } = note ?? {};
  const isKnown = known.includes(containerId);
  const containerIds = isKnown ? known : [...known, containerId].slice(-maxContainerIds);
  const own = { host, copy: { of, turn: turn ?? 0 } };
  // A container that serves without a turn keeps its clients: nobody knows which copy has the data.
  if (isKnown && turn === undefined) return { containerIds };
  if (isKnown)
    return { turn: others.some((other) => outranks(other, own)) ? 0 : turn, containerIds };
  const running = others.filter(({ isRunning }) => isRunning);
  const isServedElsewhere = running.some((other) => other.copy?.turn && outranks(other, own));
  if (isServedElsewhere) return { turn: 0, containerIds };
  // The clock only outbids a copy that this host cannot know, as that of a removed host.
  const turns = [own, ...others].map(({ copy }) => (copy?.turn ?? 0) + 1);
  return { turn: Math.max(Math.floor(nowMs / 1_000), ...turns), containerIds };
}

function showsWishToSpread(
  { labels, isMeantToSpread }: Keeper,
  others: readonly Namesake[],
): boolean {
  const { check, affinity, prefersLocal } = optionsOfLabels(labels) ?? {};
  const differs = parseSwitch(labels[differsLabel] ?? 'false');
  const checksAlias = Object.keys(labels).some((key) => /^skein\.alias\..+\.check$/.test(key));
  const own = labels[hostnameLabel];
  const isMember = own !== undefined && others.some(({ hostname = own }) => hostname !== own);
  return [isMeantToSpread, check, affinity, prefersLocal, differs, checksAlias, isMember].some(
    Boolean,
  );
}
