// Applies a network's domain rules to the lookups of its endpoints. The kernel's learned addresses
// depend only on these two, and not on their order: an address is written under each pattern that
// matches a name which has led the endpoint there. The kernel then decides, as for any selector,
// whether a rule allows that client and port.

import { append, elapsed, type Time } from '@skein/basics';
import { canonicalAddress, domainNumber, familyOfAddress } from '@skein/dataplane';
import type { LearnedAddress } from '@skein/kernel';
import { isAddressTarget, type Lookup, type NamesOfAddress } from '@skein/names';
import { pairKey, type LearnedMaps } from '@skein/netlink';
import { isPublicAddress, patternsOf, policyLimits } from '@skein/share';
import type { LookupFiles } from './lookup-files';
import {
  addressesAmong,
  evictedAtOnce,
  graceMs,
  LookupMemory,
  type Fact,
  type SavedFact,
} from './lookup-memory';

interface Endpoint {
  readonly id: string;
  /** With prefix length. */
  readonly addresses: readonly string[];
}

export interface NetworkDomainsOptions {
  /** Throws while the network's namespace does not exist. */
  readonly maps: () => Pick<LearnedMaps, 'read' | 'numbersOf' | 'write'>;
  /** Returns those of these `pairKey`s that have a connection. Other work goes on meanwhile. */
  readonly connectedAmong: (pairs: ReadonlySet<string>) => Promise<ReadonlySet<string>>;
  readonly files: Pick<LookupFiles, 'append' | 'replace' | 'remove' | 'takeOver'>;
  readonly endpointOf: (id: string) => Endpoint | undefined;
  readonly holderOf: (address: string) => Endpoint | undefined;
  /** Whether the address is in a network of Skein, or behind a route of this one. */
  readonly isInside: (address: string) => boolean;
  readonly time: Pick<Time, 'after' | 'monotonicMs'>;
  readonly warn: (fault: string) => void;
}

interface Client {
  readonly id: string;
  readonly sources: readonly string[];
  readonly memory: LookupMemory;
  makingRoom?: Promise<void> | undefined;
  /** When a limit last cost it an address that it may have needed. */
  limitedAtMs?: number;
}

const hourMs = 3_600_000;
const expireEveryMs = 600_000;
/** The agent reads the last flows of a container after that has ended. */
const keepLeftMs = 10_000;
/** Each write makes libnftables begin again, so a container at its limit must leave it a pause. */
const limitPauseMs = 250;

export class NetworkDomains {
  /** By id of the endpoint. */
  readonly #clients = new Map<string, Client>();
  #left: { readonly client: Client; readonly atMs: number }[] = [];
  /** Until the agent has told them, the kernel stays as it is. */
  #patterns: ReadonlySet<string> | undefined;
  /** What the kernel has, by `pairKey`. */
  #written = new Map<string, LearnedAddress>();
  #isInStep = true;
  #fault: string | undefined;
  #expiredAtMs = 0;

  /** Create it only when the network's endpoints are known: it forgets the lookups of others. */
  constructor(private readonly options: NetworkDomainsOptions) {
    this.#takeOver();
  }

  /** The ids of the endpoints that have suffered from a limit in the last hour. */
  get limited(): string[] {
    const sinceMs = this.options.time.monotonicMs() - hourMs;
    return [...this.#clients.values()].flatMap(({ id, limitedAtMs = -Infinity }) =>
      limitedAtMs > sinceMs ? id : [],
    );
  }

