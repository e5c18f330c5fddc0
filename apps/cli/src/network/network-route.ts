// skein network route …

import type { NetworkView } from '@skein/contracts';
import { colors } from '@skein/cli-output';
import { SkeinError } from '@skein/errors';
import { egressRouteText, leavesOutSenders, parseEgressRoute, routePrefixOf } from '@skein/share';
import { egressGroupsOf, egressSentence, SelectorIndex, type EgressRoute } from '@skein/share';
import type { Session } from '../framework/session';
import { programmedText, warn } from '../output/texts';
import { egressWarnings } from '../output/ways-out';
import { change } from './network';

interface AddOptions {
  readonly via?: string;
  readonly viaHosts?: string[];
  readonly from?: string[];
  readonly source?: string;
  readonly replace?: boolean;
  readonly wait?: number;
}

export async function add(session: Session, network: string, given: string, options: AddOptions) {
  const prefix = routePrefixOf(given);
  const route = egressRouteIn(prefix, options);
  const found = await session.api.get('/v1/networks/{network}', { network });
  const { routes = {}, egressRoutes = {} } = found;
  const former = egressRoutes[prefix];
  if (former && !options.replace) demandNoLoss(`${network} has the route ${prefix}`, former, route);
  const body = {
    ...((options.via ?? routes[prefix]) !== undefined && {
      routes: { [prefix]: options.via ?? null },
    }),
    ...((route ?? former) && { egressRoutes: { [prefix]: route ?? null } }),
  };
  const made = await change(session, network, body, options.wait);
  const text = `${prefix} ${route ? egressSentence(route) : `goes through ${options.via}`}`;
  session.out.show(made, () => `${text}, programmed ${programmedText(made.behind)}`);
  if (route === undefined) return;
  for (const warning of await egressWarnings(session.api, made.name)) warn(session.out, warning);
  for (const warning of await unusedWarnings(session, made, prefix, route))
    warn(session.out, warning);
  if (route.source !== undefined)
    session.out.note(`its connections are refused while no egress host has ${route.source}`);
}

/** Invariant (P13): a new route for a prefix ends no protection of the former one unasked. */
function demandNoLoss(subject: string, former: EgressRoute, route: EgressRoute | undefined): void {
  const refuse = (loss: string): never => {
    const message = `Network ${subject} ${egressRouteText(former)}, and a prefix has only one. ${loss}, or add --replace`;
    throw new SkeinError('invalid_request', message);
  };
  if (route === undefined) refuse('--via would end it: write --via-hosts if you mean a host');
  else if (leavesOutSenders(former, route))
    refuse('Some of its containers would leave through their own hosts again: name them too');
  else if (former.source !== undefined && route.source === undefined)
    refuse('Its traffic would leave with another address: give --source again');
}

/** Tells of the parts of a route that nothing uses now, which are often typing errors. */
async function unusedWarnings(
  { api }: Session,
  { name: network, subnets }: NetworkView,
  prefix: string,
  { from = [] }: EgressRoute,
): Promise<string[]> {
  const isIpv6 = prefix.includes(':');
  if (!subnets.some(({ cidr }) => cidr.includes(':') === isIpv6))
    return [`${network} has no ${isIpv6 ? 'IPv6' : 'IPv4'} subnet, so nothing takes this route`];
  if (from.length === 0) return [];
  const endpoints = await api.list('/v1/networks/{network}/endpoints', 'endpoints', { network });
  const selectors = new SelectorIndex(
    egressGroupsOf({ egressRoutes: { [prefix]: { hosts: [], from } } }),
  );
  const used = new Set(endpoints.flatMap((endpoint) => selectors.keysOf(endpoint)));
  return from
    .filter((key) => !used.has(key))
    .map((key) => `no running container of ${network} is ${key}: check the spelling`);
}

/** Undefined if the route leads through an endpoint. */
function egressRouteIn(prefix: string, { via, viaHosts, from, source }: AddOptions) {
  if ((via === undefined) === (viaHosts === undefined))
    throw new SkeinError('invalid_request', 'Give either --via or --via-hosts');
  if (viaHosts !== undefined) return parseEgressRoute(prefix, { hosts: viaHosts, from, source });
  if ((from ?? source) === undefined) return undefined;
  throw new SkeinError('invalid_request', `--${from ? 'from' : 'source'} needs --via-hosts`);
}

export async function list({ api, out }: Session, network: string) {
  const found = await api.get('/v1/networks/{network}', { network });
  const routes = Object.entries(found.routes ?? {}).map(([prefix, via]) => {
    return { prefix, via, address: found.routeGateways?.[prefix] };
  });
  const egressRoutes = Object.entries(found.egressRoutes ?? {}).map(([prefix, route]) => {
    return { prefix, ...route };
  });
  const rows = [
    ...routes.map(({ prefix, via, address }) => {
      return { prefix, via, address: address ?? colors.yellow('none: not attached'), from: 'any' };
    }),
    ...egressRoutes.map(({ prefix, hosts, from = ['any'], source = "the egress host's" }) => {
      return { prefix, via: `hosts ${hosts.join()}`, address: source, from: from.join(', ') };
    }),
  ];
  const none = `no routes; add one with \`skein network route add ${network} <prefix> --via <endpoint>\``;
  out.showTable({ routes, egressRoutes }, rows, none);
}

export async function remove(
  session: Session,
  network: string,
  given: string,
  { wait }: { wait?: number },
) {
  const prefix = routePrefixOf(given);
  const found = await session.api.get('/v1/networks/{network}', { network });
  const field = (['routes', 'egressRoutes'] as const).find((kind) => found[kind]?.[prefix]);
  if (field === undefined) {
    const message = `Network ${network} has no route to ${prefix}: see \`skein network route list ${network}\``;
    throw new SkeinError('invalid_request', message);
  }
  const made = await change(session, network, { [field]: { [prefix]: null } }, wait);
  const text = `deleted the route to ${prefix}, programmed ${programmedText(made.behind)}`;
  session.out.show(made, () => text);
}
