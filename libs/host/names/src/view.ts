// Which names a client can resolve, depending on where its query came from. A container sees the zones of all its
// networks.
//
// - An endpoint finds `name`, `alias`, `name.network`, `service` and `tasks.service` of all its
//   networks.
// - The client's own project wins, in any of its networks, also on Docker's bridges (P16).
// - A name that leads to no container in one network does not hide the same name in another, unless
//   it is the service of another project there. A stopped container's name is never forwarded.
// - The host itself finds `name.network`.
// - A record counts if no container or service of the client's networks has the name.
// - A rootless container finds its user's containers first. Others need their full names.
// - Each name also exists below `skein.internal`. Nothing below that domain is forwarded.
// - Other names are forwarded to the host's nameservers, including `go.dev` if a network is called `dev`. If all
//   networks of the client are internal, nothing is forwarded.

import { internalDomain } from '@skein/share';
import { recordAnswer, type Alias } from './record-answer';
import { onlyFullName, ownFullName } from './short-names';
import type { Asking, LocalNames, Zone, ZoneAnswer } from './zone';

/** Comes before the host's search domains in a container, so that `www` is not looked up as `www.corp.test` first. */
export const searchDomain = internalDomain;

export interface View {
  /** The client's first network. Null: none. */
  readonly home: Zone | null;
  /** Other zones that the client can see. */
  readonly others: readonly Zone[];
  /** Whether names that no zone has may be forwarded to an upstream server. */
  readonly forwards: boolean;
  /** The client's sandbox, if it is a container of this host. */
  readonly asker?: string | undefined;
  /** What Docker calls the networks and containers for this client. */
  readonly localNames?: ReadonlyMap<Zone, LocalNames | undefined> | undefined;
  /** The upstream server is the resolver of the client's Docker engine, which has names of its own. */
  readonly hasEngine?: boolean;
  /** Only if the client is also on networks of its engine. */
  readonly bridges?: Bridges | undefined;
}

export interface Bridges {
  readonly subnets: readonly string[];
  /** The names of the client's own project there, each with its network. */
  readonly ownNames: Readonly<Record<string, string>>;
}

type Found = Extract<ZoneAnswer, { code: 'found' }>;

/** A container has the name, but the name must not lead to it. Only a bridge may know another. */
export interface Unserved {
  readonly code: 'unserved';
  readonly name: string;
  /** The name to ask the engine for. */
  readonly onBridge: string;
  /** The answer if no bridge has the name: a service without backends, or a rootless container. */
  readonly vacant: Found | undefined;
}

/** `refused`: the query must not be forwarded. */
export type ViewAnswer =
  | Found
  | Alias
  | Unserved
  | { readonly code: 'nameUnknown' }
  | { readonly code: 'forward' }
  | { readonly code: 'refused' };

/** These hold addresses, also as the hints of SVCB and HTTPS. Docker answers PTR by itself too. */
const addressTypes = new Set(['A', 'AAAA', 'ANY', 'PTR', 'UNKNOWN_64', 'UNKNOWN_65']);

/**
 * Whether the public DNS may answer this question about a name that a network has. A record or an
 * alias such as `example.com` changes only addresses, so SOA, NS, TXT and MX stay visible.
 */
export function isPublicQuestion(
  question: { readonly name: string; readonly type: string },
  { home, others, forwards, localNames }: View,
): boolean {
  if (addressTypes.has(question.type) || !forwards || home === null) return false;
  const name = question.name.toLowerCase().replace(/\.$/, '');
  const zones = [home, ...others];
  const domains = zones.flatMap((zone) => [zone.name, localNames?.get(zone)?.network ?? zone.name]);
  return name.includes('.') && ![searchDomain, ...domains].some((own) => name.endsWith(`.${own}`));
}

