// The wanted objects for the rules of one network with `audit` or `deny`. They are no pure function of one part of the share: selectors
// need numbers, several endpoints may hold a floating address, and the chains fit the longest list of selectors.

import { cidr } from '@skein/ip';
import type { KernelObject, KernelState, Opening } from '@skein/kernel';
import {
  domainOf,
  isDeviceKey,
  lookupRulesOf,
  prefixesOf,
  RuleIndex,
  selectorKey,
  type LookupRule,
  type Peer,
  type PolicyRule,
  type Selector,
} from '@skein/share';
import {
  addressElements,
  addressKindsIn,
  domainNumber,
  lookupObjects,
  prefixElement,
  routerElement,
  ruleElements,
  selectorNumbers,
  type AddressKind,
  type LookupShape,
  type Side,
} from './policy-lookup';
import { hash32 } from '../names';
import { outsideRangesOf, sourcesOf } from '../overlay/routed';
import type { InNetwork, OverlayEndpoint } from '../share';
import { familyOfAddress } from '../uplink-plan';

export type Verb = 'want' | 'drop';
type Keys = readonly string[];
const none: Keys = [];

/** How often each value is in use. */
export class Uses<Value> extends Map<Value, number> {
  /** Returns whether it was the first use or the last. */
  count(verb: Verb, value: Value): boolean {
    const after = (this.get(value) ?? 0) + (verb === 'want' ? 1 : -1);
    if (after === 0) this.delete(value);
    else this.set(value, after);
    return after === (verb === 'want' ? 1 : 0);
  }
}

export class NetworkPolicy {
  readonly #kernel: KernelState;
  readonly #place: InNetwork;
  readonly #kindOf: (address: string) => AddressKind;
  readonly #rules = new Set<PolicyRule>();
  /** By address: the selectors of each endpoint that may hold it. */
  readonly #holders = new Map<string, Keys[]>();
  /** The addresses of devices. */
  readonly #devices = new Set<string>();
  readonly #numbers = new Map<string, number>();
  readonly #takenNumbers = new Set<number>();
  readonly #keyUses = new Uses<string>();
  readonly #depths = new Uses<number>();
  /** Side, family and length of each prefix. */
  readonly #lengths = new Uses<string>();
  readonly #domains = new Uses<string>();
  /** For `refusedAmong`, until a rule changes. */
  #judge: { index: RuleIndex; patterns: ReadonlyMap<number, string> } | undefined;
  #lookupRules: readonly LookupRule[] | undefined;
  #lookup: readonly KernelObject[] = [];
  /** Since the last call of `settle`: the earlier selectors of changed addresses, and what else has changed. */
  readonly #before = new Map<string, Keys | undefined>();
  #hasLostRule = true;
  #hasNewShape = true;

  constructor(kernel: KernelState, place: InNetwork) {
    this.#kernel = kernel;
    this.#place = place;
    this.#kindOf = addressKindsIn(place.network);
  }

