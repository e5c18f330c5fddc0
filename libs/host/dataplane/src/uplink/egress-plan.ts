// The numbers and addresses of a network's egress routes. All hosts derive the same from the share.

import { egressRouteTo, orderedEgressRoutes, standInOf, type EgressRoute } from '@skein/share';
import { markText, type Family } from '@skein/kernel';
import { canonical } from '../address-text';
import { marks } from '../marks';
import { hash32 } from '../names';
import type { OverlayHost, OverlayNetwork, OverlaySettings } from '../share';
import { familiesOf, familyOfAddress, hostMark, nftNames, uplinkOf } from '../uplink-plan';

export const egressPurpose = 'egress';
export const egressTable = 'inet skein-egress';

/** An egress host refuses a connection to this port while it can serve. */
export const egressCheckPort = 7_947;

/**
 * What a host has found out about an egress host. One in `doubt` keeps its connections, and gets
 * new ones only if no other is `ready`.
 */
export type EgressState = 'ready' | 'doubt' | 'lost';

/** What this host knows beyond its share. */
export interface EgressView {
  /** By `egressCheckKey`. A host that is missing counts as ready. */
  readonly states: ReadonlyMap<string, EgressState>;
  /** The addresses of this host, which containers reach without an egress host. */
  readonly ownAddresses: readonly string[];
}

export const emptyEgressView: EgressView = { states: new Map(), ownAddresses: [] };

export interface PlannedRoute extends EgressRoute {
  readonly isClosing?: true;
  readonly prefix: string;
  readonly family: Family;
  /** `ip` or `ip6`. */
  readonly header: string;
  /** For the names of its chain and its set. */
  readonly name: string;
  /** The source address of its connections, from the container's host to the egress host. */
  readonly transitAddress: string;
}

/** Transit addresses are those of uplinks with a VNI from here on, which Skein gives no network. */
const firstTransitVni = 2 ** 23;

/** Returns the routes in the order in which they are tried, for the families of the network. */
export function plannedRoutes(network: OverlayNetwork): PlannedRoute[] {
  return orderedEgressRoutes(network).flatMap(([prefix, route]) => {
    const family = familyOfAddress(prefix);
    if (!familiesOf(network).includes(family)) return [];
    const number = hash32(`${network.id} ${prefix} ${route.source ?? route.isClosing ?? ''}`);
    const vni = firstTransitVni + (number % firstTransitVni);
    const { inner } = uplinkAddresses({ ...network, vni }, '0.0.0.0', family);
    const name = number.toString(16);
    const { header } = nftNames[family];
    return { ...route, prefix, family, header, name, transitAddress: inner };
  });
}

export function uplinkAddresses(network: OverlayNetwork, vtep: string, family: Family) {
  return uplinkOf(network, { vtep }).families.find((own) => own.family === family)!;
}

/** The mark of the connections that take a route through one of its hosts. */
export const connectionMark = ({ name }: PlannedRoute, host: string): string =>
  markText(marks.otherHost + (hash32(`${name} ${host}`) & marks.hostBits));

/** The mark of the packets that leave through the host with this VTEP. */
export const exitMark = (vtep: string, ownVtep: string): number =>
  vtep === ownVtep ? marks.outside : hostMark(vtep);

/** Routes of one family share their checks, unless they have different sources. */
export const egressCheckKey = (networkId: string, route: PlannedRoute, host: string): string =>
  `${networkId} ${host} ${route.source ?? route.family}`;

/** Only a host that has the source address answers there. */
export const checkedAddress = (network: OverlayNetwork, route: PlannedRoute, vtep: string) =>
  route.source ?? uplinkAddresses(network, vtep, route.family).outer;

export interface EgressChoice {
  /** The host for new connections. Undefined: they are refused. */
  readonly chosen: string | undefined;
  /** The hosts that keep their open connections. */
  readonly kept: readonly string[];
}

export function egressChoice(
  { id, drainedHosts = [] }: OverlayNetwork,
  route: PlannedRoute,
  states: EgressView['states'],
): EgressChoice {
  const stateOf = (host: string) => states.get(egressCheckKey(id, route, host)) ?? 'ready';
  const usable = route.hosts.filter((host) => stateOf(host) !== 'lost');
  const ready = usable.filter((host) => stateOf(host) === 'ready');
  const chosen = ready.find((host) => !drainedHosts.includes(host)) ?? ready[0] ?? usable[0];
  // Without another host to move to, an open connection may as well wait for its own.
  return { chosen, kept: chosen === undefined ? route.hosts : usable };
}

const markKind = `ct mark & ${markText(marks.outside | marks.otherHost)}`;

/** Matches the connections that this host's containers have opened through an egress host. */
export const isEgress = `${markKind} == ${markText(marks.otherHost)}`;
export const isNoEgress = isEgress.replace('==', '!=');

/** Matches the connections that another host has sent here. */
export const isFromOtherHost = `${markKind} == ${markText(marks.outside | marks.otherHost)}`;

/** A TCP connection from the network's namespace, which asks whether an egress host can serve. */
export interface EgressCheck {
  readonly key: string;
  readonly host: string;
  readonly netns: string;
  readonly from: string;
  readonly to: string;
  readonly mark: number;
}

export function egressChecksOf(
  network: OverlayNetwork,
  hosts: readonly OverlayHost[],
  settings: OverlaySettings,
): EgressCheck[] {
  const ownVtep = standInOf(settings.self, hosts) ?? canonical(settings.vtep);
  const checks = plannedRoutes(network).flatMap((route) =>
    hosts
      .filter(({ id }) => route.hosts.includes(id))
      .map(({ id, vtep }) => ({
        key: egressCheckKey(network.id, route, id),
        host: id,
        netns: `${settings.netnsPrefix}${network.vni}`,
        from: uplinkAddresses(network, ownVtep, route.family).inner,
        to: checkedAddress(network, route, canonical(vtep)),
        mark: exitMark(canonical(vtep), ownVtep),
      })),
  );
  return [...new Map(checks.map((check) => [check.key, check])).values()];
}

/** A source may move to another host at any time, also while this host's agent is away. */
export function localAddresses(network: OverlayNetwork, own: readonly string[]): string[] {
  const sources = Object.values(network.egressRoutes ?? {}).map(({ source }) => source);
  return own.map(canonical).filter((address) => !sources.includes(address));
}

/** Returns the route that the rules of egress.ts choose for a container's connection. */
export function routeTaken(
  network: OverlayNetwork,
  ownAddresses: readonly string[],
  { server, selectors }: { server: string; selectors: readonly string[] | undefined },
): PlannedRoute | undefined {
  if (localAddresses(network, ownAddresses).includes(server)) return undefined;
  const [prefix, taken] = egressRouteTo(network, server, selectors) ?? [];
  return plannedRoutes(network).find(
    (route) => route.prefix === prefix && route.isClosing === taken?.isClosing,
  );
}
