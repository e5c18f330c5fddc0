// The facts that one endpoint has looked up: each leads from a name to an address, or to another
// name. They say nothing about rules. Pure.
//
// A TTL does not say how long a program uses an address: nginx keeps one until it is reloaded. So
// the latest answer for a name stays while there is room, and only replaced facts expire.

import { append } from '@skein/basics';
import { isAddressTarget, type Lookup, type NamesOfAddress } from '@skein/names';
import { policyLimits } from '@skein/share';

export interface Fact {
  readonly name: string;
  readonly type: string;
  readonly target: string;
  askedAtMs: number;
  /** The end of its TTL, or the last time at which it was seen with a connection. */
  neededAtMs: number;
}

/** How long a replaced fact stays after it was last needed. */
export const graceMs = 24 * 3_600_000;
/** Making room may list all connections of the network, so it makes room for many answers. */
export const evictedAtOnce = policyLimits.learnedOfEndpoint / 8;
/** The agent reads its flows more often, so a name of this age may belong to a new flow. */
const recentMs = 3_000;
/** The time of a fact that another process or another endpoint has learned. */
const longAgoMs = Number.MIN_SAFE_INTEGER;

export class LookupMemory {
  /** In the order in which they were learned. */
  readonly #facts = new Set<Fact>();
  readonly #byName = new Map<string, Fact[]>();
  readonly #byTarget = new Map<string, Fact[]>();

  get facts(): Fact[] {
    return [...this.#facts];
  }

  get names(): Iterable<string> {
    return this.#byName.keys();
  }

  has({ name, type }: Pick<Fact, 'name' | 'type'>, target: string): boolean {
    return this.#find(name, type, target) !== undefined;
  }

  hasRoomFor(lookups: readonly Lookup[]): boolean {
    const unknown = lookups.flatMap((lookup) =>
      lookup.targets.filter(({ target }) => !this.has(lookup, target)),
    );
    return this.#facts.size + unknown.length <= policyLimits.learnedOfEndpoint;
  }

  /** Returns the new facts. It leaves out those for which there is no room. */
  add({ name, type, targets }: Lookup, nowMs: number): Fact[] {
    return targets.flatMap(({ target, ttlSeconds }) => {
      const neededAtMs = nowMs + ttlSeconds * 1_000;
      const known = this.#find(name, type, target);
      if (known === undefined)
        return this.#insert({ name, type, target, askedAtMs: nowMs, neededAtMs });
      known.askedAtMs = nowMs;
      known.neededAtMs = Math.max(known.neededAtMs, neededAtMs);
      return [];
    });
  }

  /** Like `add`, for facts whose times are unknown. Only a later lookup replaces them. */
  restore(facts: readonly SavedFact[], nowMs: number): Fact[] {
    return facts.flatMap(({ name, type, target }) =>
      this.has({ name, type }, target)
        ? []
        : this.#insert({ name, type, target, askedAtMs: longAgoMs, neededAtMs: nowMs }),
    );
  }

  /** Returns the facts that lead from these names to addresses, also through further names. */
  factsFrom(names: Iterable<string>): Set<Fact> {
    return follow(names, this.#byName, 'target');
  }

  /** Returns the facts that lead to these addresses or names. */
  factsTo(targets: Iterable<string>): Set<Fact> {
    return follow(targets, this.#byTarget, 'name');
  }

  namesOf(address: string, nowMs: number): NamesOfAddress {
    const direct = latestFirst(this.#byTarget.get(address) ?? []);
    const recent = direct
      .filter(({ askedAtMs }, at) => at === 0 || nowMs - askedAtMs < recentMs)
      .slice(0, policyLimits.namesOfFlow);
    const all = new Set(latestFirst([...this.factsTo([address])]).map(({ name }) => name));
    return {
      asked: [...new Set(recent.map(({ name }) => this.#originOf(name)))],
      all: [...all].slice(0, policyLimits.namesOfFlow),
    };
  }

  /** Returns the facts that a later answer to the same question did not have. */
  replaced(): Set<Fact> {
    const latest = new Map<string, number>();
    const questionOf = ({ name, type }: Fact): string => `${name} ${type}`;
    for (const fact of this.#facts) {
      const known = latest.get(questionOf(fact)) ?? longAgoMs;
      latest.set(questionOf(fact), Math.max(known, fact.askedAtMs));
    }
    return new Set(this.facts.filter((fact) => fact.askedAtMs !== latest.get(questionOf(fact))));
  }

  remove(facts: readonly Fact[]): void {
    for (const fact of facts) this.#facts.delete(fact);
    this.#byName.clear();
    this.#byTarget.clear();
    for (const fact of this.#facts) this.#index(fact);
  }

  /**
   * Returns the name that has sent the client to this one, since people know that name and its
   * target may change. A client that asks for the target of a CNAME may have got it elsewhere.
   */
  #originOf(name: string): string {
    const path = new Set([name]);
    for (const link of path) {
      const referrals = latestFirst(this.#byTarget.get(link) ?? []);
      path.add(referrals.find(({ type }) => type !== 'CNAME')?.name ?? link);
    }
    return [...path].at(-1) ?? name;
  }

  #find(name: string, type: string, target: string): Fact | undefined {
    return this.#byTarget.get(target)?.find((fact) => fact.name === name && fact.type === type);
  }

  #insert(fact: Fact): Fact[] {
    if (this.#facts.size >= policyLimits.learnedOfEndpoint) return [];
    this.#facts.add(fact);
    this.#index(fact);
    return [fact];
  }

  #index(fact: Fact): void {
    append(this.#byName, fact.name, fact);
    append(this.#byTarget, fact.target, fact);
  }
}

export type SavedFact = Pick<Fact, 'name' | 'type' | 'target'>;

export function addressesAmong(facts: Iterable<SavedFact>): string[] {
  return [...new Set([...facts].map(({ target }) => target).filter(isAddressTarget))];
}

function latestFirst(facts: readonly Fact[]): Fact[] {
  return facts.toReversed().sort((one, other) => other.askedAtMs - one.askedAtMs);
}

function follow(
  starts: Iterable<string>,
  index: ReadonlyMap<string, readonly Fact[]>,
  next: 'name' | 'target',
): Set<Fact> {
  const found = new Set<Fact>();
  const visited = new Set(starts);
  // A set also visits what is added meanwhile, and each key only once.
  for (const key of visited) {
    for (const fact of index.get(key) ?? []) {
      found.add(fact);
      visited.add(fact[next]);
    }
  }
  return found;
}
