// The committed state with the indices needed for shares, so that the cost of a change depends on what it affects and
// not on the total size. Each step returns which hosts' shares it affected. Apply changes in revision order.

import { addHash, canonicalJson, hashToHex, subtractHash, type Hash } from './digest';
import type { EndpointFact, HostFact, NetworkFact, Share, ShareDelta } from './facts';
import { emptyDelta, emptyShare } from './facts';
import { HostState } from './host-state';
import { sharedEndpoint, sharedHost } from './items';
import { NetworkState, sandboxHash } from './network-state';
import { TouchedByHost, type Touched } from './touched';

/** The new state of a record. Null: it was deleted. */
export type StateChange<
  Network extends NetworkFact = NetworkFact,
  Host extends HostFact = HostFact,
  Endpoint extends EndpointFact = EndpointFact,
> =
  | { readonly kind: 'network'; readonly id: string; readonly record: Network | null }
  | { readonly kind: 'host'; readonly id: string; readonly record: Host | null }
  | { readonly kind: 'endpoint'; readonly id: string; readonly record: Endpoint | null };

export class CommittedState<
  Network extends NetworkFact = NetworkFact,
  Host extends HostFact = HostFact,
  Endpoint extends EndpointFact = EndpointFact,
> {
  readonly #networks = new Map<string, NetworkState<Network, Endpoint>>();
  readonly #hosts = new Map<string, HostState<Host>>();
  readonly #endpoints = new Map<string, Endpoint>();

  network(id: string): Network | undefined {
    return this.#networks.get(id)?.record;
  }

  host(id: string): Host | undefined {
    return this.#hosts.get(id)?.record;
  }

  endpoint(id: string): Endpoint | undefined {
    return this.#endpoints.get(id);
  }

  networks(): Network[] {
    return recordsOf(this.#networks.values());
  }

  hosts(): Host[] {
    return recordsOf(this.#hosts.values());
  }

  endpoints(): IterableIterator<Endpoint> {
    return this.#endpoints.values();
  }

  endpointsOf(networkId: string): ReadonlyMap<string, Endpoint> {
    return this.#networks.get(networkId)?.endpoints ?? new Map();
  }

  /** Hosts with endpoints on the network, and their number. */
  participantsOf(networkId: string): ReadonlyMap<string, number> {
    return this.#networks.get(networkId)?.participants ?? new Map();
  }

  /** Number of the network's endpoints with an interface on this host. */
  interfacesOn(networkId: string, hostId: string): number {
    return this.#networks.get(networkId)?.interfaces.get(hostId) ?? 0;
  }

  networksOf(hostId: string): ReadonlySet<string> {
    return this.#hosts.get(hostId)?.networks ?? new Set();
  }

  /** Applies the changes in order and returns the affected items by host. Other hosts need no update. */
  apply(changes: Iterable<StateChange<Network, Host, Endpoint>>): ReadonlyMap<string, Touched> {
    const touched = new TouchedByHost();
    this.#apply(changes, touched);
    return touched.byHost;
  }

  /** Like `apply` without its result, which for a whole state is as large as the shares of all hosts together. */
  load(changes: Iterable<StateChange<Network, Host, Endpoint>>): void {
    this.#apply(changes);
  }

  #apply(changes: Iterable<StateChange<Network, Host, Endpoint>>, touched?: TouchedByHost): void {
    for (const change of changes) {
      switch (change.kind) {
        case 'network':
          this.#putNetwork(change.id, change.record ?? undefined, touched);
          break;
        case 'host':
          this.#putHost(change.id, change.record ?? undefined, touched);
          break;
        case 'endpoint':
          this.#putEndpoint(change.id, change.record ?? undefined, touched);
          break;
      }
    }
  }

  shareOf(hostId: string): Share {
    const share = emptyShare();
    for (const id of this.#visibleHosts(hostId)) {
      const record = this.host(id);
      if (record !== undefined) share.hosts.push(sharedHost(record));
    }
    for (const networkId of this.networksOf(hostId)) {
      const network = this.#networkState(networkId);
      if (network.shared !== undefined) share.networks.push(network.shared);
      for (const endpoint of network.endpoints.values()) {
        share.endpoints.push(sharedEndpoint(endpoint, hostId));
      }
    }
    return share;
  }

  /**
   * The affected items as the host sees them now, or their removal. The delta can be applied to any earlier state of
   * the host if nothing but `touched` has changed since.
   */
  deltaOf(hostId: string, touched: Touched): ShareDelta {
    const delta = emptyDelta();
    const { put, removed } = delta;
    const own = this.#hosts.get(hostId);
    for (const id of touched.hosts) {
      const record = id === hostId || own?.met.has(id) ? this.host(id) : undefined;
      if (record === undefined) removed.hosts.push(id);
      else put.hosts.push(sharedHost(record));
    }
    for (const id of touched.networks) {
      const shared = own?.networks.has(id) ? this.#networks.get(id)?.shared : undefined;
      if (shared === undefined) removed.networks.push(id);
      else put.networks.push(shared);
    }
    for (const id of touched.endpoints) {
      const record = this.#endpoints.get(id);
      if (record === undefined || !own?.networks.has(record.networkId)) removed.endpoints.push(id);
      else put.endpoints.push(sharedEndpoint(record, hostId));
    }
    return delta;
  }

  /** Same result as `digestOf(shareOf(hostId))`, without reading its endpoints and hosts. */
  digestOf(hostId: string): string {
    const own = this.#hosts.get(hostId);
    if (own === undefined) return hashToHex({ high: 0, low: 0 });
    let sum: Hash = addHash(addHash(own.hash, own.metHash), own.sandboxesHash);
    for (const networkId of own.networks) {
      const network = this.#networkState(networkId);
      sum = addHash(addHash(sum, network.networkHash), network.endpointsHash);
    }
    return hashToHex(sum);
  }

  #putNetwork(id: string, record: Network | undefined, touched?: TouchedByHost): void {
    const network = this.#networkState(id);
    network.record = record;
    this.#refreshNetwork(id, touched);
    if (network.isEmpty) this.#networks.delete(id);
  }

  #putHost(id: string, record: Host | undefined, touched?: TouchedByHost): void {
    const host = this.#hostState(id);
    const before = host.record && sharedHost(host.record);
    const hashBefore = host.hash;
    host.record = record;
    if (canonicalJson(before) !== canonicalJson(record && sharedHost(record))) {
      touched?.touch(id, 'hosts', id);
      touched?.touchOnAll(host.met.keys(), 'hosts', id);
      const difference = subtractHash(host.hash, hashBefore);
      for (const otherId of host.met.keys()) {
        const other = this.#hostState(otherId);
        other.metHash = addHash(other.metHash, difference);
      }
    }
    for (const networkId of host.networks) this.#refreshNetwork(networkId, touched);
    if (host.isEmpty) this.#hosts.delete(id);
  }

  #putEndpoint(id: string, record: Endpoint | undefined, touched?: TouchedByHost): void {
    const before = this.#endpoints.get(id);
    const stays = record?.host === before?.host && record?.networkId === before?.networkId;
    if (before !== undefined && record !== undefined && stays) {
      this.#replaceEndpoint(before, record, touched);
      return;
    }
    if (before !== undefined) this.#removeEndpoint(before, touched);
    if (record !== undefined) this.#addEndpoint(record, touched);
  }

  #replaceEndpoint(before: Endpoint, after: Endpoint, touched?: TouchedByHost): void {
    const network = this.#networkState(after.networkId);
    network.add(after);
    network.remove(before);
    network.endpoints.set(after.id, after);
    this.#endpoints.set(after.id, after);
    const host = this.#hostState(after.host);
    const without = subtractHash(host.sandboxesHash, sandboxHash(before));
    host.sandboxesHash = addHash(without, sandboxHash(after));
    touched?.touchOnAll(network.participants.keys(), 'endpoints', after.id);
  }

  #addEndpoint(endpoint: Endpoint, touched?: TouchedByHost): void {
    const { id, networkId, host: hostId } = endpoint;
    const network = this.#networkState(networkId);
    const host = this.#hostState(hostId);
    this.#endpoints.set(id, endpoint);
    host.sandboxesHash = addHash(host.sandboxesHash, sandboxHash(endpoint));
    if (network.add(endpoint)) this.#join(hostId, networkId, touched);
    touched?.touchOnAll(network.participants.keys(), 'endpoints', id);
  }

  #removeEndpoint(endpoint: Endpoint, touched?: TouchedByHost): void {
    const { id, networkId, host: hostId } = endpoint;
    const network = this.#networkState(networkId);
    const host = this.#hostState(hostId);
    touched?.touchOnAll(network.participants.keys(), 'endpoints', id);
    this.#endpoints.delete(id);
    host.sandboxesHash = subtractHash(host.sandboxesHash, sandboxHash(endpoint));
    if (network.remove(endpoint)) this.#leave(hostId, networkId, touched);
    if (network.isEmpty) this.#networks.delete(networkId);
    if (host.isEmpty) this.#hosts.delete(hostId);
  }

  #join(hostId: string, networkId: string, touched?: TouchedByHost): void {
    const host = this.#hostState(hostId);
    const network = this.#networkState(networkId);
    host.networks.add(networkId);
    touched?.touch(hostId, 'networks', networkId);
    touched?.touchAll(hostId, 'endpoints', network.endpoints.keys());
    for (const other of network.participants.keys()) {
      if (other === hostId) continue;
      const peer = this.#hostState(other);
      if (host.meet(other, peer.hash)) touched?.touch(hostId, 'hosts', other);
      if (peer.meet(hostId, host.hash)) touched?.touch(other, 'hosts', hostId);
    }
    this.#refreshNetwork(networkId, touched);
  }

  #leave(hostId: string, networkId: string, touched?: TouchedByHost): void {
    const host = this.#hostState(hostId);
    const network = this.#networkState(networkId);
    host.networks.delete(networkId);
    touched?.touch(hostId, 'networks', networkId);
    touched?.touchAll(hostId, 'endpoints', network.endpoints.keys());
    for (const other of network.participants.keys()) {
      const peer = this.#hostState(other);
      if (host.part(other, peer.hash)) touched?.touch(hostId, 'hosts', other);
      if (peer.part(hostId, host.hash)) touched?.touch(other, 'hosts', hostId);
    }
    this.#refreshNetwork(networkId, touched);
  }

  #refreshNetwork(networkId: string, touched?: TouchedByHost): void {
    const network = this.#networkState(networkId);
    if (!network.refresh((hostId) => this.host(hostId))) return;
    touched?.touchOnAll(network.participants.keys(), 'networks', networkId);
  }

  #visibleHosts(hostId: string): string[] {
    return [hostId, ...(this.#hosts.get(hostId)?.met.keys() ?? [])];
  }

  #networkState(id: string): NetworkState<Network, Endpoint> {
    let network = this.#networks.get(id);
    if (network === undefined) this.#networks.set(id, (network = new NetworkState()));
    return network;
  }

  #hostState(id: string): HostState<Host> {
    let host = this.#hosts.get(id);
    if (host === undefined) this.#hosts.set(id, (host = new HostState()));
    return host;
  }
}

function recordsOf<Fact>(states: Iterable<{ readonly record: Fact | undefined }>): Fact[] {
  const records: Fact[] = [];
  for (const { record } of states) if (record !== undefined) records.push(record);
  return records;
}
