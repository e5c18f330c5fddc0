// The policy of one network in the committed state: its record, and what shares contain of it. With
// `allow` they contain only the rules that lead to devices.

import { addHash, hashRule, hashSelectors, subtractHash, zeroHash, type Hash } from '../digest';
import type { EndpointFact, PolicyFact } from '../facts';
import type { SharedRule } from '../item-schemas';
import { leadsToDevices, selectsEndpoints, type GroupSelector } from './policy';
import { groupsOf, SelectorIndex } from './policy-match';

/** The ids of the items that have changed. */
export interface PolicyChanges<Endpoint> {
  readonly rules: readonly string[];
  /** Those of `rules` that concern a host which only accepts published ports. */
  readonly entryRules: readonly string[];
  readonly endpoints: readonly Endpoint[];
}

export class PolicyState {
  record: PolicyFact | undefined;
  /** Sum of the hashes of the rules, and of the selectors of the endpoints. */
  hash: Hash = zeroHash;
  /** Sum of the hashes of the rules that entry hosts get. */
  entryHash: Hash = zeroHash;
  #rules = new Map<string, { readonly item: SharedRule; readonly hash: Hash }>();
  #groups = new Map<string, GroupSelector>();
  #index: SelectorIndex | undefined;
  /** By endpoint. Invariant: no list is empty. */
  readonly #selectors = new Map<string, string[]>();

  selectorsOf(endpointId: string): string[] | undefined {
    return this.#selectors.get(endpointId);
  }

  /** `isEntry`: for a host without endpoints in the network, which gets only the rules for connections from outside (P5). */
  rule(id: string, isEntry: boolean): SharedRule | undefined {
    const item = this.#rules.get(id)?.item;
    return isEntry && item && selectsEndpoints(item.from) ? undefined : item;
  }

  ruleIds(isEntry: boolean): string[] {
    return [...this.#rules.keys()].filter((id) => this.rule(id, isEntry) !== undefined);
  }

  /** Without `endpoint`: it has left the network. */
  putEndpoint(id: string, endpoint?: EndpointFact): void {
    const before = this.#selectors.get(id);
    if (before !== undefined) this.hash = subtractHash(this.hash, hashSelectors(id, before));
    const after = endpoint && this.#index?.keysOf(endpoint);
    if (after === undefined || after.length === 0) return void this.#selectors.delete(id);
    this.#selectors.set(id, after);
    this.hash = addHash(this.hash, hashSelectors(id, after));
  }

  /** Call when the record or the network's option has changed. */
  refresh<Endpoint extends EndpointFact>(
    networkId: string,
    isOn: boolean,
    endpoints: Iterable<Endpoint>,
  ): PolicyChanges<Endpoint> {
    const before = this.#rules;
    const rules = this.record?.rules.filter((rule) => isOn || leadsToDevices(rule)) ?? [];
    this.#rules = new Map();
    for (const rule of rules) {
      const item = { id: `${networkId}/${rule.name}`, networkId, ...rule };
      this.#rules.set(item.id, { item, hash: hashRule(item) });
    }
    const changed = new Set<string>();
    const entryRules = new Set<string>();
    for (const [own, others, operation] of [
      [before, this.#rules, subtractHash],
      [this.#rules, before, addHash],
    ] as const) {
      for (const [id, { item, hash }] of own) {
        const other = others.get(id)?.hash;
        if (other?.high === hash.high && other.low === hash.low) continue;
        changed.add(id);
        this.hash = operation(this.hash, hash);
        if (selectsEndpoints(item.from)) continue;
        entryRules.add(id);
        this.entryHash = operation(this.entryHash, hash);
      }
    }
    const matched = changed.size === 0 ? [] : this.#setGroups(groupsOf(rules), endpoints);
    return { rules: [...changed], entryRules: [...entryRules], endpoints: matched };
  }

  /** Returns the endpoints whose selectors have changed. */
  #setGroups<Endpoint extends EndpointFact>(
    groups: Map<string, GroupSelector>,
    endpoints: Iterable<Endpoint>,
  ): Endpoint[] {
    const before = this.#groups;
    const changed = [
      ...[...before].filter(([key]) => !groups.has(key)),
      ...[...groups].filter(([key]) => !before.has(key)),
    ];
    if (changed.length === 0) return [];
    this.#groups = groups;
    this.#index = groups.size === 0 ? undefined : new SelectorIndex(groups);
    const index = new SelectorIndex(changed);
    const matched = [...endpoints].filter((endpoint) => index.keysOf(endpoint).length > 0);
    for (const endpoint of matched) this.putEndpoint(endpoint.id, endpoint);
    return matched;
  }
}
