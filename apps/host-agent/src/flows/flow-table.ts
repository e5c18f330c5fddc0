// The flows of one network on this host, from readings of the kernel. Both hosts of a connection see it pass, so only the host of its
// destination keeps it, or else that of its source. One without an endpoint at either end is kept by each host that sees it. A denied
// connection gets no further than the first host.

import { maxFlows } from '@skein/contracts';
import type { CountedFlow, FlowElement, FlowReading } from '@skein/kernel';
import { resolverAddress, type NamesOfAddress } from '@skein/names';
import type { RefusedLookup } from '@skein/resolver';
import {
  addFlow,
  fewerFlows,
  flowKey,
  flowPortText,
  withOtherDomains,
  type Flow,
  type FlowPeer,
} from '@skein/share';
import type { FlowPeers } from './flow-peers';
import type { CountedElement, SavedTable } from './saved-flows';

/** Long enough for a weekly job. */
export const keepMs = 8 * 86_400_000;
/** A full table shrinks to this size, so that it does not have to with every reading. */
const shrunkFlows = (maxFlows * 5) / 6;

const protocolNames: Readonly<Record<number, string>> = {
  1: 'icmp',
  6: 'tcp',
  17: 'udp',
  58: 'icmp',
};

/** Returns the names that a flow's client has looked up to get the outside address. */
export type DomainsOf = (flow: CountedFlow) => NamesOfAddress | undefined;

export class FlowTable {
  /** Packets that were denied, and connections that passed only because the network audits. */
  readonly refused = { denied: 0, audited: 0 };
  /** Connections for which the kernel had no room, and flows for which this table had none. */
  missed = 0;
  #flows = new Map<string, Flow>();
  #elements = new Map<string, CountedElement>();
  #counters: FlowReading['counters'] = {};
  #missedOpen = 0;

  constructor(
    private readonly peers: Pick<FlowPeers, 'holderOf'>,
    saved?: SavedTable,
  ) {
    if (saved === undefined) return;
    for (const flow of saved.flows) this.#add(flow);
    this.missed = saved.missed;
    this.#elements = new Map(Object.entries(saved.elements));
    this.#counters = saved.counters;
  }

  get size(): number {
    return this.#flows.size;
  }

  toSave(now: number): SavedTable {
    const elements = Object.fromEntries(this.#elements);
    return { flows: this.flows(now), missed: this.missed, elements, counters: this.#counters };
  }

  flows(now: number): Flow[] {
    return [...this.#flows.values()].filter(({ lastAt }) => now - lastAt < keepMs);
  }

  take(
    { elements, counters, open, missedOpen }: FlowReading,
    now: number,
    domainsOf: DomainsOf = () => undefined,
  ): void {
    const before = this.#elements;
    this.#elements = new Map();
    for (const element of elements) {
      const key = elementKey(element);
      this.#elements.set(key, { count: element.count, expiresInMs: element.expiresInMs });
      const count = newIn(element, before.get(key));
      const verdict = element.set.split('-')[2];
      const flow = count > 0 && this.#named({ ...element, count }, verdict === 'denied', now);
      if (!flow) continue;
      if (verdict === 'denied' || verdict === 'audited') this.refused[verdict] += count;
      for (const part of byDomain(flow, domainsOf(element))) this.#add(part);
    }
    for (const [name, total] of Object.entries(counters)) {
      const earlier = this.#counters[name] ?? 0;
      const count = total < earlier ? total : total - earlier;
      this.missed += count;
      if (name.endsWith('-denied')) this.refused.denied += count;
    }
    this.#counters = counters;
    // Each listing finds the same connections again.
    this.missed += Math.max(0, (missedOpen ?? 0) - this.#missedOpen);
    this.#missedOpen = missedOpen ?? this.#missedOpen;
    for (const each of open) this.#addOpen(each, now, domainsOf(each));
    if (this.#flows.size > maxFlows) {
      const { flows, lost } = fewerFlows(this.flows(now), shrunkFlows);
      this.#flows = new Map(flows.map((flow) => [flowKey(flow), flow]));
      this.missed += lost;
    }
  }

  /** A refused lookup is a flow to the name, at the port of name servers. */
  takeLookups(refused: readonly RefusedLookup[], now: number): void {
    for (const { source, name: domain, count } of refused) {
      const { peer: from } = this.peers.holderOf(source);
      const to = { kind: 'outside', name: '0.0.0.0/0', domain } as const;
      const times = { firstAt: now, lastAt: now };
      this.#add({ from, to, protocol: 'udp', port: 53, verdict: 'denied', count, ...times });
      this.refused.denied += count;
    }
  }

  #add(flow: Flow): void {
    const known = this.#flows.get(flowKey(flow));
    if (known === undefined) return void this.#flows.set(flowKey(flow), flow);
    addFlow(known, flow);
    // The client may have looked up further names of the address since.
    if (flow.to.domain !== undefined) known.to = flow.to;
  }

  /** No rule applies to the namespace's own connections, for names and health checks. The gateway is an unknown peer. */
  #addOpen(counted: CountedFlow, now: number, domains: NamesOfAddress | undefined): void {
    const flow = this.#named(counted, false, now);
    if (flow === undefined || counted.destination === resolverAddress) return;
    // Docker may have forwarded this query before the policy began, and needs no rule from now on.
    if (flow.to.kind === 'outside' && flowPortText(flow) === '53/udp') return;
    const ends = [flow.from, flow.to];
    if (!ends.some(isEndpoint) || ends.some(({ kind }) => kind === 'unknown')) return;
    for (const part of byDomain(flow, domains)) {
      const known = this.#flows.get(flowKey(part))?.count ?? 0;
      // Those that began while the kernel was counting are known already.
      this.#add({ ...part, count: Math.max(0, part.count - known) });
    }
  }

  /** Undefined if another host keeps it. */
  #named(counted: CountedFlow, isDenied: boolean, now: number): Flow | undefined {
    const { source, destination, protocol, port, count } = counted;
    const from = this.peers.holderOf(source);
    const to = this.peers.holderOf(destination);
    const keeper = [to, from].find(({ peer }) => isEndpoint(peer));
    if (!isDenied && keeper?.isLocal === false) return undefined;
    return {
      from: from.peer,
      to: to.peer,
      protocol: protocolNames[protocol] ?? String(protocol),
      ...(port !== undefined && (protocol === 6 || protocol === 17) && { port }),
      verdict: isDenied ? 'denied' : 'allowed',
      count,
      firstAt: now,
      lastAt: now,
    };
  }
}

/** The kernel counts by address. If several names lead there, they share the connections. */
function byDomain(flow: Flow, names: NamesOfAddress | undefined): Flow[] {
  if (!names?.asked.length) return [flow];
  const count = Math.ceil(flow.count / names.asked.length);
  return names.asked.map((domain) => {
    const others = names.all.filter((name) => name !== domain);
    return { ...flow, to: withOtherDomains({ ...flow.to, domain }, others), count };
  });
}

const isEndpoint = ({ kind }: FlowPeer): boolean => kind === 'endpoint' || kind === 'service';

function elementKey({ set, source, destination, protocol, port }: FlowElement): string {
  return `${set} ${source} ${destination} ${protocol} ${port}`;
}

/** The count starts again if the element has expired and come back between two readings. */
function newIn({ count, expiresInMs }: FlowElement, before: CountedElement | undefined): number {
  if (before === undefined || count < before.count) return count;
  return count === before.count && expiresInMs > before.expiresInMs ? count : count - before.count;
}
