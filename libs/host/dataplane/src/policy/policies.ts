// The rules of a host's share, and the policy of each network that checks them.

import type { Change, KernelObject, KernelState, Opening } from '@skein/kernel';
import { hasPolicy, type LookupRule, type SharedRule } from '@skein/share';
import { NetworkPolicy, type Verb } from './network-policy';
import { policyPurpose, policyTable } from './policy';
import { learnedMaps } from './policy-lookup';
import type { InNetwork, ItemChange, OverlayEndpoint } from '../share';
import { deviceHostOf } from '../uplink-plan';

interface Known {
  readonly netns: string;
  readonly isDeny: boolean;
  /** Its policy is `allow`, and only connections to devices are checked. */
  readonly isOnlyForDevices: boolean;
  readonly policy: NetworkPolicy;
}

export class Policies {
  /** Both by the id of the network. */
  readonly #rules = new Map<string, Map<string, SharedRule>>();
  readonly #known = new Map<string, Known>();
  /** The namespaces that had a policy, and those that had `deny`, at the last call of `settle`. */
  #checking: ReadonlySet<string> = new Set();
  #denying: ReadonlySet<string> = new Set();

  constructor(private readonly kernel: KernelState) {}

  deriveNetwork(verb: Verb, { network, netns }: InNetwork, self: string): void {
    const isOnlyForDevices = !hasPolicy(network);
    if (isOnlyForDevices && deviceHostOf(network, self) === undefined) return;
    const { id } = network;
    this.#known.get(id)?.policy.close();
    if (verb === 'drop') return void this.#known.delete(id);
    const policy = new NetworkPolicy(this.kernel, { network, netns });
    this.#known.set(id, { netns, isDeny: network.policy === 'deny', isOnlyForDevices, policy });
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

  changeRules(changes: readonly ItemChange<SharedRule>[]): void {
    for (const { before } of changes) if (before !== undefined) this.#remove(before);
    for (const { after } of changes) if (after !== undefined) this.#add(after);
  }

  /**
   * Call after changes of the share, before the kernel is programmed. Returns the namespaces in
   * which open connections may now be forbidden.
   */
  settle(): string[] {
    if (this.#known.size + this.#checking.size === 0) return [];
    const all = [...this.#known.values()];
    const narrowed = all
      .filter(({ policy, isDeny }) => policy.settle() && isDeny)
      .map(({ netns }) => netns);
    this.#checking = new Set(this.domains.keys());
    this.#denying = new Set(all.flatMap(({ netns, isDeny }) => (isDeny ? netns : [])));
    return narrowed;
  }

  /** The patterns of the domain rules, by the namespace of each network with a policy. */
  get domains(): Map<string, readonly string[]> {
    const checking = [...this.#known.values()].filter(({ isOnlyForDevices }) => !isOnlyForDevices);
    return new Map(checking.map(({ netns, policy }) => [netns, policy.domains]));
  }

  /** By the namespace of each network with `deny`. */
  get lookupRules(): Map<string, readonly LookupRule[]> {
    const denying = [...this.#known.values()].filter(({ isDeny }) => isDeny);
    return new Map(denying.map(({ netns, policy }) => [netns, policy.lookupRules]));
  }

  isDenying(netns: string): boolean {
    return this.#denying.has(netns);
  }

  refusedAmong(netns: string, openings: readonly Opening[]): Opening[] {
    return this.#knownIn(netns)?.policy.refusedAmong(openings) ?? [];
  }

  /** Whether the kernel may still have rules that the network has lost. */
  isChanging(netns: string): boolean {
    return this.#knownIn(netns)?.policy.isChanging === true;
  }

  /**
   * Returns the changes that create the maps for learned addresses where a policy with domain rules
   * begins. Those addresses must be there before the rules refuse anything.
   */
  mapsToPrepare(): Change[] {
    return [...this.#known.values()]
      .filter(({ netns, policy }) => !this.#checking.has(netns) && policy.domains.length > 0)
      .flatMap(({ netns }): KernelObject[] => [
        { kind: 'table', netns, purpose: policyPurpose, table: policyTable },
        ...learnedMaps(netns),
      ])
      .map((object) => ({ action: 'put', object, reason: 'the learned addresses come first' }));
  }

  #knownIn(netns: string): Known | undefined {
    return [...this.#known.values()].find((known) => known.netns === netns);
  }

  #add(rule: SharedRule): void {
    this.#rules.getOrInsertComputed(rule.networkId, () => new Map()).set(rule.id, rule);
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
