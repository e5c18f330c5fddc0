// A flow is all connections from one peer to one port of another. Lists of flows stay short by merging: first they lose detail, and only
// then flows.

import * as z from 'zod';
import { cidr, cidrAround, cidrText, containsCidr, networkAddress } from '@skein/ip';
import type { Selector } from './policy';

export const flowPeerSchema = z.object({
  /** `service`: some of its endpoints. `unknown`: a link-local address, or one of the network that no endpoint held. `multicast` includes broadcast. */
  kind: z.enum(['endpoint', 'service', 'outside', 'host', 'multicast', 'unknown']),
  /** For `outside`, an address or the smallest prefix around several. */
  name: z.string(),
  /** Of an endpoint. */
  service: z.string().optional(),
  /** The floating address that was used. `name` is then one of the endpoints that may hold it. */
  floating: z.string().optional(),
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

export const peerKey = ({ kind, name, service = '', floating = '' }: FlowPeer): string =>
  `${kind}/${name}/${service}/${floating}`;

export function flowKey({ from, to, protocol, port, verdict, rule }: Flow): string {
  return [peerKey(from), peerKey(to), protocol, port, verdict, rule].join(' ');
}

export function peerText({ kind, name, floating }: FlowPeer): string {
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
}

/** One flow for all with the same key. With `end`, also for those that differ only in their outside address at that end. */
export function mergeFlows(flows: Iterable<Flow>, end?: 'from' | 'to'): Flow[] {
  const merged = new Map<string, Flow>();
  for (const flow of flows) {
    const outside = end !== undefined && flow[end].kind === 'outside' ? end : undefined;
    const family = outside && { kind: 'outside', name: String(flow[outside].name.includes(':')) };
    const key = flowKey(outside ? { ...flow, [outside]: family } : flow);
    const known = merged.get(key);
    if (known === undefined) merged.set(key, { ...flow });
    else addFlow(known, flow);
    if (known && outside) known[outside] = around(known[outside], flow[outside]);
  }
  return [...merged.values()];
}

/** An address or a prefix, with prefix length. */
export function prefixOfPeer({ name }: Pick<FlowPeer, 'name'>): string {
  return name.includes('/') ? name : `${name}/${name.includes(':') ? 128 : 32}`;
}

/** What a rule for the peer selects: its whole service, and for an outside client all others too. Undefined: no rule can select it. */
export function selectorOfPeer(peer: FlowPeer, end: 'from' | 'to'): Selector | undefined {
  const { kind, name, service } = peer;
  switch (kind) {
    case 'endpoint':
      return service === undefined ? { name } : { service };
    case 'service':
      return { service: name };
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
  if (one.name === other.name) return one;
  const inner = cidr(prefixOfPeer(other));
  let outer = cidr(prefixOfPeer(one));
  while (!containsCidr(outer, inner))
    outer = cidrAround(networkAddress(outer), outer.prefixLength - 1);
  return { kind: 'outside', name: cidrText(outer) };
}

const serviceOf = ({ service, ...peer }: FlowPeer): FlowPeer =>
  service === undefined ? peer : { ...peer, kind: 'service', name: service };

/** The replicas of a service are one peer, and so are the outside clients of a port. */
export function flowsByService(flows: readonly Flow[]): Flow[] {
  const coarse = flows.map((flow) => ({
    ...flow,
    from: serviceOf(flow.from),
    to: serviceOf(flow.to),
  }));
  return mergeFlows(coarse, 'from');
}

const mergeSteps: readonly ((flows: readonly Flow[]) => Flow[])[] = [
  (flows) => mergeFlows(flows),
  (flows) => mergeFlows(flows, 'from'),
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
