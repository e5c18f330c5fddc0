// The rules of a host's share, and the policy of each network that checks them.

import type { KernelState, Opening } from '@skein/kernel';
import { hasPolicy, type SharedRule } from '@skein/share';
import { NetworkPolicy, type Verb } from './network-policy';
import type { InNetwork, OverlayEndpoint } from '../share';

/** A rule before and after a change. Absent where it did not exist. */
export interface RuleChange {
  readonly before: SharedRule | undefined;
  readonly after: SharedRule | undefined;
}

/** A network in which open connections may now be forbidden. */
export interface Narrowed {
  readonly netns: string;
  /** It did not refuse before, so some of them may not be tracked. */
  readonly isNew: boolean;
}

interface Known {
  readonly netns: string;
  readonly isDeny: boolean;
  readonly policy: NetworkPolicy;
}

export class Policies {
  readonly #kernel: KernelState;
  /** Both by the id of the network. */
  readonly #rules = new Map<string, Map<string, SharedRule>>();
  readonly #known = new Map<string, Known>();
  /** The namespaces that had `deny` at the last call of `settle`. */
  #denying: ReadonlySet<string> = new Set();

  constructor(kernel: KernelState) {
    this.#kernel = kernel;
  }

  deriveNetwork(verb: Verb, { network, netns }: InNetwork): void {
    if (!hasPolicy(network)) return;
    const { id } = network;
    this.#known.get(id)?.policy.close();
    if (verb === 'drop') return void this.#known.delete(id);
    const policy = new NetworkPolicy(this.#kernel, { network, netns });
    this.#known.set(id, { netns, isDeny: network.policy === 'deny', policy });
    for (const rule of this.#rules.get(id)?.values() ?? []) policy.deriveRule('want', rule);
  }

  deriveEndpoint(verb: Verb, endpoint: OverlayEndpoint): void {
    this.#known.get(endpoint.networkId)?.policy.deriveEndpoint(verb, endpoint);
  }

  /** Rules that are the same objects as before are not derived again. */
  setRules(rules: readonly SharedRule[] = []): void {
    const added = new Set(rules);
    for (const known of this.#rules.values()) {
      for (const rule of known.values()) if (!added.delete(rule)) this.#remove(rule);
    }
    for (const rule of added) this.#add(rule);
  }

  changeRules(changes: readonly RuleChange[]): void {
    for (const { before } of changes) if (before !== undefined) this.#remove(before);
    for (const { after } of changes) if (after !== undefined) this.#add(after);
  }

  /** Call after changes of the share, before the kernel is programmed. */
  settle(): Narrowed[] {
    if (this.#known.size + this.#denying.size === 0) return [];
    const all = [...this.#known.values()];
    const narrowed = all
      .filter(({ policy, isDeny }) => policy.settle() && isDeny)
      .map(({ netns }) => ({ netns, isNew: !this.#denying.has(netns) }));
    this.#denying = new Set(all.flatMap(({ netns, isDeny }) => (isDeny ? netns : [])));
    return narrowed;
  }

  /** The patterns of the domain rules, by the namespace of each network with a policy. */
  get domains(): Map<string, readonly string[]> {
    return new Map([...this.#known.values()].map(({ netns, policy }) => [netns, policy.domains]));
  }

  isDenying(netns: string): boolean {
    return this.#denying.has(netns);
  }

  refusedAmong(netns: string, openings: readonly Opening[]): Opening[] {
    const known = [...this.#known.values()].find((each) => each.netns === netns);
    return known?.policy.refusedAmong(openings) ?? [];
  }

  #add(rule: SharedRule): void {
    const rules = this.#rules.get(rule.networkId) ?? new Map<string, SharedRule>();
    this.#rules.set(rule.networkId, rules.set(rule.id, rule));
    this.#known.get(rule.networkId)?.policy.deriveRule('want', rule);
  }

  #remove({ networkId, id }: SharedRule): void {
    const rules = this.#rules.get(networkId);
    const rule = rules?.get(id);
    if (rules === undefined || rule === undefined) return;
    rules.delete(id);
    if (rules.size === 0) this.#rules.delete(networkId);
    this.#known.get(networkId)?.policy.deriveRule('drop', rule);
  }
}
