// A flow is all connections from one peer to one port of another. Lists of flows stay short by merging: first they lose detail, and only
// then flows.

import * as z from 'zod';
import { cidr, cidrAround, cidrText, containsCidr, networkAddress, withPrefix } from '@skein/ip';
import { projectServiceName } from '../services/compose-labels';
import { projectLabel } from '../services/projects';
import { isDomainPattern, isPublicAddress } from './domains';
import { domainSelector, type Selector } from './policy';

export const flowPeerSchema = z.object({
  /** `service`: some of its endpoints. `unknown`: a link-local address, or one of the network that no endpoint held. `multicast` includes broadcast. */
  kind: z.enum(['endpoint', 'service', 'outside', 'host', 'multicast', 'unknown']),
  /** For `outside`, an address or the smallest prefix around several. */
  name: z.string(),
  /** Of an endpoint. */
  service: z.string().optional(),
  /** The Compose project of its service. */
  project: z.string().optional(),
  /** The floating address that was used. `name` is then one of the endpoints that may hold it. */
  floating: z.string().optional(),
  /** The name that the client has looked up to get this outside address. */
  domain: z.string().optional(),
  /** The client's other names for this address. A rule for one of them allows the flow too. */
  otherDomains: z.array(z.string()).optional(),
});
export type FlowPeer = z.output<typeof flowPeerSchema>;

export const flowSchema = z.object({
  from: flowPeerSchema,
  to: flowPeerSchema,
  /** `tcp`, `udp`, `icmp`, or the number of another protocol. */
  protocol: z.string(),
  /** After translation, so the port at which the container listens. */
  port: z.int().optional(),
  /** `audited`: it has passed, but no rule allows it now. */
  verdict: z.enum(['allowed', 'audited', 'denied']),
  /** The rule that allows it now. */
  rule: z.string().optional(),
  /** The egress hosts of the route that it takes now. */
  viaHosts: z.array(z.string()).optional(),
  /** Connections. Of a denied flow, packets. */
  count: z.int(),
  firstAt: z.number(),
  lastAt: z.number(),
});
export type Flow = z.output<typeof flowSchema>;

/** The flows that the hosts of a network count. Undefined: none. */
export function collectedFlows(network: {
  readonly policy?: string | undefined;
  readonly flows?: boolean | undefined;
}): 'all' | 'denied' | undefined {
  if (network.flows === true || network.policy === 'audit') return 'all';
  return network.policy === 'deny' ? 'denied' : undefined;
}

export const peerKey = ({
  kind,
  name,
  service = '',
  project = '',
  floating = '',
  domain = '',
}: FlowPeer): string => `${kind}/${name}/${service}/${project}/${floating}/${domain}`;

/** Returns the peer's domain name if a rule for that name opens the peer's address. */
export function openingDomainOf({ name, domain }: FlowPeer): string | undefined {
  if (domain === undefined || !isDomainPattern(domain)) return undefined;
  // A prefix keeps its domain only if all the addresses that it was merged from were public.
  return name.includes('/') || isPublicAddress(name) ? domain : undefined;
}

export function flowKey({ from, to, protocol, port, verdict, rule }: Flow): string {
  return [peerKey(from), peerKey(to), protocol, port, verdict, rule].join(' ');
}

export function peerText(peer: FlowPeer): string {
  const { kind, name, project, floating, domain } = peer;
  if (kind === 'service' && project !== undefined) return projectServiceName(name, project);
  if (domain !== undefined) return `outside ${openingDomainOf(peer) ?? `${domain} at ${name}`}`;
  if (floating !== undefined) return `${name} at ${floating}`;
  return ['outside', 'multicast', 'unknown'].includes(kind) ? `${kind} ${name}` : name;
}

export function flowPortText({ protocol, port }: Pick<Flow, 'protocol' | 'port'>): string {
  if (port !== undefined) return `${port}/${protocol}`;
  return protocol === 'icmp' ? protocol : `protocol ${protocol}`;
}

/** Counts the connections of `other` in `flow`. */
export function addFlow(flow: Flow, other: Flow): void {
  flow.count += other.count;
  flow.firstAt = Math.min(flow.firstAt, other.firstAt);
  flow.lastAt = Math.max(flow.lastAt, other.lastAt);
  const common = flow.to.otherDomains?.filter((name) => other.to.otherDomains?.includes(name));
  if (common !== undefined) flow.to = withOtherDomains(flow.to, common);
}

export function withOtherDomains(peer: FlowPeer, otherDomains: readonly string[]): FlowPeer {
  const { otherDomains: _, ...rest } = peer;
  return otherDomains.length === 0 ? rest : { ...rest, otherDomains: [...otherDomains] };
}

