// Keeps the kernel's learned addresses of one network in step with the answers that its endpoints
// have got. An address is written under each pattern of the network's rules that its name matches.
// The kernel then decides, as for any selector, whether a rule allows that client and port.
//
// Answers that match no pattern are remembered too. They give flows their names, and a rule that
// is added later applies to them at once.

import { elapsed, type Time } from '@skein/basics';
import { bareAddress, domainNumber, familyOfAddress } from '@skein/dataplane';
import type { LearnedAddress } from '@skein/kernel';
import { pairKey, type LearnedMaps } from '@skein/netlink';
import { isPublicAddress, patternsOf, policyLimits } from '@skein/share';
import { AnswerMemory, type Answer, type Learned } from './answer-memory';

interface Endpoint {
  readonly id: string;
  /** With prefix length. */
  readonly addresses: readonly string[];
}

export interface NetworkDomainsOptions {
  /** Throws while the network's namespace does not exist. */
  readonly maps: () => Pick<LearnedMaps, 'read' | 'has' | 'write' | 'connectedPairs'>;
  readonly holderOf: (address: string) => Endpoint | undefined;
  /** Whether the address is in a network of Skein, or behind a route of this one. */
  readonly isInside: (address: string) => boolean;
  readonly time: Pick<Time, 'after' | 'monotonicMs'>;
  readonly warn: (fault: string) => void;
}

interface Client {
  readonly id: string;
  readonly sources: readonly string[];
  readonly memory: AnswerMemory;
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
  #patterns: ReadonlySet<string> = new Set();
  /** What the kernel has, by `pairKey`. */
  #written = new Map<string, LearnedAddress>();
  #isInStep = true;
  #fault: string | undefined;
  #expiredAtMs = 0;

  constructor(private readonly options: NetworkDomainsOptions) {}

  /** The ids of the endpoints that have suffered from a limit in the last hour. */
  get limited(): string[] {
    const sinceMs = this.options.time.monotonicMs() - hourMs;
    return [...this.#clients.values()].flatMap(({ id, limitedAtMs = -Infinity }) =>
      limitedAtMs > sinceMs ? id : [],
    );
  }

