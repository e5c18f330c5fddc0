// Which rules allow flows that hosts have seen. A flow has only names, and its endpoints may be gone: a replica then counts as one of those
// that its service has now, since rules are for the next connection.

import { append } from '@skein/basics';
import { floatingAddressesOf, matches, openingDomainOf, patternsOf, peerKey } from '@skein/share';
import { deviceSelector, projectLabel, projectOf, RuleIndex, selectorOfPeer } from '@skein/share';
import type { Connection, EndpointFact, Flow, FlowPeer, Peer, PolicyRule } from '@skein/share';
import type { SelectedFacts, Selector } from '@skein/share';

export type JudgedEndpoint = SelectedFacts & Pick<EndpointFact, 'allowedAddresses'>;

export class FlowJudge {
  readonly #index: RuleIndex;
  /** Several containers may share a name. */
  readonly #byName = new Map<string, SelectedFacts[]>();
  readonly #byService = new Map<string, SelectedFacts[]>();
  readonly #byAlias = new Map<string, SelectedFacts[]>();
  readonly #byFloatingAddress = new Map<string, SelectedFacts[]>();
  readonly #peers = new Map<string, readonly Peer[]>();

  constructor(rules: readonly PolicyRule[], endpoints: Iterable<JudgedEndpoint>) {
    this.#index = new RuleIndex(rules);
    for (const endpoint of endpoints) {
      const { name, service, aliases, shared } = endpoint;
      for (const alias of [...aliases, ...(shared?.aliases ?? [])])
        append(this.#byAlias, alias, endpoint);
      append(this.#byName, name, endpoint);
      if (shared?.name !== undefined) append(this.#byName, shared.name, endpoint);
      if (service !== undefined) append(this.#byService, service, endpoint);
      for (const text of floatingAddressesOf(endpoint))
        append(this.#byFloatingAddress, text, endpoint);
    }
  }

  /** What a new rule for the peer selects. Undefined: nothing short of `any` or a label. */
  selectorOf(peer: FlowPeer, end: 'from' | 'to'): Selector | undefined {
    const named = peer.kind === 'endpoint' ? this.#byName.get(peer.name) : undefined;
    if (named?.[0]?.device !== undefined) return deviceSelector(peer.name);
    const holders = this.#byFloatingAddress.get(peer.floating ?? '');
    if (holders?.[0] === undefined) return selectorOfPeer(peer, end);
    const { name, service, aliases, shared } = holders[0];
    const own = service === undefined ? { name: shared?.name ?? name } : { service };
    const others = [...aliases, ...(shared?.aliases ?? [])].map((alias) => ({ service: alias }));
    return [own, ...others].find((each) => holders.every((holder) => matches(each, holder)));
  }

  /** Whether a rule for the service selects the peer. */
  isBackend(peer: FlowPeer, service: string): boolean {
    const isInside = peer.kind === 'endpoint' || peer.kind === 'service';
    if (!isInside || peer.floating !== undefined) return false;
    return this.#factsOf(peer).every((facts) => matches({ service }, facts));
  }

  /** One of the rules, if every connection that the flow may stand for is allowed. */
  ruleOf(flow: Flow): PolicyRule | undefined {
    const rules = this.#connectionsOf(flow).map((each) => this.#index.allowing(each));
    return rules.includes(undefined) ? undefined : rules[0];
  }

  /** For each connection that the flow may stand for, all rules that allow it. */
  choicesOf(flow: Flow): PolicyRule[][] {
    return this.#connectionsOf(flow).map((each) => this.#index.allAllowing(each));
  }

  #connectionsOf({ from, to, protocol, port }: Flow): Connection[] {
    return this.#peersOf(from).flatMap((source) =>
      this.#peersOf(to).map((target) => ({ from: source, to: target, protocol, port })),
    );
  }

  #peersOf(peer: FlowPeer): readonly Peer[] {
    const key = `${peerKey(peer)} ${peer.otherDomains}`;
    return this.#peers.getOrInsertComputed(key, () => this.#find(peer));
  }

  #find(peer: FlowPeer): readonly Peer[] {
    switch (peer.kind) {
      case 'unknown':
        return [];
      case 'host':
        return [{ host: true }];
      case 'multicast':
        return [{ selectors: [] }];
      case 'outside': {
        const domain = openingDomainOf(peer);
        const names = domain === undefined ? [] : [domain, ...(peer.otherDomains ?? [])];
        return [{ outside: peer.name, domains: names.flatMap(patternsOf) }];
      }
      default: {
        const holders = this.#byFloatingAddress.get(peer.floating ?? '');
        if (holders !== undefined) return [{ selectors: this.#commonSelectors(holders) }];
        // Most replicas have the same selectors.
        const peers = this.#factsOf(peer).map((facts) => this.#index.peerOf(facts));
        return [...new Map(peers.map((each) => [JSON.stringify(each), each])).values()];
      }
    }
  }

  /** As on the hosts, a floating address matches a selector only if all its endpoints do. */
  #commonSelectors(holders: readonly SelectedFacts[]): readonly string[] {
    return holders
      .map((holder) => this.#index.peerOf(holder).selectors)
      .reduce((common, keys) => common.filter((key) => keys.includes(key)));
  }

  #factsOf(peer: FlowPeer): readonly SelectedFacts[] {
    const { project } = peer;
    const all = this.#namesakesOf(peer);
    if (project === undefined) return all;
    const own = all.filter((facts) => projectOf(facts) === project);
    const service = peer.service ?? peer.name;
    const stopped = { name: peer.name, aliases: [], service, labels: { [projectLabel]: project } };
    return own.length > 0 ? own : [stopped];
  }

  #namesakesOf({ kind, name, service }: FlowPeer): readonly SelectedFacts[] {
    if (kind === 'service')
      return (
        this.#byService.get(name) ??
        this.#byAlias.get(name) ?? [{ name, aliases: [], service: name }]
      );
    const named = this.#byName.get(name)?.filter((each) => each.service === service) ?? [];
    if (named.length > 0) return named;
    const others = service === undefined ? undefined : this.#byService.get(service);
    return (others ?? [{ service }]).map((other) => ({ aliases: [], ...other, name }));
  }
}
