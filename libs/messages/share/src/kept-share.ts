// A share that is updated by deltas and keeps its digest up to date. The cost depends on the change, not on the
// number of endpoints.

import {
  addHash,
  hashEndpoint,
  hashHost,
  hashNetwork,
  hashPeer,
  hashRule,
  hashService,
  hashToHex,
  subtractHash,
  zeroHash,
  type Hash,
} from './digest';
import { emptyShare, type Share, type ShareDelta, type SharedRule } from './facts';
import type { SharedEndpoint, SharedHost, SharedNetwork, SharedService } from './facts';
import type { TunnelPeer } from './tunnel';

interface Kept<Item> {
  readonly item: Item;
  readonly hash: Hash;
}

export class KeptShare {
  readonly #hosts = new Map<string, Kept<SharedHost>>();
  readonly #peers = new Map<string, Kept<TunnelPeer>>();
  readonly #networks = new Map<string, Kept<SharedNetwork>>();
  readonly #endpoints = new Map<string, Kept<SharedEndpoint>>();
  readonly #services = new Map<string, Kept<SharedService>>();
  readonly #rules = new Map<string, Kept<SharedRule>>();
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
    return this.#hosts.get(id)?.item;
  }

  peer(id: string): TunnelPeer | undefined {
    return this.#peers.get(id)?.item;
  }

  network(id: string): SharedNetwork | undefined {
    return this.#networks.get(id)?.item;
  }

  endpoint(id: string): SharedEndpoint | undefined {
    return this.#endpoints.get(id)?.item;
  }

  service(id: string): SharedService | undefined {
    return this.#services.get(id)?.item;
  }

  rule(id: string): SharedRule | undefined {
    return this.#rules.get(id)?.item;
  }

  replace(share: Share): void {
    this.#hosts.clear();
    this.#peers.clear();
    this.#networks.clear();
    this.#endpoints.clear();
    this.#services.clear();
    this.#rules.clear();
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
    this.#put(delta.put);
  }

  toShare(): Share {
    const services = [...this.#services.values()].map((kept) => kept.item);
    const rules = [...this.#rules.values()].map((kept) => kept.item);
    return {
      hosts: [...this.#hosts.values()].map((kept) => kept.item),
      ...(this.#peers.size > 0 && { peers: [...this.#peers.values()].map((kept) => kept.item) }),
      networks: [...this.#networks.values()].map((kept) => kept.item),
      endpoints: [...this.#endpoints.values()].map((kept) => kept.item),
      ...(services.length === 0 ? {} : { services }),
      ...(rules.length === 0 ? {} : { rules }),
    };
  }

  #put(share: Share): void {
    for (const item of share.hosts) this.#keep(this.#hosts, item, hashHost(item));
    for (const item of share.peers ?? []) this.#keep(this.#peers, item, hashPeer(item));
    for (const item of share.networks) this.#keep(this.#networks, item, hashNetwork(item));
    for (const item of share.services ?? []) this.#keep(this.#services, item, hashService(item));
    for (const item of share.rules ?? []) this.#keep(this.#rules, item, hashRule(item));
    for (const item of share.endpoints) {
      const known = this.endpoint(item.id);
      // An endpoint that stays where it is changes no participation, even if it is the only one there.
      if (known?.host !== item.host || known.networkId !== item.networkId) {
        this.#dropEndpoint(item.id);
        this.#count(item, 1);
      }
      this.#keep(this.#endpoints, item, hashEndpoint(item));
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

  #keep<Item extends { readonly id: string }>(
    items: Map<string, Kept<Item>>,
    item: Item,
    hash: Hash,
  ): void {
    this.#drop(items, item.id);
    items.set(item.id, { item, hash });
    this.#sum = addHash(this.#sum, hash);
  }

  #drop<Item>(items: Map<string, Kept<Item>>, id: string): void {
    const known = items.get(id);
    if (known === undefined) return;
    items.delete(id);
    this.#sum = subtractHash(this.#sum, known.hash);
  }
}