  /** Call it only when the network's endpoints are known: addresses of unknown ones are closed. */
  usePatterns(patterns: readonly string[]): void {
    if (patterns.join() === [...this.#patterns].join()) return;
    this.#patterns = new Set(patterns);
    this.#compare();
  }

  hasRuleFor(name: string): boolean {
    return this.#patternsFor(name).length > 0;
  }

  /** Resolves when the kernel has the answer's addresses, or has refused them. */
  async learn(endpoint: Endpoint, answer: Answer): Promise<void> {
    const { time, holderOf } = this.options;
    // The container may have ended while the name server was asked.
    if (holderOf(bareAddress(endpoint.addresses[0] ?? ''))?.id !== endpoint.id) return;
    const client = this.#clientOf(endpoint);
    if (!client.memory.hasRoomFor(answer)) {
      client.makingRoom ??= this.#makeRoom(client).finally(() => (client.makingRoom = undefined));
      await client.makingRoom;
      if (this.#clients.get(client.id) !== client) return;
    }
    const isRuled = this.hasRuleFor(answer.name);
    if (isRuled && !client.memory.hasRoomFor(answer)) client.limitedAtMs = time.monotonicMs();
    client.memory.add(answer, time.monotonicMs());
    if (isRuled) this.#writeFor(client, answer.addresses);
  }

  /** Closes the addresses of the endpoints that are gone. */
  keepEndpoints(known: { has(id: string): boolean }): void {
    for (const client of this.#clients.values()) {
      if (known.has(client.id)) continue;
      this.#clients.delete(client.id);
      this.#left.push({ client, atMs: this.options.time.monotonicMs() });
      const opened = this.#wanted(client, client.memory.addresses);
      this.#write(opened.map((pair) => ({ ...pair, numbers: [] })));
    }
  }

  namesOf(source: string, server: string): string[] {
    const { holderOf, time, isInside } = this.options;
    const former = this.#left
      .filter(({ client }) => client.sources.includes(source))
      .map(({ client }) => client);
    const clients = [this.#clients.get(holderOf(source)?.id ?? ''), ...former.reverse()];
    const memory = clients.find((client) => client?.memory.at(server).length)?.memory;
    return memory === undefined || isInside(server)
      ? []
      : memory.namesOf(server, time.monotonicMs());
  }

  /** Returns the patterns under which the address is open, or would be after a lookup of `name`. */
  patternsAt(endpointId: string, address: string, name?: string): string[] {
    const learned = this.#clients.get(endpointId)?.memory.at(address) ?? [];
    const asked = name === undefined ? [] : [{ name, address, isTrusted: true }];
    return [...new Set([...learned, ...asked].flatMap((entry) => this.#opening(entry)))];
  }

  /** Call it regularly. It writes the addresses again after a flush, and closes expired ones. */
  check(): void {
    const { time, maps } = this.options;
    const nowMs = time.monotonicMs();
    this.#left = this.#left.filter(({ atMs }) => nowMs - atMs < keepLeftMs);
    const [oldest] = this.#written.values();
    if (!this.#isInStep || (oldest && !this.#attempt(() => maps().has(oldest)))) this.#compare();
    if (nowMs - this.#expiredAtMs < expireEveryMs) return;
    this.#expiredAtMs = nowMs;
    const isConnected = this.#connectionTest();
    for (const client of this.#clients.values())
      this.#writeFor(
        client,
        client.memory.expire(nowMs, (server) => isConnected(client, server)),
      );
  }

  #clientOf({ id, addresses }: Endpoint): Client {
    const client = this.#clients.get(id) ?? {
      id,
      sources: addresses.map(bareAddress),
      memory: new AnswerMemory(),
    };
    this.#clients.set(id, client);
    return client;
  }

  #patternsFor(name: string): string[] {
    return patternsOf(name).filter((pattern) => this.#patterns.has(pattern));
  }

  /** Invariant (P10): only a true answer opens an address, and only a public one. */
  #opening({
    name,
    address,
    isTrusted,
  }: Pick<Learned, 'name' | 'address' | 'isTrusted'>): string[] {
    const patterns = isTrusted ? this.#patternsFor(name) : [];
    return patterns.length > 0 && isPublicAddress(address) && !this.options.isInside(address)
      ? patterns
      : [];
  }

  async #makeRoom(client: Client): Promise<void> {
    const { time } = this.options;
    const nowMs = time.monotonicMs();
    const opens = (entry: Learned): boolean => this.#opening(entry).length > 0;
    const isConnected = this.#connectionTest();
    const evicted = client.memory.evict(opens, (server) => isConnected(client, server));
    const closed = evicted.filter(opens);
    this.#writeFor(client, closed);
    if (evicted.length > 0 && closed.every(({ neededAtMs }) => nowMs - neededAtMs > hourMs)) return;
    client.limitedAtMs = nowMs;
    await elapsed(time, limitPauseMs);
  }

  /** The test lists the connections at its first use. If that fails, every address is in use. */
  #connectionTest(): (client: Client, server: string) => boolean {
    let pairs: Pick<Set<string>, 'has'> | undefined;
    return ({ sources }, server) => {
      pairs ??= this.#attempt(() => this.options.maps().connectedPairs()) ?? { has: () => true };
      return sources.some((client) => pairs?.has(pairKey({ client, server })));
    };
  }

  #wanted(owner: Client, servers: Iterable<string>): LearnedAddress[] {
    return [...servers].flatMap((server) => {
      const patterns = this.patternsAt(owner.id, server);
      if (patterns.length > policyLimits.patternsOfAddress)
        owner.limitedAtMs = this.options.time.monotonicMs();
      const numbers = patterns.slice(0, policyLimits.patternsOfAddress).map(domainNumber);
      return owner.sources
        .filter((client) => familyOfAddress(client) === familyOfAddress(server))
        .map((client) => ({ client, server, numbers }));
    });
  }

  #writeFor(client: Client, changed: readonly { readonly address: string }[]): void {
    this.#write(this.#wanted(client, new Set(changed.map(({ address }) => address))));
    if (!this.#isInStep && changed.length > 0) this.#compare();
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

  /** Reads the kernel's maps, and makes them what the answers and the patterns demand. */
  #compare(): void {
    const found = this.#attempt(() => this.options.maps().read());
    if (found === undefined) return;
    this.#adopt([...found.values()].filter((pair) => !this.#written.has(pairKey(pair))));
    this.#written = found;
    this.#isInStep = true;
    const unwanted = [...found.values()].map((pair): LearnedAddress => ({ ...pair, numbers: [] }));
    const wanted = [...this.#clients.values()].flatMap((client) =>
      this.#wanted(client, client.memory.addresses),
    );
    this.#write([
      ...new Map([...unwanted, ...wanted].map((pair) => [pairKey(pair), pair])).values(),
    ]);
  }

  /** Takes over what an earlier process has opened. The pattern stands for the unknown name. */
  #adopt(found: readonly LearnedAddress[]): void {
    const patterns = new Map(
      [...this.#patterns].map((pattern) => [domainNumber(pattern), pattern]),
    );
    const nowMs = this.options.time.monotonicMs();
    for (const { client, server, numbers } of found) {
      const endpoint = this.options.holderOf(client);
      if (endpoint === undefined) continue;
      const addresses = [{ address: server, ttlSeconds: 0 }];
      const names = numbers.flatMap((number) => patterns.get(number) ?? []);
      for (const name of names) {
        if (this.patternsAt(endpoint.id, server).includes(name)) continue;
        this.#clientOf(endpoint).memory.add({ name, addresses, isTrusted: true }, nowMs);
      }
    }
  }

  /** After a failure, the next check reads the kernel and tries again. */
  #attempt<T>(work: () => T): T | undefined {
    try {
      return work();
    } catch (thrown) {
      const fault = thrown instanceof Error ? thrown.message : String(thrown);
      // Before the first answer, the agent may still be creating the namespace.
      if (fault !== this.#fault && this.#clients.size > 0) this.options.warn(fault);
      this.#fault = fault;
      this.#isInStep = false;
      return undefined;
    }
  }
}
