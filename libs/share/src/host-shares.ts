// Reads one host's part of the committed state (P5): its whole share, the items that have changed, and its digest.

import { addHash, hashNetwork, hashToHex } from './digest';
import type { EndpointFact } from './facts';
import { splitServiceId } from './facts';
import { HostState } from './host-state';
import type { SharedEndpoint, SharedHost, SharedNetwork } from './item-schemas';
import type { SharedRecord, SharedRule, SharedService } from './item-schemas';
import { bareNetwork, entryNetwork, keptEndpoint, sharedEndpoint, sharedHost } from './items';
import type { NetworkState } from './network-state';
import type { PeerShares } from './tunnel/peer-shares';
import type { ServiceShares } from './services/service-shares';
import { addChange, emptyDelta, emptyShare, shareKinds } from './share';
import type { ItemOf, Share, ShareDelta, ShareKind } from './share';
import { TouchedByHost, type Touched } from './touched';
import { egressFields } from './uplink/egress-shares';

interface States {
  readonly hosts: ReadonlyMap<string, HostState>;
  readonly networks: ReadonlyMap<string, NetworkState>;
  readonly endpoints: ReadonlyMap<string, EndpointFact>;
  readonly kept: ReadonlyMap<string, EndpointFact>;
  readonly peers: PeerShares;
  readonly published: ServiceShares['published'];
  /** Adds the network's state if it is new. */
  readonly network: (id: string) => NetworkState;
}

export class HostShares {
  readonly #states: States;
  /** Returns the item as the host gets it, or undefined if its share lacks it. */
  readonly #itemFor: {
    [Kind in ShareKind]: (host: HostState, id: string) => ItemOf<Kind> | undefined;
  } = {
    hosts: (host, id) => this.#hostFor(host, id),
    peers: (host, id) => this.#states.peers.itemFor(host.id, id),
    networks: (host, id) => this.#networkFor(host, id),
    endpoints: (host, id) => this.#endpointFor(host, id),
    services: (host, id) => this.#serviceFor(host, id),
    rules: (host, id) => this.#ruleFor(host, id),
    records: (host, id) => this.#recordFor(host, id),
  };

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
    const own = this.#states.hosts.get(hostId) ?? new HostState(hostId);
    for (const kind of shareKinds) {
      for (const id of touched[kind]) addChange(delta, kind, id, this.#itemFor[kind](own, id));
    }
    return delta;
  }

  digestOf(hostId: string): string {
    const own = this.#states.hosts.get(hostId) ?? new HostState(hostId);
    const hashes = [own.hash, own.metHash, own.ownHash, this.#states.peers.hashOf(hostId)];
    for (const networkId of own.networks) {
      const { hash, policy, records } = this.#states.network(networkId);
      hashes.push(hash, policy.hash, records.hash);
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

  #hostFor(host: HostState, id: string): SharedHost | undefined {
    const record = this.#states.hosts.get(id)?.record;
    return record && (id === host.id || host.met.has(id)) ? sharedHost(record) : undefined;
  }

  #endpointFor(host: HostState, id: string): SharedEndpoint | undefined {
    const kept = this.#states.kept.get(id);
    if (kept && host.networks.has(kept.networkId)) return keptEndpoint(kept);
    const record = this.#states.endpoints.get(id);
    if (record === undefined || !host.networks.has(record.networkId)) return undefined;
    const item = sharedEndpoint(record, host.id);
    const selectors = this.#states.network(record.networkId).policy.selectorsOf(id);
    return selectors ? { ...item, selectors } : item;
  }

  #ruleFor(host: HostState, id: string): SharedRule | undefined {
    const [networkId] = splitServiceId(id);
    const isEntry = !host.networks.has(networkId);
    if (isEntry && !host.entries.has(networkId)) return undefined;
    return this.#states.networks.get(networkId)?.policy.rule(id, isEntry);
  }

  #recordFor(host: HostState, id: string): SharedRecord | undefined {
    const [networkId] = splitServiceId(id);
    if (!host.networks.has(networkId)) return undefined;
    return this.#states.network(networkId).records.item(id);
  }

  #networkFor(host: HostState, id: string): SharedNetwork | undefined {
    const item = this.#states.networks.get(id)?.shared;
    if (item === undefined) return undefined;
    if (host.networks.has(id)) return item;
    const entry = host.entries.has(id) ? entryNetwork(item, host.id) : undefined;
    if (!host.egressNetworks.has(id)) return entry;
    const clients = this.#states.network(id).hosts.withAddresses;
    return { ...(entry ?? bareNetwork(item)), ...egressFields(item, host.id, clients) };
  }

  #serviceFor(host: HostState, id: string): SharedService | undefined {
    const [networkId, name] = splitServiceId(id);
    const service = this.#states.networks.get(networkId)?.services.get(name);
    const isNeeded = host.networks.has(networkId) || service?.accepted.has(host.id) === true;
    return isNeeded ? service?.sharedWith(host.id) : undefined;
  }
}
