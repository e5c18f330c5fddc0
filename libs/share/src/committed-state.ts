// The committed state with the indices needed for shares, so that the cost of a change depends on what it affects and
// not on the total size. Each step returns which hosts' shares it affected. Apply changes in revision order.

import { serviceNamesOf } from './services/backends';
import { keptFirstAndLast } from './change-order';
import { addHash, canonicalJson, subtractHash } from './digest';
import type { EndpointFact, Facts } from './facts';
import type { PolicyFact, StateChange } from './facts';
import type { SharedNetwork } from './item-schemas';
import type { Share, ShareDelta } from './share';
import { splitServiceId } from './facts';
import { hasPolicy } from './host-options';
import { HostShares } from './host-shares';
import { HostState } from './host-state';
import { sharedHost } from './items';
import { NetworkHosts } from './network-hosts';
import { NetworkState, hashForOwnHost } from './network-state';
import { PeerShares } from './tunnel/peer-shares';
import { ServiceShares } from './services/service-shares';
import type { ServiceState } from './services/service-state';
import { SitePeers } from './tunnel/site-peers';
import { TouchedByHost, type Touched } from './touched';
import { usesTunnel } from './tunnel/tunnel';
import { EgressShares } from './uplink/egress-shares';
import { egressGroupsOf } from './uplink/egress-input';

type Place = Pick<EndpointFact, 'networkId' | 'host'>;

