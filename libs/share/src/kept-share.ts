// A share that is updated by deltas and keeps its digest up to date. The cost depends on the change, not on the
// number of endpoints.

import {
  addHash,
  hashEndpoint,
  hashHost,
  hashNetwork,
  hashPeer,
  hashRecord,
  hashRule,
  hashService,
  hashToHex,
  subtractHash,
  zeroHash,
  type Hash,
} from './digest';
import {
  emptyShare,
  type Share,
  type ShareDelta,
  type SharedRecord,
  type SharedRule,
} from './facts';
import type { SharedEndpoint, SharedHost, SharedNetwork, SharedService } from './facts';
import type { TunnelPeer } from './tunnel/tunnel';

/** The items of one kind, by id. */
class Items<Item extends { readonly id: string }> extends Map<string, Item> {
  constructor(readonly hashOf: (item: Item) => Hash) {
    super();
  }
}

export class KeptShare {
  readonly #hosts = new Items<SharedHost>(hashHost);
  readonly #peers = new Items<TunnelPeer>(hashPeer);
  readonly #networks = new Items<SharedNetwork>(hashNetwork);
  readonly #endpoints = new Items<SharedEndpoint>(hashEndpoint);
  readonly #services = new Items<SharedService>(hashService);
  readonly #rules = new Items<SharedRule>(hashRule);
  readonly #records = new Items<SharedRecord>(hashRecord);
  /** It stays the same list until a record changes. */
  #recordList: SharedRecord[] | undefined;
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

  host(id: string): SharedHost | undefined {
    return this.#hosts.get(id);
  }

  peer(id: string): TunnelPeer | undefined {
    return this.#peers.get(id);
  }

  network(id: string): SharedNetwork | undefined {
    return this.#networks.get(id);
  }

  endpoint(id: string): SharedEndpoint | undefined {
    return this.#endpoints.get(id);
  }

  service(id: string): SharedService | undefined {
    return this.#services.get(id);
  }

  rule(id: string): SharedRule | undefined {
    return this.#rules.get(id);
  }

  record(id: string): SharedRecord | undefined {
    return this.#records.get(id);
  }

  replace(share: Share): void {
    this.#hosts.clear();
    this.#peers.clear();
    this.#networks.clear();
    this.#endpoints.clear();
    this.#services.clear();
    this.#rules.clear();
    this.#records.clear();
    this.#recordList = undefined;
    this.#counts.clear();
    this.#participation += 1;
    this.#sum = zeroHash;
    this.#put(share);
  }

  apply(delta: ShareDelta): void {
    for (const id of delta.removed.hosts) this.#drop(this.#hosts, id);
    for (const id of delta.removed.peers ?? []) this.#drop(this.#peers, id);
    for (const id of delta.removed.networks) this.#drop(this.#networks, id);
    for (const id of delta.removed.endpoints) this.#dropEndpoint(id);
    for (const id of delta.removed.services ?? []) this.#drop(this.#services, id);
    for (const id of delta.removed.rules ?? []) this.#drop(this.#rules, id);
    for (const id of delta.removed.records ?? []) this.#drop(this.#records, id);
    if (delta.put.records?.length || delta.removed.records?.length) this.#recordList = undefined;
    this.#put(delta.put);
  }

  toShare(): Share {
    const services = [...this.#services.values()];
    const rules = [...this.#rules.values()];
    const records = (this.#recordList ??= [...this.#records.values()]);
    return {
      hosts: [...this.#hosts.values()],
      ...(this.#peers.size > 0 && { peers: [...this.#peers.values()] }),
      networks: [...this.#networks.values()],
      endpoints: [...this.#endpoints.values()],
      ...(services.length === 0 ? {} : { services }),
      ...(rules.length === 0 ? {} : { rules }),
      ...(records.length === 0 ? {} : { records }),
    };
  }

  #put(share: Share): void {
    for (const item of share.hosts) this.#keep(this.#hosts, item);
    for (const item of share.peers ?? []) this.#keep(this.#peers, item);
    for (const item of share.networks) this.#keep(this.#networks, item);
    for (const item of share.services ?? []) this.#keep(this.#services, item);
    for (const item of share.rules ?? []) this.#keep(this.#rules, item);
    for (const item of share.records ?? []) this.#keep(this.#records, item);
    for (const item of share.endpoints) {
      const known = this.endpoint(item.id);
      // An endpoint that stays where it is changes no participation, even if it is the only one there.
      if (known?.host !== item.host || known.networkId !== item.networkId) {
        this.#dropEndpoint(item.id);
        this.#count(item, 1);
      }
      this.#keep(this.#endpoints, item);
    }
  }

  #dropEndpoint(id: string): void {
    const known = this.endpoint(id);
    if (known === undefined) return;
    this.#count(known, -1);
    this.#drop(this.#endpoints, id);
  }

  #count({ networkId, host }: SharedEndpoint, by: 1 | -1): void {
    const key = `${networkId} ${host}`;
    const count = (this.#counts.get(key) ?? 0) + by;
    if (count === 0) this.#counts.delete(key);
    else this.#counts.set(key, count);
    if (count === 0 || (count === 1 && by === 1)) this.#participation += 1;
  }

  #keep<Item extends { readonly id: string }>(items: Items<Item>, item: Item): void {
    this.#drop(items, item.id);
    items.set(item.id, item);
    this.#sum = addHash(this.#sum, items.hashOf(item));
  }

  #drop<Item extends { readonly id: string }>(items: Items<Item>, id: string): void {
    const known = items.get(id);
    if (known === undefined) return;
    items.delete(id);
    this.#sum = subtractHash(this.#sum, items.hashOf(known));
  }
}
