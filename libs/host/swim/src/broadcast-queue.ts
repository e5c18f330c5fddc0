// Queue of opinions to gossip: one per member, where a newer opinion replaces the older. Each is sent a limited
// number of times.

import { search } from '@skein/basics';
import type { OpinionMessage } from './message';
import { swimMessageBytes } from './wire/message-codec';

interface Broadcast {
  readonly message: OpinionMessage;
  readonly bytes: number;
  readonly order: number;
  sends: number;
}

export class BroadcastQueue {
  /** By the member that the opinion is about. */
  readonly #bySubject = new Map<string, Broadcast>();
  /** By the number of sends, each list in sending order. A send moves the opinion to the next list. */
  readonly #bySends: Broadcast[][] = [];
  #order = 0;

  get size(): number {
    return this.#bySubject.size;
  }

  /** Adds an opinion and drops the previous one about the same member. */
  push(message: OpinionMessage): void {
    this.drop(message.name);
    this.#order += 1;
    const bytes = swimMessageBytes(message);
    const broadcast = { message, bytes, order: this.#order, sends: 0 };
    this.#bySubject.set(message.name, broadcast);
    this.#insert(broadcast);
  }

  drop(subject: string): void {
    const broadcast = this.#bySubject.get(subject);
    if (broadcast === undefined) return;
    this.#bySubject.delete(subject);
    const list = this.#sentTimes(broadcast.sends);
    list.splice(placeOf(list, broadcast), 1);
  }

  /**
   * Returns opinions that fit into `budget` bytes; each costs its size plus `overhead`. Order: fewest sends, then
   * longest, then newest. An opinion that was sent `limit` times is removed.
   */
  take(terms: {
    budget: number;
    overhead: number;
    limit: number;
    items: number;
  }): OpinionMessage[] {
    if (this.#bySubject.size === 0) return [];
    const taken: Broadcast[] = [];
    let left = terms.budget;
    for (const list of this.#bySends) {
      const kept = list.filter((broadcast) => {
        const cost = broadcast.bytes + terms.overhead;
        if (taken.length >= terms.items || cost > left) return true;
        left -= cost;
        taken.push(broadcast);
        return false;
      });
      if (kept.length < list.length) list.splice(0, list.length, ...kept);
      if (taken.length >= terms.items || left < terms.overhead) break;
    }
    for (const broadcast of taken) {
      broadcast.sends += 1;
      if (broadcast.sends < terms.limit) this.#insert(broadcast);
      else this.#bySubject.delete(broadcast.message.name);
    }
    return taken.map(({ message }) => message);
  }

  #insert(broadcast: Broadcast): void {
    const list = this.#sentTimes(broadcast.sends);
    list.splice(placeOf(list, broadcast), 0, broadcast);
  }

  #sentTimes(sends: number): Broadcast[] {
    while (this.#bySends.length <= sends) this.#bySends.push([]);
    return this.#bySends[sends] as Broadcast[];
  }
}

/** The position among opinions with the same number of sends: longest first, then newest. */
function placeOf(list: readonly Broadcast[], broadcast: Broadcast): number {
  return search(0, list.length, (at) => {
    const other = list[at] as Broadcast;
    return (broadcast.bytes - other.bytes || broadcast.order - other.order) < 0;
  });
}
