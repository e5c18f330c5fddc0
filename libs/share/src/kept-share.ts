// A share that is updated by deltas and keeps its digest up to date. The cost depends on the
// change, not on the number of endpoints.

import { addHash, hashToHex, subtractHash, zeroHash, type Hash } from './digest';
import type { SharedEndpoint } from './item-schemas';
import {
  addChange,
  byKind,
  changesIn,
  emptyDelta,
  emptyShare,
  hashItem,
  shareKinds,
} from './share';
import type { ItemOf, Share, ShareDelta, ShareKind } from './share';

type Item = ItemOf<ShareKind>;

export class KeptShare {
  /** By id. */
  readonly #items = byKind(() => new Map<string, Item>());
  /** Each list stays the same object until one of its items changes. */
  readonly #lists = new Map<ShareKind, Item[]>();
  /** Number of endpoints by network and host. */
  readonly #counts = new Map<string, number>();
  #participation = 0;
  #sum: Hash = zeroHash;

  constructor(share: Share = emptyShare()) {
    this.replace(share);
  }

  /** Same result as `digestOf(this.toShare())`. */
  get digest(): string {
    return hashToHex(this.#sum);
  }

  /** Changes when a host gets its first endpoint on a network or loses its last one. */
  get participation(): number {
    return this.#participation;
  }

  get<Kind extends ShareKind>(kind: Kind, id: string): ItemOf<Kind> | undefined {
    return this.#items[kind].get(id);
  }

  replace(share: Share): void {
    for (const kind of shareKinds) this.#items[kind].clear();
    this.#lists.clear();
    this.#counts.clear();
    this.#participation += 1;
    this.#sum = zeroHash;
    this.apply({ ...emptyDelta(), put: share });
  }

  apply({ put, removed }: ShareDelta): void {
    for (const kind of shareKinds) {
      for (const id of removed[kind] ?? []) this.#set(kind, id, undefined);
      for (const item of put[kind] ?? []) this.#set(kind, item.id, item);
    }
  }

  /** Returns the delta that would revert this one. To be called before it is applied. */
  inverseOf(delta: ShareDelta): ShareDelta {
    const inverse = emptyDelta();
    for (const [kind, id] of changesIn(delta)) addChange(inverse, kind, id, this.get(kind, id));
    return inverse;
  }

  toShare(): Share {
    const present = shareKinds.filter((kind) => this.#items[kind].size > 0);
    const lists = present.map((kind) => [kind, this.#listOf(kind)] as const);
    return { ...emptyShare(), ...Object.fromEntries(lists) };
  }

  #listOf(kind: ShareKind): Item[] {
    const list = this.#lists.get(kind) ?? [...this.#items[kind].values()];
    this.#lists.set(kind, list);
    return list;
  }

  #set(kind: ShareKind, id: string, item: Item | undefined): void {
    const items = this.#items[kind];
    const known = items.get(id);
    this.#lists.delete(kind);
    if (kind === 'endpoints') this.#move(known as SharedEndpoint, item as SharedEndpoint);
    if (items.delete(id)) this.#sum = subtractHash(this.#sum, hashItem(kind, known!));
    if (item === undefined) return;
    items.set(id, item);
    this.#sum = addHash(this.#sum, hashItem(kind, item));
  }

  /** An endpoint that stays in its place changes no participation, even as the only one there. */
  #move(from: SharedEndpoint | undefined, to: SharedEndpoint | undefined): void {
    if (from?.host === to?.host && from?.networkId === to?.networkId) return;
    if (from !== undefined) this.#count(from, -1);
    if (to !== undefined) this.#count(to, 1);
  }

  #count({ networkId, host }: SharedEndpoint, by: 1 | -1): void {
    const key = `${networkId} ${host}`;
    const count = (this.#counts.get(key) ?? 0) + by;
    if (count === 0) this.#counts.delete(key);
    else this.#counts.set(key, count);
    if (count === 0 || (count === 1 && by === 1)) this.#participation += 1;
  }
}
