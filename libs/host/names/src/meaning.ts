// Decides which project a name of a network means (P16). `app.shop` means the project `shop`. A
// plain name means the client's own project, and otherwise the oldest service that has it. An alias
// that somebody has written belongs to no project. Pure.

import { oldestOf } from '@skein/share';
import type { NameOwner } from './stopped-names';

export interface Namesakes {
  /** The containers that own the name, running or not. */
  readonly owners: readonly NameOwner[];
  /** Returns the running containers that have it as a name or an alias. */
  readonly aliasBearers: () => readonly NameOwner[];
  /** Returns the containers with that name or alias that are stopped, or whose host is down. */
  readonly idleBearers: () => readonly NameOwner[];
  /** Returns the running containers that have this name in any way. */
  readonly bearersOf: (name: string) => readonly NameOwner[];
}

export interface Meaning {
  /** The name under which the zone has what is meant. */
  readonly service: string;
  readonly project?: string | undefined;
  /** Other projects have that name too, so only the containers of `project` count. */
  readonly isExclusive?: boolean;
}

export function meaningOf(
  name: string,
  ownProject: string | undefined,
  { owners, aliasBearers, idleBearers, bearersOf }: Namesakes,
): Meaning {
  if (owners.length === 0) return { service: name };
  const isOfClient = ({ project }: NameOwner): boolean => !!project && project === ownProject;
  const hasOwn = owners.some(isOfClient) || [...aliasBearers(), ...idleBearers()].some(isOfClient);
  const project = hasOwn ? ownProject : oldestProjectOf(owners);
  const meant = owners.filter((owner) => owner.project === project);
  const plain = isWithProject(name, meant) ? name.slice(0, -`.${project}`.length) : name;
  const member = meant.find(({ service, plainName = service }) => plainName === plain);
  // The alias `db` of Swarm's service `shop_db` has an address and options of its own.
  const bearers = member?.service === plain || plain !== name ? [] : aliasBearers();
  const isAlias = bearers.length > 0 && bearers.every((bearer) => bearer.project === project);
  const service = isAlias ? name : (member?.service ?? plain);
  // Only a client that has not meant one project gets the containers with such an alias too.
  const isRival = ({ project: other, ownership }: NameOwner): boolean =>
    other !== project && (hasOwn || plain !== name || ownership?.names.includes(service) === true);
  return { service, project, isExclusive: bearersOf(service).some(isRival) };
}

/** A container that has ended counts only while its project has no other. */
function oldestProjectOf(owners: readonly NameOwner[]): string | undefined {
  const present = owners.filter(({ atMs }) => atMs === undefined);
  const projects = new Set(present.map(({ project }) => project));
  const ended = owners.filter(({ project }) => !projects.has(project));
  return oldestOf([...present, ...ended].flatMap(({ ownership }) => ownership ?? []))?.project;
}

function isWithProject(name: string, owners: readonly NameOwner[]): boolean {
  return owners.length > 0 && owners.every(({ ownership }) => !ownership?.names.includes(name));
}