/** One flow for all with the same key. With `end`, also for those that differ only in their outside address at that end. */
export function mergeFlows(
  flows: Iterable<Flow>,
  end?: 'from' | 'to',
  { keepsDomains = false } = {},
): Flow[] {
  const merged = new Map<string, Flow>();
  for (const flow of flows) {
    const outside = end !== undefined && flow[end].kind === 'outside' ? end : undefined;
    const family = outside && { kind: 'outside', name: String(flow[outside].name.includes(':')) };
    const key = flowKey(outside ? { ...flow, [outside]: family } : flow);
    const known = merged.get(key);
    if (known === undefined) merged.set(key, { ...flow });
    else addFlow(known, flow);
    if (known === undefined || outside === undefined) continue;
    const wider = around(known[outside], flow[outside]);
    known[outside] = keepsDomains ? { ...known[outside], ...wider } : wider;
  }
  return [...merged.values()];
}

/** An address or a prefix, with prefix length. */
export function prefixOfPeer({ name }: Pick<FlowPeer, 'name'>): string {
  return withPrefix(name);
}

/** What a rule for the peer selects: its whole service, and for an outside client all others too. Undefined: no rule can select it. */
export function selectorOfPeer(peer: FlowPeer, end: 'from' | 'to'): Selector | undefined {
  const { kind, name, service, project } = peer;
  const ofProject = project !== undefined && { labels: { [projectLabel]: project } };
  const domain = end === 'to' ? openingDomainOf(peer) : undefined;
  if (domain !== undefined) return domainSelector(domain);
  switch (kind) {
    case 'endpoint':
      return service === undefined ? { name } : { service, ...ofProject };
    case 'service':
      return { service: name, ...ofProject };
    case 'outside':
      return { outside: end === 'from' || name.includes('/') ? 'any' : prefixOfPeer(peer) };
    case 'host':
      return { host: true };
    case 'multicast':
      return end === 'to' ? { any: true } : undefined;
    case 'unknown':
      return undefined;
  }
}

function around(one: FlowPeer, other: FlowPeer): FlowPeer {
  if (one.name === other.name) return { kind: 'outside', name: one.name };
  const inner = cidr(prefixOfPeer(other));
  let outer = cidr(prefixOfPeer(one));
  while (!containsCidr(outer, inner))
    outer = cidrAround(networkAddress(outer), outer.prefixLength - 1);
  return { kind: 'outside', name: cidrText(outer) };
}

/** Makes one flow of those to the addresses of one domain name, for each family. */
function flowsByDomain(flows: readonly Flow[]): Flow[] {
  const byDomain = Map.groupBy(flows, (flow) => openingDomainOf(flow.to) ?? '');
  return [...byDomain].flatMap(([domain, own]) =>
    domain === '' ? own : mergeFlows(own, 'to', { keepsDomains: true }),
  );
}

const serviceOf = ({ service, ...peer }: FlowPeer): FlowPeer =>
  service === undefined ? peer : { ...peer, kind: 'service', name: service };

/** Makes one peer of a service's replicas, a port's outside clients, and a name's addresses. */
export function flowsByService(flows: readonly Flow[]): Flow[] {
  const coarse = flows.map((flow) => ({
    ...flow,
    from: serviceOf(flow.from),
    to: serviceOf(flow.to),
  }));
  return flowsByDomain(mergeFlows(coarse, 'from'));
}

const mergeSteps: readonly ((flows: readonly Flow[]) => Flow[])[] = [
  (flows) => mergeFlows(flows),
  (flows) => mergeFlows(flows, 'from'),
  flowsByDomain,
  flowsByService,
  (flows) => mergeFlows(flows, 'to'),
];

/** At most `limit` flows, and the number that had to go. Of those, denied ones go first, so that a port scan can't displace the others. */
export function fewerFlows(all: readonly Flow[], limit: number): { flows: Flow[]; lost: number } {
  let flows = [...all];
  for (const step of mergeSteps) {
    flows = step(flows);
    if (flows.length <= limit) return { flows, lost: 0 };
  }
  flows.sort((a, b) => b.lastAt - a.lastAt);
  const denied = flows.filter(({ verdict }) => verdict === 'denied');
  const passed = flows.filter(({ verdict }) => verdict !== 'denied');
  // The latest refusals stay in any case.
  const kept = passed.slice(0, limit - Math.min(denied.length, Math.floor(limit / 10)));
  return { flows: [...kept, ...denied].slice(0, limit), lost: flows.length - limit };
}
