// Which rules allow flows that hosts have seen. A flow has only names, and its endpoints may be gone: a replica then counts as one of those
// that its service has now, since rules are for the next connection.

import { cidr, formatAddress, lastAddress, networkAddress } from '@skein/ip';
import { prefixOfPeer, RuleIndex } from '@skein/share';
import type { Connection, Flow, FlowPeer, Peer, PolicyRule, SelectedFacts } from '@skein/share';

export class FlowJudge {
  readonly #index: RuleIndex;
  readonly #byName = new Map<string, SelectedFacts>();
  readonly #byService = new Map<string, SelectedFacts[]>();
  readonly #peers = new Map<string, readonly Peer[]>();

  constructor(rules: readonly PolicyRule[], endpoints: Iterable<SelectedFacts>) {
    this.#index = new RuleIndex(rules);
    for (const endpoint of endpoints) {
      const { name, service } = endpoint;
      this.#byName.set(name, endpoint);
      if (service === undefined) continue;
      if (!this.#byService.get(service)?.push(endpoint)) this.#byService.set(service, [endpoint]);
    }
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
    const key = `${peer.kind} ${peer.name} ${peer.service}`;
    const peers = this.#peers.get(key) ?? this.#find(peer);
    this.#peers.set(key, peers);
    return peers;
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
        const prefix = cidr(prefixOfPeer(peer));
        const ends = [networkAddress(prefix), lastAddress(prefix)].map(formatAddress);
        return [...new Set(ends)].map((outside) => ({ outside }));
      }
      default: {
        // Most replicas have the same selectors.
        const peers = this.#factsOf(peer).map((facts) => this.#index.peerOf(facts));
        return [...new Map(peers.map((each) => [JSON.stringify(each), each])).values()];
      }
    }
  }

  #factsOf({ kind, name, service }: FlowPeer): readonly SelectedFacts[] {
    const named = this.#byName.get(name);
    if (kind === 'service')
      return this.#byService.get(name) ?? [{ name, aliases: [], service: name }];
    if (named !== undefined && named.service === service) return [named];
    const others = service === undefined ? undefined : this.#byService.get(service);
    return (others ?? [{ service }]).map((other) => ({ aliases: [], ...other, name }));
  }
}