  /** The patterns of its rules. */
  get domains(): string[] {
    return [...this.#domains.keys()];
  }

  /** The same list until a rule changes. */
  get lookupRules(): readonly LookupRule[] {
    return (this.#lookupRules ??= lookupRulesOf(this.#rules));
  }

  /** It has lost a rule, or is new, since the last call of `settle`. */
  get isChanging(): boolean {
    return this.#hasLostRule;
  }

  deriveEndpoint(verb: Verb, endpoint: OverlayEndpoint): void {
    const { netns, network } = this.#place;
    const { selectors = none } = endpoint;
    for (const address of sourcesOf(endpoint)) {
      if (!this.#before.has(address)) this.#before.set(address, this.#keysOf(address));
      this.#deriveAddress('drop', address);
      if (endpoint.device !== undefined) this.#devices[verb === 'want' ? 'add' : 'delete'](address);
      const holders = this.#holders.get(address) ?? [];
      if (verb === 'want') holders.push(selectors);
      else holders.splice(holders.indexOf(selectors), 1);
      if (holders.length === 0) this.#holders.delete(address);
      else this.#holders.set(address, holders);
      this.#deriveAddress('want', address);
    }
    if (outsideRangesOf(network, endpoint).length > 0)
      this.#kernel[verb](routerElement(netns, endpoint.mac));
  }

  deriveRule(verb: Verb, rule: PolicyRule): void {
    this.#judge = this.#lookupRules = undefined;
    if (verb === 'want') this.#rules.add(rule);
    else this.#hasLostRule = this.#rules.delete(rule);
    const servers = this.#deriveSide(verb, 'servers', rule.to);
    for (const client of this.#deriveSide(verb, 'clients', rule.from)) {
      for (const server of servers)
        this.#emit(verb, ruleElements(this.#place.netns, [client, server], rule.ports));
    }
  }

  /** Call after changes, before the kernel is programmed. Returns whether they may forbid a connection that was allowed. */
  settle(): boolean {
    if (this.#hasNewShape) {
      this.#emit('drop', this.#lookup);
      this.#lookup = lookupObjects(this.#place, this.#shape());
      this.#emit('want', this.#lookup);
    }
    // The connections of a detached endpoint end with it.
    const isNarrower =
      this.#hasLostRule ||
      [...this.#before].some(([address, before]) => {
        const after = this.#keysOf(address);
        return after !== undefined && before?.some((key) => !after.includes(key)) === true;
      });
    this.#before.clear();
    this.#hasLostRule = this.#hasNewShape = false;
    return isNarrower;
  }

  /** Call when its endpoints are dropped. */
  close(): void {
    for (const rule of this.#rules) this.deriveRule('drop', rule);
    this.#emit('drop', this.#lookup);
  }

  refusedAmong(openings: readonly Opening[]): Opening[] {
    const { index, patterns } = (this.#judge ??= {
      index: new RuleIndex(this.#rules),
      patterns: new Map(this.domains.map((pattern) => [domainNumber(pattern), pattern])),
    });
    return openings.filter(({ client, server, protocol, port, learned = [] }) => {
      const from = this.#peerAt(client);
      const to = this.#peerAt(
        server,
        learned.flatMap((number) => patterns.get(number) ?? []),
      );
      return !(from && to && index.allowing({ from, to, protocol, port }));
    });
  }

  #peerAt(address: string, domains?: readonly string[]): Peer | undefined {
    const selectors = this.#keysOf(address);
    if (selectors !== undefined)
      return { selectors, device: this.#devices.has(address) ? {} : undefined };
    const kind = this.#kindOf(address);
    const peers = {
      group: {},
      host: { host: true },
      outside: { outside: address, domains },
    } as const;
    return kind && peers[kind];
  }

  /** Invariant (P10): a floating address gives no holder the rights of another one. */
  #keysOf(address: string): Keys | undefined {
    return this.#holders
      .get(address)
      ?.reduce((common, keys) => common.filter((key) => keys.includes(key)));
  }

  #deriveAddress(verb: Verb, address: string): void {
    const keys = this.#keysOf(address);
    if (keys === undefined) return;
    if (this.#depths.count(verb, keys.length)) this.#hasNewShape = true;
    const numbers = keys.map((key) => this.#number(verb, key));
    const clients = [...numbers, selectorNumbers.any];
    // Invariant (P10): only a rule that names a device leads to it.
    const isDevice = this.#devices.has(address);
    const servers = isDevice ? numbers.filter((_, at) => isDeviceKey(keys[at] ?? '')) : clients;
    this.#emit(verb, addressElements(this.#place.netns, address, { clients, servers }));
  }

  #deriveSide(verb: Verb, side: Side, selector: Selector): number[] {
    if ('any' in selector) return [selectorNumbers.any];
    if ('host' in selector) return [selectorNumbers.host];
    const domain = domainOf(selector);
    if (domain !== undefined) {
      if (this.#domains.count(verb, domain)) this.#hasNewShape = true;
      return [domainNumber(domain)];
    }
    if (!('outside' in selector)) return [this.#number(verb, selectorKey(selector))];
    return prefixesOf(selector).map((prefix) => {
      const number = this.#number(verb, selectorKey({ outside: prefix }));
      const length = `${side} ${familyOfAddress(prefix)} ${cidr(prefix).prefixLength}`;
      if (this.#lengths.count(verb, length)) this.#hasNewShape = true;
      this.#kernel[verb](prefixElement(this.#place.netns, side, prefix, number));
      return number;
    });
  }

  /** A hash, so that a restarted agent finds the elements that it wants. */
  #number(verb: Verb, key: string): number {
    let number = this.#numbers.get(key);
    if (number === undefined) {
      number = (hash32(key) >>> 1) + selectorNumbers.firstFree;
      while (this.#takenNumbers.has(number)) number += 1;
      this.#numbers.set(key, number);
      this.#takenNumbers.add(number);
    }
    if (this.#keyUses.count(verb, key) && verb === 'drop') {
      this.#numbers.delete(key);
      this.#takenNumbers.delete(number);
    }
    return number;
  }

  #shape(): LookupShape {
    const of = (name: string): number[] =>
      [...this.#lengths.keys()]
        .flatMap((each) => (each.startsWith(name) ? Number(each.slice(name.length)) : []))
        .sort((one, other) => one - other);
    const names = ['clients ipv4', 'clients ipv6', 'servers ipv4', 'servers ipv6'];
    return {
      // In steps, so that few endpoints change the chains.
      depth: 4 * Math.ceil(Math.max(1, ...this.#depths.keys()) / 4),
      lengths: Object.fromEntries(names.map((name) => [name, of(name)])) as never,
      hasDomains: this.#domains.size > 0,
    };
  }

  #emit(verb: Verb, objects: readonly KernelObject[]): void {
    for (const object of objects) this.#kernel[verb](object);
  }
}