  usePatterns(patterns: readonly string[]): void {
    if (this.#patterns !== undefined && patterns.join() === [...this.#patterns].join()) return;
    this.#patterns = new Set(patterns);
    this.#compare();
  }

  /** Whether the host has got this target for any endpoint of the network. */
  hasFetched(lookup: Lookup, target: string): boolean {
    return [...this.#clients.values()].some(({ memory }) => memory.has(lookup, target));
  }

  /** Returns the patterns under which the endpoint's lookup of this name opens addresses. */
  patternsFor(endpointId: string, name: string): string[] {
    if (!this.#patterns?.size) return [];
    const referrals = this.#clients.get(endpointId)?.memory.factsTo([name]) ?? [];
    return this.#matching([name, ...[...referrals].map((fact) => fact.name)]);
  }

  /** Returns the patterns under which the address is open, or would be after a lookup of `name`. */
  patternsAt(endpointId: string, address: string, name?: string): string[] {
    if (!this.#mayOpen(address)) return [];
    const facts = this.#clients.get(endpointId)?.memory.factsTo([address]) ?? [];
    const asked = name === undefined ? [] : this.patternsFor(endpointId, name);
    return [...new Set([...this.#matching([...facts].map((fact) => fact.name)), ...asked])];
  }

  namesOf(source: string, server: string): NamesOfAddress {
    const { holderOf, time, isInside } = this.options;
    const former = this.#left
      .filter(({ client }) => client.sources.includes(source))
      .map(({ client }) => client);
    const clients = [this.#clients.get(holderOf(source)?.id ?? ''), ...former.reverse()];
    const found = clients
      .map((client) => client?.memory.namesOf(server, time.monotonicMs()))
      .find((names) => names?.all.length);
    return found === undefined || isInside(server) ? { asked: [], all: [] } : found;
  }

  factsOf(endpointId: string): SavedFact[] {
    return this.#clients.get(endpointId)?.memory.facts ?? [];
  }

  /**
   * Invariant (P10): takes only answers that the host has fetched, so no container has forged them.
   * Resolves when the kernel has their addresses, or has refused them.
   */
  async learn(endpoint: Endpoint, lookups: readonly Lookup[]): Promise<void> {
    const { time, endpointOf } = this.options;
    // The container may have ended while the name server was asked.
    if (lookups.length === 0 || endpointOf(endpoint.id) === undefined) return;
    const client = this.#clientOf(endpoint);
    const isRuled = (): boolean =>
      lookups.some(({ name }) => this.patternsFor(client.id, name).length > 0);
    if (!client.memory.hasRoomFor(lookups)) {
      client.makingRoom ??= this.#makeRoom(client).finally(() => (client.makingRoom = undefined));
      await client.makingRoom;
      if (this.#clients.get(client.id) !== client) return;
      if (isRuled() && !client.memory.hasRoomFor(lookups)) client.limitedAtMs = time.monotonicMs();
    }
    const nowMs = time.monotonicMs();
    const added = lookups.flatMap((lookup) => client.memory.add(lookup, nowMs));
    this.#open(client, added);
    if (!this.#isInStep && isRuled()) this.#compare();
    if (added.length === 0) return;
    this.#save(() => this.options.files.append(client.id, added, () => client.memory.facts));
  }

  /** Takes the facts that the same container has learned in another network. */
  inherit(endpoint: Endpoint, facts: readonly SavedFact[]): void {
    this.#save(() => this.#restore(endpoint, facts));
  }

  /** Closes the addresses of the endpoints that are gone. */
  forgetLeft(): void {
    const { endpointOf, files, time } = this.options;
    for (const client of this.#clients.values()) {
      if (endpointOf(client.id) !== undefined) continue;
      this.#clients.delete(client.id);
      this.#left.push({ client, atMs: time.monotonicMs() });
      const servers = addressesAmong(client.memory.facts);
      this.#write(servers.flatMap((server) => this.#pairsOf(client, server, [])));
      this.#save(() => files.remove(client.id));
    }
  }

  /** Call it regularly. It writes the addresses again after a flush, and closes expired ones. */
  async check(): Promise<void> {
    const { time, maps } = this.options;
    const nowMs = time.monotonicMs();
    this.#left = this.#left.filter(({ atMs }) => nowMs - atMs < keepLeftMs);
    this.#takeOver();
    const [oldest] = this.#written.values();
    if (!this.#isInStep || (oldest && !this.#attempt(() => maps().numbersOf(oldest).length)))
      this.#compare();
    if (nowMs - this.#expiredAtMs < expireEveryMs) return;
    this.#expiredAtMs = nowMs;
    await this.#expire(nowMs);
  }

  #clientOf({ id, addresses }: Endpoint): Client {
    return this.#clients.getOrInsertComputed(id, () => ({
      id,
      sources: addresses.map(canonicalAddress),
      memory: new LookupMemory(),
    }));
  }

  #takeOver(): void {
    const { files, endpointOf } = this.options;
    this.#save(() =>
      files.takeOver((id, facts) => {
        const endpoint = endpointOf(id);
        if (endpoint !== undefined) this.#restore(endpoint, facts);
      }),
    );
  }

  /** Throws if the facts cannot be saved. They count in any case. */
  #restore(endpoint: Endpoint, facts: readonly SavedFact[]): void {
    if (facts.length === 0) return;
    const client = this.#clientOf(endpoint);
    const added = client.memory.restore(facts, this.options.time.monotonicMs());
    this.#open(client, added);
    this.options.files.append(client.id, added, () => client.memory.facts);
  }

  #matching(names: readonly string[]): string[] {
    return [...new Set(names.flatMap(patternsOf).filter((text) => this.#patterns?.has(text)))];
  }

  /** The owner of a name may point it anywhere. */
  #mayOpen(address: string): boolean {
    return isPublicAddress(address) && !this.options.isInside(address);
  }

  /** Returns for each pattern the facts that follow from the names which it matches. */
  #ruledFacts({ memory }: Client): [pattern: string, facts: Set<Fact>][] {
    const names = new Map<string, string[]>();
    for (const name of this.#patterns?.size ? memory.names : [])
      for (const pattern of this.#matching([name])) append(names, pattern, name);
    return [...names].map(([pattern, own]) => [pattern, memory.factsFrom(own)]);
  }

  #wanted(client: Client, servers: readonly string[]): LearnedAddress[] {
    const patterns = new Map<string, string[]>();
    for (const [pattern, facts] of this.#ruledFacts(client))
      for (const address of addressesAmong(facts)) append(patterns, address, pattern);
    return servers.flatMap((server) => {
      const own = patterns.has(server) && this.#mayOpen(server) ? patterns.get(server) : [];
      return this.#pairsOf(client, server, own?.map(domainNumber) ?? []);
    });
  }

  /** New facts only add patterns. So this takes no longer if the client has many other facts. */
  #open(client: Client, added: readonly Fact[]): void {
    const byName = Map.groupBy(added, (fact) => fact.name);
    for (const [name, own] of byName) {
      const numbers = this.patternsFor(client.id, name).map(domainNumber);
      if (numbers.length === 0) continue;
      const servers = this.#addressesBehind(client, own).filter((server) => this.#mayOpen(server));
      this.#write(
        servers.flatMap((server) => this.#pairsOf(client, server, numbers, { keepsOthers: true })),
      );
    }
  }

  #addressesBehind({ memory }: Client, facts: readonly Fact[]): string[] {
    return addressesAmong([...facts, ...memory.factsFrom(facts.map(({ target }) => target))]);
  }

  /** A number that stays keeps its order, so that few slots of the kernel change. */
  #pairsOf(
    owner: Client,
    server: string,
    wanted: readonly number[],
    { keepsOthers = false } = {},
  ): LearnedAddress[] {
    const sources = owner.sources.filter(
      (client) => familyOfAddress(client) === familyOfAddress(server),
    );
    return sources.map((client) => {
      const before = this.#written.get(pairKey({ client, server }))?.numbers ?? [];
      const kept = before.filter((number) => keepsOthers || wanted.includes(number));
      const numbers = [...new Set([...kept, ...wanted])];
      if (numbers.length > policyLimits.patternsOfAddress)
        owner.limitedAtMs = this.options.time.monotonicMs();
      return { client, server, numbers: numbers.slice(0, policyLimits.patternsOfAddress) };
    });
  }

  /** Removes the replaced facts whose time is over, unless they lead to a connection. */
  async #expire(nowMs: number): Promise<void> {
    const dueOf = ({ memory }: Client): Fact[] =>
      [...memory.replaced()].filter(({ neededAtMs }) => nowMs - neededAtMs > graceMs);
    const clients = [...this.#clients.values()].filter((client) => dueOf(client).length > 0);
    for (const client of clients) {
      const inUse = await this.#factsInUse(client);
      for (const fact of dueOf(client)) if (inUse.has(fact)) fact.neededAtMs = nowMs;
      this.#remove(client, dueOf(client));
    }
  }

  /**
   * Removes the facts that matter least: those that open nothing if there are many, and otherwise
   * also the oldest without a connection, replaced ones first.
   */
  async #makeRoom(client: Client): Promise<void> {
    const { time } = this.options;
    const ruled = new Set(this.#ruledFacts(client).flatMap(([, facts]) => [...facts]));
    for (const fact of ruled)
      if (isAddressTarget(fact.target) && !this.#mayOpen(fact.target)) ruled.delete(fact);
    const oldestFirst = client.memory.facts.sort((one, other) => one.askedAtMs - other.askedAtMs);
    const useless = oldestFirst.filter((fact) => !ruled.has(fact));
    if (useless.length >= evictedAtOnce)
      return this.#remove(client, useless.slice(0, evictedAtOnce));
    const inUse = await this.#factsInUse(client);
    const replaced = client.memory.replaced();
    const closed = oldestFirst
      .filter((fact) => ruled.has(fact) && !inUse.has(fact))
      .sort((one, other) => Number(replaced.has(other)) - Number(replaced.has(one)))
      .slice(0, evictedAtOnce - useless.length);
    this.#remove(client, [...useless, ...closed]);
    const nowMs = time.monotonicMs();
    const hasRoom = useless.length + closed.length > 0;
    if (hasRoom && closed.every(({ neededAtMs }) => nowMs - neededAtMs > hourMs)) return;
    client.limitedAtMs = nowMs;
    await elapsed(time, limitPauseMs);
  }

  /** If the connections cannot be listed, every fact is in use. */
  async #factsInUse({ memory, sources }: Client): Promise<Set<Fact>> {
    const servers = addressesAmong(memory.facts);
    const keysOf = (server: string): string[] =>
      sources.map((client) => pairKey({ client, server }));
    const all = new Set(servers.flatMap(keysOf));
    const connected = await this.options.connectedAmong(all).catch(() => all);
    return memory.factsTo(
      servers.filter((server) => keysOf(server).some((key) => connected.has(key))),
    );
  }

  #remove(client: Client, facts: readonly Fact[]): void {
    // The endpoint may have left while the connections were listed.
    if (facts.length === 0 || this.#clients.get(client.id) !== client) return;
    const servers = this.#addressesBehind(client, facts);
    client.memory.remove(facts);
    this.#write(this.#wanted(client, servers));
    this.#save(() => this.options.files.replace(client.id, client.memory.facts));
  }

  #write(wanted: readonly LearnedAddress[]): void {
    const changes = wanted
      .map((pair) => ({ ...pair, before: this.#written.get(pairKey(pair))?.numbers ?? [] }))
      .filter(({ before, numbers }) => before.join() !== numbers.join());
    if (changes.length === 0) return;
    this.#attempt(() => {
      this.options.maps().write(changes);
      for (const { before: _, ...pair } of changes) {
        if (pair.numbers.length === 0) this.#written.delete(pairKey(pair));
        else this.#written.set(pairKey(pair), pair);
      }
    });
  }

  /** Reads the kernel's maps, and makes them what the facts and the patterns demand. */
  #compare(): void {
    const found = this.#patterns && this.#attempt(() => this.options.maps().read());
    if (found === undefined) return;
    const foreign = [...found.values()].filter((pair) => !this.#written.has(pairKey(pair)));
    this.#written = found;
    this.#isInStep = true;
    this.#adopt(foreign);
    const unwanted = [...found.values()].map((pair): LearnedAddress => ({ ...pair, numbers: [] }));
    const wanted = [...this.#clients.values()].flatMap((client) =>
      this.#wanted(client, addressesAmong(client.memory.facts)),
    );
    this.#write([
      ...new Map([...unwanted, ...wanted].map((pair) => [pairKey(pair), pair])).values(),
    ]);
  }

  /**
   * Keeps the addresses that another process has opened and not saved before it ended. The pattern
   * stands for the unknown name.
   */
  #adopt(found: readonly LearnedAddress[]): void {
    if (found.length > 0) this.#takeOver();
    const patterns = new Map(
      [...(this.#patterns ?? [])].map((pattern) => [domainNumber(pattern), pattern]),
    );
    const { holderOf, files, time } = this.options;
    for (const { client: source, server: target, numbers } of found) {
      const endpoint = holderOf(source);
      if (endpoint === undefined) continue;
      const explained = this.patternsAt(endpoint.id, target);
      const facts = numbers
        .flatMap((number) => patterns.get(number) ?? [])
        .filter((pattern) => !explained.includes(pattern))
        .map((name) => ({ name, type: target.includes(':') ? 'AAAA' : 'A', target }));
      if (facts.length === 0) continue;
      const { id, memory } = this.#clientOf(endpoint);
      const added = memory.restore(facts, time.monotonicMs());
      this.#save(() => files.append(id, added, () => memory.facts));
    }
  }

  /** After a failure, the next check reads the kernel and tries again. */
  #attempt<T>(work: () => T): T | undefined {
    try {
      return work();
    } catch (thrown) {
      // Before the first answer, the agent may still be creating the namespace.
      if (this.#clients.size > 0) this.#warn(thrown);
      this.#isInStep = false;
      return undefined;
    }
  }

  /** After a failure, the next write replaces the whole file. */
  #save(write: () => void): void {
    try {
      write();
    } catch (thrown) {
      this.#warn(thrown);
    }
  }

  #warn(thrown: unknown): void {
    const fault = thrown instanceof Error ? thrown.message : String(thrown);
    if (fault !== this.#fault) this.options.warn(fault);
    this.#fault = fault;
  }
}