export function lookUp(
  question: { readonly name: string; readonly type: string },
  view: View,
  rotation: number,
): ViewAnswer {
  const { home, others, asker = '' } = view;
  const { type } = question;
  const name = question.name.toLowerCase().replace(/\.$/, '');
  if (name.endsWith(`.${searchDomain}`)) {
    const bare = { name: name.slice(0, -searchDomain.length - 1), type };
    const answer = lookUp(bare, { ...view, forwards: false }, rotation);
    if (answer.code === 'alias' || answer.code === 'unserved') return answer;
    // No other server knows a name of this domain.
    return answer.code === 'found'
      ? { code: 'found', records: answer.records }
      : { code: 'nameUnknown' };
  }
  const zones = home === null ? [] : [home, ...others];
  const [client] = zones.flatMap((zone) => zone.endpointsIn(asker));
  const answer = lookUpInZones(
    { name: ownFullName(name, zones, client) ?? name, type },
    view,
    rotation,
  );
  const isUnknown = ['forward', 'nameUnknown', 'refused'].includes(answer.code);
  const full = isUnknown ? onlyFullName(name, zones, client) : undefined;
  if (full === undefined) return answer;
  const ofUser = lookUpInZones({ name: full, type }, view, rotation);
  const vacant = ofUser.code === 'found' ? ofUser : undefined;
  return { code: 'unserved', name, onBridge: name, vacant };
}

function lookUpInZones(
  question: { readonly name: string; readonly type: string },
  view: View,
  rotation: number,
): ViewAnswer {
  const { home, forwards } = view;
  const { name } = question;
  let isOurs = false;
  let mayBeOurs = false;
  let idle: Found | undefined;
  const { zones, hasOwner, isOwn, onBridge } = meaningOf(name, view);
  for (const zone of zones) {
    const answer = zone.answer(question, { ...askingIn(zone, view), rotation });
    if (answer.code === 'found') {
      if (answer.idle === undefined) return answer;
      if (idle?.idle !== 'unready' && answer.idle !== idle?.idle) idle = answer;
    }
    if (home === null) continue;
    if (answer.code === 'nameUnknown') isOurs = true;
    if (answer.code === 'absent') mayBeOurs = true;
  }
  if (idle !== undefined && !(hasOwner && idle.idle === 'vacant')) return idle;
  for (const zone of home === null || isOwn || idle ? [] : zones) {
    const answer = recordAnswer(zone, question, rotation);
    if (answer !== undefined) return answer;
  }
  if (hasOwner) return { code: 'unserved', name, onBridge, vacant: idle };
  if (isOurs) return { code: 'nameUnknown' };
  if (forwards) return { code: 'forward' };
  return { code: mayBeOurs ? 'nameUnknown' : 'refused' };
}

/** Whether a container of the client's own project has the name, running or not. */
export function isOwnName(name: string, view: View): boolean {
  return meaningOf(name, view).isOwn;
}

function askingIn(zone: Zone, { home, asker, localNames }: View): Asking {
  return { isOutside: home === null, asker, local: localNames?.get(zone) };
}

interface Meaning {
  /** Those in which the client can have meant the name. */
  readonly zones: readonly Zone[];
  /** A container of one of the client's zones has the name, running or not. */
  readonly hasOwner: boolean;
  /** One of the client's own project has it. */
  readonly isOwn: boolean;
  readonly onBridge: string;
}

function meaningOf(name: string, view: View): Meaning {
  const { home, others, asker = '', bridges } = view;
  const all = home === null ? others : [home, ...others];
  const owners = all.map((zone) => zone.ownersOf(name, askingIn(zone, view)));
  const hasOwner = owners.some(({ length }) => length > 0);
  const bridge = bridges && Object.hasOwn(bridges.ownNames, name) && bridges.ownNames[name];
  const meaning = {
    zones: all,
    hasOwner,
    isOwn: false,
    onBridge: bridge ? `${name}.${bridge}` : name,
  };
  if (!hasOwner) return meaning;
  const own = all.flatMap((zone) => zone.endpointsIn(asker))[0]?.project;
  const ofOwn = all.filter((_, at) => own && owners[at]?.some(({ project }) => project === own));
  if (ofOwn.length > 0 || bridge) return { ...meaning, zones: ofOwn, isOwn: true };
  // For other clients, the name belongs to the oldest service that has it.
  const ownerships = owners.map((ofZone) =>
    ofZone.flatMap(({ ownership: own }) => (own?.project && own.names.includes(name) ? own : [])),
  );
  const [{ project: first } = {}] = ownerships.flat().sort((one, other) => one.since - other.since);
  const projects = ownerships.map((ofZone) => ofZone.map(({ project }) => project));
  const zones = all.filter((_, at) => !projects[at]?.length || projects[at].includes(first));
  return { ...meaning, zones };
}