export class CommittedState<Of extends Facts = Facts> {
  readonly #networks = new Map<string, NetworkState<Of>>();
  readonly #hosts = new Map<string, HostState<Of['host']>>();
  readonly #endpoints = new Map<string, Of['endpoint']>();
  readonly #kept = new Map<string, Of['endpoint']>();
  readonly #detached = new Map<string, Place>();
  readonly peers = new PeerShares((id) => this.host(id));
  readonly sites = new SitePeers(this.peers);
  readonly #services = new ServiceShares({
    peers: this.peers,
    hostIds: () => this.#hosts.keys(),
    host: (id) => this.#hostState(id),
    network: (id) => this.#networkState(id),
  });
  readonly #egress = new EgressShares({
    peers: this.peers,
    hostOf: (id) => this.host(id),
    host: (id) => this.#hostState(id),
    network: (id) => this.#networkState(id),
  });
  readonly #shares = new HostShares({
    hosts: this.#hosts,
    networks: this.#networks,
    endpoints: this.#endpoints,
    kept: this.#kept,
    peers: this.peers,
    published: this.#services.published,
    network: (id) => this.#networkState(id),
  });
  /** States that may be empty at the end of this step, or have other peers. */
  readonly #left = { hosts: new Set<string>(), networks: new Set<string>() };

  network(id: string): Of['network'] | undefined {
    return this.#networks.get(id)?.record;
  }

  /** As its hosts get it. */
  sharedNetwork(id: string): SharedNetwork | undefined {
    return this.#networks.get(id)?.shared;
  }

  host(id: string): Of['host'] | undefined {
    return this.#hosts.get(id)?.record;
  }

  endpoint(id: string): Of['endpoint'] | undefined {
    return this.#endpoints.get(id);
  }

  networks(): Of['network'][] {
    return recordsOf(this.#networks.values());
  }

  hosts(): Of['host'][] {
    return recordsOf(this.#hosts.values());
  }

  endpoints(): IterableIterator<Of['endpoint']> {
    return this.#endpoints.values();
  }

  endpointsOf(networkId: string): ReadonlyMap<string, Of['endpoint']> {
    return this.#networks.get(networkId)?.endpoints ?? new Map();
  }

  /** The endpoint of a stopped container, whose addresses its host keeps. */
  kept(id: string): Of['endpoint'] | undefined {
    return this.#kept.get(id);
  }

  allKept(): IterableIterator<Of['endpoint']> {
    return this.#kept.values();
  }

  keptOf(networkId: string): ReadonlyMap<string, Of['endpoint']> {
    return this.#networks.get(networkId)?.kept ?? new Map();
  }

  devicesOf(networkId: string): ReadonlyMap<string, Of['endpoint']> {
    return this.#networks.get(networkId)?.devices ?? new Map();
  }

  /** Returns the targets of the network's DNS records, by name. */
  recordsOf(networkId: string): ReadonlyMap<string, string[]> {
    return this.#networks.get(networkId)?.records.targets ?? new Map();
  }

  /** Of all networks. */
  recordIds(): string[] {
    return [...this.#networks].flatMap(([id, { records }]) => records.idsIn(id));
  }

  /** The ids of the endpoints whose hosts have yet to confirm that they have unplugged them. */
  allDetached(): IterableIterator<string> {
    return this.#detached.keys();
  }

  hostsOf(networkId: string): Pick<NetworkHosts, 'ids' | 'has' | 'reasonOf' | 'count'> {
    return this.#networks.get(networkId)?.hosts ?? new NetworkHosts();
  }

  /** The ids of the networks that have the host among their hosts, for whatever reason. */
  networksWith(hostId: string): string[] {
    const { networks = [], entries, egressNetworks = [] } = this.#hosts.get(hostId) ?? {};
    const detached = [...this.#detached.values()].filter(({ host }) => host === hostId);
    const left = detached.map(({ networkId }) => networkId);
    return [...new Set([...networks, ...(entries?.keys() ?? []), ...egressNetworks, ...left])];
  }

  /** Number of the network's attached endpoints on this host. */
  endpointsOn(networkId: string, hostId: string): number {
    const hosts = this.hostsOf(networkId);
    return hosts.count(hostId, 'containers') + hosts.count(hostId, 'endpoints');
  }

  /** Number of the network's endpoints with an interface on this host. */
  interfacesOn(networkId: string, hostId: string): number {
    return this.#networks.get(networkId)?.interfaces.get(hostId) ?? 0;
  }

  /** The ids of the networks in which the host has attached or kept endpoints. */
  networksOf(hostId: string): ReadonlySet<string> {
    return this.#hosts.get(hostId)?.networks ?? new Set();
  }

  /** The endpoint with this name or alias. */
  holderOf(networkId: string, name: string): Of['endpoint'] | undefined {
    const id = this.#networks.get(networkId)?.holders.get(name);
    return id === undefined ? undefined : this.#endpoints.get(id);
  }

  /** By name: those with a record or ports, and those that endpoints imply. */
  servicesOf(networkId: string): ReadonlyMap<string, ServiceState<Of>> {
    return this.#networks.get(networkId)?.services ?? new Map();
  }

  /** Of all networks. */
  services(): ServiceState<Of>[] {
    return [...this.#networks.values()].flatMap(({ services }) => [...services.values()]);
  }

  /** Those with a record of ports. */
  publishedServices(): ReadonlySet<ServiceState<Of>> {
    return this.#services.published as Set<ServiceState<Of>>;
  }

  /** The rules, whether or not hosts check them. */
  policyOf(networkId: string): PolicyFact | undefined {
    return this.#networks.get(networkId)?.policy.record;
  }

  /** The ids of the networks that have a record of rules. */
  policies(): string[] {
    return [...this.#networks].flatMap(([id, { policy }]) => (policy.record ? id : []));
  }

  selectorsOf({ id, networkId }: Of['endpoint']): string[] | undefined {
    return this.#networks.get(networkId)?.policy.selectorsOf(id);
  }

  shareOf(hostId: string): Share {
    return this.#shares.shareOf(hostId);
  }

  /**
   * The affected items as the host sees them now, or their removal. The delta can be applied to any earlier state of
   * the host if nothing but `touched` has changed since.
   */
  deltaOf(hostId: string, touched: Touched): ShareDelta {
    return this.#shares.deltaOf(hostId, touched);
  }

  /** Same result as `digestOf(shareOf(hostId))`, without reading its endpoints, services and hosts. */
  digestOf(hostId: string): string {
    return this.#shares.digestOf(hostId);
  }

  /** Applies the changes in order and returns the affected items by host. Other hosts need no update. */
  apply(changes: Iterable<StateChange<Of>>): ReadonlyMap<string, Touched> {
    const touched = new TouchedByHost();
    this.#apply(changes, touched);
    return touched.byHost;
  }

  /** Like `apply` without its result, which for a whole state is as large as the shares of all hosts together. */
  load(changes: Iterable<StateChange<Of>>): void {
    this.#apply(changes);
  }

  #apply(changes: Iterable<StateChange<Of>>, touched?: TouchedByHost): void {
    for (const change of keptFirstAndLast(changes)) {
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
        case 'kept':
          this.#putKept(change.id, change.record ?? undefined, touched);
          this.#putDetached(change.id, change.detached);
          break;
        case 'policy':
          this.#networkState(change.id).policy.record = change.record ?? undefined;
          this.#refreshPolicy(change.id, touched);
          break;
        case 'record':
          this.#putRecord(change.id, change.record?.targets, touched);
          break;
        case 'service':
        case 'ports': {
          const service = this.#serviceState(...splitServiceId(change.id));
          if (change.kind === 'service') service.record = change.record ?? undefined;
          else service.published = change.record ?? undefined;
          this.#services[change.kind === 'service' ? 'changed' : 'portsChanged'](service);
        }
      }
    }
    const { hosts, networks } = this.#left;
    for (const id of this.#services.settle(touched)) {
      this.#refreshNetwork(id, touched);
      networks.add(id);
    }
    for (const id of networks) {
      if (this.#egress.settle(id, touched)) this.#refreshNetwork(id, touched);
      const { record = {}, hosts: ofNetwork } = this.#networkState(id);
      const members = usesTunnel(record) ? [...ofNetwork.withAddresses] : [];
      this.peers.setGroup(`network ${id}`, members, members, touched);
    }
    for (const id of networks) if (this.#networks.get(id)?.isEmpty) this.#networks.delete(id);
    for (const id of hosts) if (this.#hosts.get(id)?.isEmpty) this.#hosts.delete(id);
    networks.clear();
    hosts.clear();
  }

  #putNetwork(id: string, record: Of['network'] | undefined, touched?: TouchedByHost): void {
    const network = this.#networkState(id);
    if (network.record?.services !== record?.services)
      for (const service of network.services.values()) this.#services.changed(service);
    network.record = record;
    this.#refreshNetwork(id, touched);
    this.#services.networkChanged(id);
    this.#refreshPolicy(id, touched);
  }

  #refreshPolicy(id: string, touched?: TouchedByHost): void {
    const { record = {}, policy, endpoints, hosts } = this.#networkState(id);
    const ofRoutes = egressGroupsOf(record);
    const changes = policy.refresh(id, hasPolicy(record), endpoints.values(), ofRoutes);
    for (const endpoint of changes.endpoints) {
      touched?.touchOnAll(hosts.withAddresses, 'endpoints', endpoint.id);
      this.#services.endpointChanged(endpoint);
    }
    for (const hostId of hosts.withAddresses) touched?.touchAll(hostId, 'rules', changes.rules);
    for (const hostId of hosts.withPorts) touched?.touchAll(hostId, 'rules', changes.entryRules);
    this.#left.networks.add(id);
  }

  #putRecord(id: string, targets: string[] | undefined, touched?: TouchedByHost): void {
    const [networkId] = splitServiceId(id);
    const { records, hosts } = this.#networkState(networkId);
    records.put(id, targets);
    touched?.touchOnAll(hosts.withAddresses, 'records', id);
    this.#left.networks.add(networkId);
  }

  #putHost(id: string, record: Of['host'] | undefined, touched?: TouchedByHost): void {
    const host = this.#hostState(id);
    const before = host.record && sharedHost(host.record);
    const { hash } = host;
    host.record = record;
    if (canonicalJson(before) !== canonicalJson(record && sharedHost(record))) {
      touched?.touch(id, 'hosts', id);
      const difference = subtractHash(host.hash, hash);
      for (const other of host.seenBy === 0 ? [] : this.#hosts.values()) {
        if (!other.met.has(id)) continue;
        other.metHash = addHash(other.metHash, difference);
        touched?.touch(other.id, 'hosts', id);
      }
    }
    for (const networkId of [...host.networks, ...host.entries.keys(), ...host.egressNetworks])
      this.#refreshNetwork(networkId, touched);
    for (const networkId of this.#egress.networksNaming(id)) this.#left.networks.add(networkId);
    this.#services.hostChanged(id);
    this.peers.hostChanged(id, touched);
    this.sites.hostChanged(id, record, touched);
    this.#left.hosts.add(id);
  }

  #putEndpoint(id: string, record: Of['endpoint'] | undefined, touched?: TouchedByHost): void {
    const before = this.#endpoints.get(id);
    if (before !== undefined) this.#unindex(before);
    if (record !== undefined) this.#index(record);
    const stays = record?.host === before?.host && record?.networkId === before?.networkId;
    if (before !== undefined && record !== undefined && stays) {
      this.#replaceEndpoint(before, record, touched);
    } else {
      if (before !== undefined) this.#removeEndpoint(before, touched);
      if (record !== undefined) this.#addEndpoint(record, touched);
    }
    for (const each of [before, record]) {
      if (each && this.#networks.get(each.networkId)?.dependsOn(each))
        this.#refreshNetwork(each.networkId, touched);
    }
  }

  #putKept(id: string, record: Of['endpoint'] | undefined, touched?: TouchedByHost): void {
    const before = this.#kept.get(id);
    if (before !== undefined) {
      const { networkId, host } = before;
      const network = this.#networkState(networkId);
      touched?.touchOnAll(network.hosts.withAddresses, 'endpoints', id);
      this.#kept.delete(id);
      if (network.removeKept(before)) this.#participate('part', host, networkId, touched);
      if (network.dependsOn(before)) this.#refreshNetwork(networkId, touched);
      this.#services.endpointChanged(before);
      this.#left.networks.add(networkId);
      this.#left.hosts.add(host);
    }
    if (record === undefined) return;
    const network = this.#networkState(record.networkId);
    this.#kept.set(id, record);
    if (network.addKept(record)) this.#participate('meet', record.host, record.networkId, touched);
    if (network.dependsOn(record)) this.#refreshNetwork(record.networkId, touched);
    touched?.touchOnAll(network.hosts.withAddresses, 'endpoints', id);
    this.#services.endpointChanged(record);
  }

  /** Changes no share: the other hosts have dropped the endpoint, and its own host is told to. */
  #putDetached(id: string, place: Place | undefined): void {
    const before = this.#detached.get(id);
    if (before !== undefined) {
      this.#detached.delete(id);
      const network = this.#networkState(before.networkId);
      network.hosts.change(before.host, 'detached', -1);
      if (network.isEmpty) this.#left.networks.add(before.networkId);
    }
    if (place === undefined) return;
    this.#detached.set(id, place);
    this.#networkState(place.networkId).hosts.change(place.host, 'detached', 1);
  }

  /** Enters it under its names, in its services and in its host's hashes. */
  #index(endpoint: Of['endpoint']): void {
    const { holders, policy } = this.#networkState(endpoint.networkId);
    for (const name of [endpoint.name, ...endpoint.aliases]) holders.set(name, endpoint.id);
    for (const name of serviceNamesOf(endpoint)) {
      this.#serviceState(endpoint.networkId, name).members.set(endpoint.id, endpoint);
    }
    policy.putEndpoint(endpoint.id, endpoint);
    this.#services.endpointChanged(endpoint);
    this.#countOwn(addHash, endpoint);
  }

  #unindex(endpoint: Of['endpoint']): void {
    const { holders, services, policy } = this.#networkState(endpoint.networkId);
    for (const name of [endpoint.name, ...endpoint.aliases]) {
      // An earlier change of this step may have given the name to another endpoint.
      if (holders.get(name) === endpoint.id) holders.delete(name);
    }
    for (const name of serviceNamesOf(endpoint)) services.get(name)?.members.delete(endpoint.id);
    policy.putEndpoint(endpoint.id);
    this.#services.endpointChanged(endpoint);
    this.#countOwn(subtractHash, endpoint);
  }

  #countOwn(operation: typeof addHash, endpoint: Of['endpoint']): void {
    const host = this.#hostState(endpoint.host);
    host.ownHash = operation(host.ownHash, hashForOwnHost(endpoint));
  }

  #replaceEndpoint(before: Of['endpoint'], after: Of['endpoint'], touched?: TouchedByHost): void {
    const network = this.#networkState(after.networkId);
    network.add(after);
    network.remove(before);
    network.endpoints.set(after.id, after);
    this.#endpoints.set(after.id, after);
    touched?.touchOnAll(network.hosts.withAddresses, 'endpoints', after.id);
  }

  #addEndpoint(endpoint: Of['endpoint'], touched?: TouchedByHost): void {
    const { id, networkId, host: hostId } = endpoint;
    const network = this.#networkState(networkId);
    this.#endpoints.set(id, endpoint);
    if (network.add(endpoint)) this.#participate('meet', hostId, networkId, touched);
    touched?.touchOnAll(network.hosts.withAddresses, 'endpoints', id);
  }

  #removeEndpoint(endpoint: Of['endpoint'], touched?: TouchedByHost): void {
    const { id, networkId, host: hostId } = endpoint;
    const network = this.#networkState(networkId);
    touched?.touchOnAll(network.hosts.withAddresses, 'endpoints', id);
    this.#endpoints.delete(id);
    if (network.remove(endpoint)) this.#participate('part', hostId, networkId, touched);
    this.#left.networks.add(networkId);
    this.#left.hosts.add(hostId);
  }

  /** The host has got its first endpoint on the network, or lost its last one. */
  #participate(verb: 'meet' | 'part', hostId: string, networkId: string, touched?: TouchedByHost) {
    const host = this.#hostState(hostId);
    const network = this.#networkState(networkId);
    host.networks[verb === 'meet' ? 'add' : 'delete'](networkId);
    network.touchAll(hostId, networkId, touched);
    for (const other of network.hosts.withAddresses) {
      host[verb](this.#hostState(other), touched);
      this.#hostState(other)[verb](host, touched);
    }
    this.#left.networks.add(networkId);
    for (const other of network.hosts.withPorts) host[verb](this.#hostState(other), touched);
    this.#refreshNetwork(networkId, touched);
  }

  #refreshNetwork(networkId: string, touched?: TouchedByHost): void {
    const network = this.#networkState(networkId);
    if (!network.refresh((hostId) => this.host(hostId))) return;
    touched?.touchOnAll(network.hosts.withAddresses, 'networks', networkId);
    touched?.touchOnAll(network.hosts.withPorts, 'networks', networkId);
    touched?.touchOnAll(network.hosts.withEgress, 'networks', networkId);
  }

  #serviceState(networkId: string, name: string): ServiceState<Of> {
    return this.#networkState(networkId).service(networkId, name, this);
  }

  #networkState(id: string): NetworkState<Of> {
    let network = this.#networks.get(id);
    if (network === undefined) this.#networks.set(id, (network = new NetworkState()));
    return network;
  }

  #hostState(id: string): HostState<Of['host']> {
    let host = this.#hosts.get(id);
    if (host === undefined) this.#hosts.set(id, (host = new HostState(id)));
    return host;
  }
}

function recordsOf<Fact>(states: Iterable<{ readonly record: Fact | undefined }>): Fact[] {
  const records: Fact[] = [];
  for (const { record } of states) if (record !== undefined) records.push(record);
  return records;
}
