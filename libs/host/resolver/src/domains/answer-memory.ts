// The outside addresses that one endpoint has got for the names that it has looked up. Pure.
//
// A TTL does not say how long a program uses an address: nginx keeps one until it is reloaded. So
// the latest answer for a name stays while there is room, and only replaced addresses expire.

import type { AnsweredAddress } from '@skein/names';
import { policyLimits } from '@skein/share';

export interface Answer {
  readonly name: string;
  readonly addresses: readonly AnsweredAddress[];
  /** The host has asked the name server itself, so no container can have forged the answer. */
  readonly isTrusted: boolean;
}

export interface Learned {
  readonly name: string;
  readonly address: string;
  readonly isTrusted: boolean;
  readonly askedAtMs: number;
  /** The end of its TTL, or the last time at which it was seen with a connection. */
  neededAtMs: number;
}

/** How long a replaced address stays after it was last needed. */
export const graceMs = 24 * 3_600_000;
/** Making room lists all connections of the network, so it makes room for many answers. */
const evictedAtOnce = policyLimits.learnedOfEndpoint / 8;
/** The agent reads its flows more often, so a name of this age may belong to a new flow. */
const recentMs = 3_000;
const maxNamesOfFlow = 8;

export class AnswerMemory {
  /** By address, and then by name. */
  readonly #learned = new Map<string, Map<string, Learned>>();
  #size = 0;

  get addresses(): string[] {
    return [...this.#learned.keys()];
  }

  hasRoomFor({ name, addresses }: Answer): boolean {
    const unknown = addresses.filter(({ address }) => !this.#learned.get(address)?.has(name));
    return this.#size + unknown.length <= policyLimits.learnedOfEndpoint;
  }

  /** Leaves out the new addresses for which there is no room. */
  add({ name, addresses, isTrusted }: Answer, nowMs: number): void {
    for (const { address, ttlSeconds } of addresses) {
      const names = this.#learned.get(address) ?? new Map<string, Learned>();
      const known = names.get(name);
      if (known === undefined && this.#size >= policyLimits.learnedOfEndpoint) continue;
      if (known === undefined) this.#size += 1;
      names.set(name, {
        name,
        address,
        isTrusted: isTrusted || known?.isTrusted === true,
        askedAtMs: nowMs,
        neededAtMs: Math.max(known?.neededAtMs ?? 0, nowMs + ttlSeconds * 1_000),
      });
      this.#learned.set(address, names);
    }
  }

  /** Returns the entries of an address, in the order in which their names were first asked. */
  at(address: string): Learned[] {
    return [...(this.#learned.get(address)?.values() ?? [])];
  }

  /** Returns the names that a new connection to the address was probably made for. */
  namesOf(address: string, nowMs: number): string[] {
    return this.at(address)
      .sort((one, other) => other.askedAtMs - one.askedAtMs)
      .filter(({ askedAtMs }, at) => at === 0 || nowMs - askedAtMs < recentMs)
      .slice(0, maxNamesOfFlow)
      .map(({ name }) => name);
  }

  /** Removes and returns the replaced entries whose time is over. */
  expire(nowMs: number, isConnected: (address: string) => boolean): Learned[] {
    const due = [...this.#replaced()].filter(({ neededAtMs }) => nowMs - neededAtMs > graceMs);
    for (const entry of due) if (isConnected(entry.address)) entry.neededAtMs = nowMs;
    return this.#remove(due.filter(({ address }) => !isConnected(address)));
  }

  /**
   * Removes and returns the entries that matter least: those that open nothing if there are many,
   * and otherwise also the oldest without a connection, replaced ones first.
   */
  evict(opens: (entry: Learned) => boolean, isConnected: (address: string) => boolean): Learned[] {
    const replaced = this.#replaced();
    const oldestFirst = this.#all().sort((one, other) => one.askedAtMs - other.askedAtMs);
    const useless = oldestFirst.filter((entry) => !opens(entry));
    const unused =
      useless.length >= evictedAtOnce
        ? []
        : oldestFirst.filter((entry) => opens(entry) && !isConnected(entry.address));
    unused.sort((one, other) => Number(replaced.has(other)) - Number(replaced.has(one)));
    return this.#remove([...useless, ...unused].slice(0, evictedAtOnce));
  }

  #all(): Learned[] {
    return [...this.#learned.values()].flatMap((names) => [...names.values()]);
  }

  /** Returns the entries that a later answer for the same name and family did not have. */
  #replaced(): Set<Learned> {
    const all = this.#all();
    const latest = new Map<string, number>();
    for (const entry of all)
      latest.set(
        questionOf(entry),
        Math.max(entry.askedAtMs, latest.get(questionOf(entry)) ?? -Infinity),
      );
    return new Set(all.filter((entry) => entry.askedAtMs !== latest.get(questionOf(entry))));
  }

  #remove(entries: Learned[]): Learned[] {
    for (const { name, address } of entries) {
      const names = this.#learned.get(address);
      names?.delete(name);
      if (names?.size === 0) this.#learned.delete(address);
    }
    this.#size -= entries.length;
    return entries;
  }
}

const questionOf = ({ name, address }: Learned): string => `${name} ${address.includes(':')}`;
