// Reads one host's part of the committed state (P5): its whole share, the items that have changed, and its digest.

import { addHash, early, hashNetwork, hashToHex } from './digest';
import type { EndpointFact, HostFact, NetworkFact, PortsFact, ServiceFact } from './facts';
import type { Share, ShareDelta, SharedNetwork, SharedService } from './facts';
import { emptyDelta, emptyShare, splitServiceId } from './facts';
import { HostState } from './host-state';
import { bareNetwork, entryNetwork, keptEndpoint, sharedEndpoint, sharedHost } from './items';
import type { NetworkState } from './network-state';
import type { PeerShares } from './tunnel/peer-shares';
import type { ServiceShares } from './services/service-shares';
import { TouchedByHost, type Touched } from './touched';
import { egressFields } from './uplink/egress-shares';

type AnyNetwork = NetworkState<NetworkFact, EndpointFact, ServiceFact, PortsFact>;

interface States {
  readonly hosts: ReadonlyMap<string, HostState<HostFact>>;
  readonly networks: ReadonlyMap<string, AnyNetwork>;
  readonly endpoints: ReadonlyMap<string, EndpointFact>;
  readonly kept: ReadonlyMap<string, EndpointFact>;
  readonly peers: PeerShares;
  readonly published: ServiceShares['published'];
  /** Adds the network's state if it is new. */
  readonly network: (id: string) => AnyNetwork;
}

export class HostShares {
  readonly #states: States;

  constructor(states: States) {
    this.#states = states;
  }

  shareOf(hostId: string): Share {
    const own = this.#states.hosts.get(hostId);
    if (own === undefined) return emptyShare();
    const all = new TouchedByHost();
    all.touchAll(hostId, 'hosts', [hostId, ...own.met.keys()]);
    all.touchAll(hostId, 'peers', this.#states.peers.peersOf(hostId));
    for (const id of own.networks) this.#states.network(id).touchAll(hostId, id, all);
    all.touchAll(hostId, 'networks', own.egressNetworks);
    for (const id of own.entries.keys()) {
      all.touch(hostId, 'networks', id);
      all.touchAll(hostId, 'rules', this.#states.network(id).policy.ruleIds(true));
    }
    for (const { id, accepted } of own.entries.size === 0 ? [] : this.#states.published) {
      if (accepted.has(hostId)) all.touch(hostId, 'services', id);
    }
    return this.deltaOf(hostId, all.byHost.get(hostId) as Touched).put;
  }

  deltaOf(hostId: string, touched: Touched): ShareDelta {
    const delta = emptyDelta();
    const { put, removed } = delta;
    const own = this.#states.hosts.get(hostId) ?? new HostState(hostId);
    for (const id of touched.hosts) {
      const record =
        id === hostId || own.met.has(id) ? this.#states.hosts.get(id)?.record : undefined;
      if (record === undefined) removed.hosts.push(id);
      else put.hosts.push(sharedHost(record));
    }
    for (const id of touched.peers) {
      const item = this.#states.peers.itemFor(hostId, id);
      if (item === undefined) (removed.peers ??= []).push(id);
      else (put.peers ??= []).push(item);
    }
    for (const id of touched.networks) {
      const item = this.#networkFor(own, id);
      if (item === undefined) removed.networks.push(id);
      else put.networks.push(item);
    }
    for (const id of touched.endpoints) {
      const record = this.#states.endpoints.get(id);
      const item = record && own.networks.has(record.networkId) && sharedEndpoint(record, hostId);
      const selectors =
        record && this.#states.networks.get(record.networkId)?.policy.selectorsOf(id);
      const kept = own.getsKept ? this.#states.kept.get(id) : undefined;
      if (kept && own.networks.has(kept.networkId)) put.endpoints.push(keptEndpoint(kept));
      else if (!item) removed.endpoints.push(id);
      else if (own.isEarly) put.endpoints.push(early('endpoint', item));
      else put.endpoints.push(selectors ? { ...item, selectors } : item);
    }
    for (const id of touched.services) {
      const item = this.#serviceFor(own, id);
      if (item === undefined) (removed.services ??= []).push(id);
      else (put.services ??= []).push(item);
    }
    for (const id of touched.rules) {
      const [networkId] = splitServiceId(id);
      const isEntry = !own.networks.has(networkId);
      const isNeeded = !own.isEarly && (!isEntry || own.entries.has(networkId));
      const item = isNeeded && this.#states.networks.get(networkId)?.policy.rule(id, isEntry);
      if (!item) (removed.rules ??= []).push(id);
      else (put.rules ??= []).push(item);
    }
    for (const id of own.getsRecords ? touched.records : []) {
      const [networkId] = splitServiceId(id);
      const item = own.networks.has(networkId) && this.#states.network(networkId).records.item(id);
      if (!item) (removed.records ??= []).push(id);
      else (put.records ??= []).push(item);
    }
    return delta;
  }

  digestOf(hostId: string): string {
    const own = this.#states.hosts.get(hostId) ?? new HostState(hostId);
    const hashes = [own.hash, own.metHash, own.sandboxesHash, this.#states.peers.hashOf(hostId)];
    if (!own.isEarly) hashes.push(own.laterHash);
    for (const networkId of own.networks) {
      const { hash, laterHash, keptHash, policy, records } = this.#states.network(networkId);
      if (own.getsKept) hashes.push(keptHash);
      if (own.getsRecords) hashes.push(records.hash);
      hashes.push(...(own.isEarly ? [hash] : [hash, laterHash, policy.hash]));
    }
    for (const [networkId, { hash }] of own.entries) {
      const item = own.networks.has(networkId) ? undefined : this.#networkFor(own, networkId);
      if (item !== undefined)
        hashes.push(hash, hashNetwork(item), this.#states.network(networkId).policy.entryHash);
    }
    for (const networkId of own.egressNetworks) {
      if (own.networks.has(networkId) || own.entries.has(networkId)) continue;
      hashes.push(hashNetwork(this.#networkFor(own, networkId) as SharedNetwork));
    }
    return hashToHex(hashes.reduce(addHash));
  }

  #networkFor(host: HostState<HostFact>, id: string): SharedNetwork | undefined {
    const item = this.#states.networks.get(id)?.shared;
    if (item === undefined) return undefined;
    if (host.networks.has(id)) return host.isEarly ? early('network', item) : item;
    const entry = host.entries.has(id) ? entryNetwork(item, host.id) : undefined;
    if (!host.egressNetworks.has(id)) return entry;
    const clients = this.#states.network(id).hosts.withAddresses;
    return { ...(entry ?? bareNetwork(item)), ...egressFields(item, host.id, clients) };
  }

  #serviceFor(host: HostState<HostFact>, id: string): SharedService | undefined {
    const [networkId, name] = splitServiceId(id);
    const service = this.#states.networks.get(networkId)?.services.get(name);
    const isNeeded = host.networks.has(networkId) || service?.accepted.has(host.id) === true;
    return isNeeded && !host.isEarly ? service?.sharedWith(host.id) : undefined;
  }
}
