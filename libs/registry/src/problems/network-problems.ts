// The problems of a network as a whole: its addresses, routes and records, and the links that lead
// past its policy.

import { append, listed } from '@skein/basics';
import { SkeinError } from '@skein/contracts';
import type { HostView, NetworkView, ReplyOf, usageContract } from '@skein/contracts';
import { cidr, overlaps } from '@skein/ip';
import type { RequestContext } from '@skein/messaging';
import { ofNetwork, raise, rebootMs, wayOutTexts, type RaisedProblem } from '@skein/problems';
import { heldText, isAddress, recordFor, shortNameIn, withAddresses } from '@skein/share';
import { lackedForEgress } from '@skein/share';
import type { Domain } from '../domain';
import type { EntryState, NetworkEntry } from '../state/entries';

/** A rolling deploy needs some room, and an operator needs time to add a subnet. */
const minAvailableFraction = 0.2;

/** `hosts`: those of the network. */
export function networkProblems(
  state: EntryState,
  network: NetworkView,
  hosts: readonly HostView[],
): RaisedProblem[] {
  const taking = hosts.filter(({ id }) =>
    withAddresses.includes(network.hostsWithoutEndpoints?.[id] ?? 'endpoints'),
  );
  // A network without containers has nothing that its routes and records could lead to.
  const isUsed = network.endpoints > 0;
  return [
    ...overlapProblems(network, taking),
    ...egressProblems(state, network),
    ...(isUsed ? [...routeProblems(network), ...recordProblems(state, network)] : []),
  ];
}

/** Skein refuses such a subnet, but a host or a route can come later. */
function overlapProblems(network: NetworkView, hosts: readonly HostView[]): RaisedProblem[] {
  if (network.allowOverlap === true) return [];
  const hostsByRoute = new Map<string, HostView[]>();
  for (const host of hosts)
    for (const route of host.routes ?? []) append(hostsByRoute, route, host);
  return [...hostsByRoute].flatMap(([route, routing]) => {
    const subnet = network.subnets.find((own) => overlaps(cidr(own.cidr), cidr(route)));
    if (subnet === undefined) return [];
    const values = { subnet: subnet.cidr, route, names: listed(routing.map(({ name }) => name)) };
    const facts = { hosts: routing.map(({ id }) => id) };
    return raise('subnet_overlaps_route', ofNetwork(network.name), values, facts);
  });
}

function routeProblems({ name, routes = {}, routeGateways = {} }: NetworkView): RaisedProblem[] {
  return Object.entries(routes)
    .filter(([prefix]) => routeGateways[prefix] === undefined)
    .map(([prefix, via]) => raise('route_without_gateway', ofNetwork(name), { prefix, via }));
}

function egressProblems(state: EntryState, network: NetworkView): RaisedProblem[] {
  const { name, egressRoutes = {} } = network;
  const subject = ofNetwork(name);
  const reasonOf = (id: string): string | [] => {
    const host = state.host(id);
    if (host === undefined) return `${id} is not in the cluster`;
    const [lacked] = lackedForEgress(host, network);
    return lacked === undefined ? [] : `${host.name} lacks the feature ${lacked}`;
  };
  return Object.entries(egressRoutes).flatMap(([prefix, { hosts }]) => {
    const reasons = hosts.flatMap(reasonOf);
    if (reasons.length === 0) return [];
    const id = reasons.length === hosts.length ? 'egress_refused.unusable' : 'egress_host_unusable';
    return raise(id, subject, { prefix, reasons: listed(reasons) });
  });
}

function recordProblems(state: EntryState, { id, name }: NetworkView): RaisedProblem[] {
  const records = state.recordsOf(id);
  const isTaken = (text: string): boolean =>
    state.holderOf(id, text) !== undefined || state.servicesOf(id).has(text);
  return [...records].flatMap(([record, [target = '']]) => {
    const short = shortNameIn(name, target);
    const isInside = !isAddress(target) && (short !== target || !target.includes('.'));
    if (!isInside || isTaken(short) || recordFor(records, name, target) !== undefined) return [];
    return raise('record_without_target', ofNetwork(name), { record, target: short });
  });
}

export function poolProblems(
  network: string,
  subnets: ReplyOf<typeof usageContract>['subnets'],
): RaisedProblem[] {
  return ['IPv4', 'IPv6'].flatMap((family) => {
    const ofFamily = subnets.filter((subnet) => subnet.cidr.includes(':') === (family === 'IPv6'));
    const pools = ofFamily.flatMap(({ pool }) => pool ?? []);
    const sum = (key: 'size' | 'available'): number =>
      pools.reduce((all, pool) => all + Number(pool[key]), 0);
    if (sum('available') >= sum('size') * minAvailableFraction) return [];
    const holders = heldText(...pools.map(({ held }) => held));
    const values = { available: sum('available'), size: sum('size'), family, holders };
    return raise('addresses_low', ofNetwork(network), values);
  });
}

/** Never rejects: a failed check is a problem too, since ways may then be missing. */
export async function bypassProblems(
  { view, waysOut }: Domain,
  { id, name, policy, egressRoutes }: NetworkEntry,
  context: RequestContext,
): Promise<RaisedProblem[]> {
  const isProtected = policy === 'deny' || egressRoutes !== undefined;
  if (!isProtected || view.state.endpointsOf(id).size === 0) return [];
  const found = await waysOut.list(id, context).catch((thrown: unknown) => SkeinError.from(thrown));
  const problemOf = (warning: string) =>
    raise('policy_bypassed.link', ofNetwork(name), { warning });
  const pastEgress = (found instanceof SkeinError ? [] : (found.pastEgress ?? [])).map((warning) =>
    raise('egress_bypassed', ofNetwork(name), { warning }),
  );
  if (policy !== 'deny') return pastEgress;
  if (found instanceof SkeinError) return wayOutTexts(found).map(problemOf);
  // A host that was not checked is most often in its maintenance.
  const unchecked = wayOutTexts({ ...found, ways: [] }).map(problemOf);
  const hosts = found.silent.flatMap((host) => view.host(host)?.id ?? []);
  return [
    ...pastEgress,
    // The operator has given them that other network, and its policy.
    ...found.ways.map(({ kind, detail: warning }) =>
      kind === 'network'
        ? raise('policy_bypassed.network', ofNetwork(name), { warning })
        : problemOf(warning),
    ),
    ...unchecked.map((problem) => ({ ...problem, hosts, patienceMs: rebootMs })),
  ];
}
