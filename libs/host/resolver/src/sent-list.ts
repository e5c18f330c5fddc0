// Knows which endpoints, services or records of one network the resolver process has, and sends it
// what differs. A changed item is another object.

import type { ListChange, ResolverChange } from './resolver-protocol';

export class SentList<Item> {
  /** Undefined until the first share. The process keeps the list that it has meanwhile. */
  #items: Map<string, Item> | undefined;

  constructor(
    private readonly keyOf: (item: Item) => string,
    private readonly messageOf: (change: ListChange<Item>) => ResolverChange,
    private readonly send: (message: ResolverChange) => void,
  ) {}

  /** For a process that has just connected. */
  get whole(): ResolverChange[] {
    if (this.#items === undefined) return [];
    return [this.messageOf({ put: [...this.#items.values()], removed: 'others' })];
  }

  replace(items: readonly Item[]): void {
    const known = this.#items;
    if (known !== undefined) {
      const changed = items.filter((item) => known.get(this.keyOf(item)) !== item);
      return this.change(changed, this.without(items));
    }
    this.#items = new Map(items.map((item) => [this.keyOf(item), item]));
    this.whole.forEach(this.send);
  }

  change(put: readonly Item[], gone: readonly Item[]): void {
    if (this.#items === undefined || put.length + gone.length === 0) return;
    const removed = gone.map(this.keyOf);
    for (const key of removed) this.#items.delete(key);
    for (const item of put) this.#items.set(this.keyOf(item), item);
    this.send(this.messageOf({ put, removed }));
  }

  /** Returns the known items whose keys these lack. */
  without(items: readonly Item[]): Item[] {
    const kept = new Set(items.map(this.keyOf));
    return [...(this.#items?.values() ?? [])].filter((item) => !kept.has(this.keyOf(item)));
  }
}
