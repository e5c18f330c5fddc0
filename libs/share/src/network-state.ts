// One network in the committed state: its record, its endpoints, its services and the hosts on it, with hashes that are kept up to
// date.

import { parseAddress, withoutPrefix } from '@skein/ip';
import { deviceHostsOf } from './devices/device';
import { dockerNetworkLabel } from './discovery/listing';
import { floatingAddressesOf } from './overlay/allowed-addresses';
import {
  addHash,
  canonicalJson,
  hashEndpoint,
  hashNetwork,
  subtractHash,
  zeroHash,
  type Hash,
} from './digest';
import type { EndpointFact, Facts, HostFact } from './facts';
import type { SharedNetwork, SharedRoute } from './item-schemas';
import { keptEndpoint, sharedEndpoint, sharedNetwork, usedAddressesOf } from './items';
import { NetworkHosts, reasonOfAttached, reasonOfKept, withTraffic } from './network-hosts';
import { PolicyState } from './policy/policy-state';
import { RecordState } from './records/record-state';
import { ServiceState, type Surroundings } from './services/service-state';
import type { TouchedByHost } from './touched';
import { withEgressHosts } from './uplink/egress-routes';

/** No host has this id, so endpoints are converted without their sandbox. */
const elsewhere = '';

export class NetworkState<Of extends Facts = Facts> {
  record: Of['network'] | undefined;
  readonly endpoints = new Map<string, Of['endpoint']>();
  /** The endpoints of stopped containers. They hold no names. */
  readonly kept = new Map<string, Of['endpoint']>();
  /** Those of `endpoints` that are devices. */
  readonly devices = new Map<string, Of['endpoint']>();
  /** The id of the endpoint that holds each name and alias. */
  readonly holders = new Map<string, string>();
  /** By name. */
  readonly services = new Map<string, ServiceState<Of>>();
  readonly policy = new PolicyState();
  readonly records = new RecordState();
  readonly hosts = new NetworkHosts();
  /** Number of endpoints with an interface, by host. Invariant: no count is zero. */
  readonly interfaces = new Map<string, number>();
  /** Number of attached and kept endpoints by floating address. Invariant: no count is zero. */
  readonly #floating = new Map<string, number>();
  /** The network as it appears in shares. Absent while it has no record. */
  shared: SharedNetwork | undefined;
  /** Sum of the hashes of the network, its endpoints and its services, as every host gets them. */
  hash: Hash = zeroHash;

  /** Returns true if this is the host's first endpoint on the network. */
  add(endpoint: Of['endpoint']): boolean {
    this.endpoints.set(endpoint.id, endpoint);
    if (endpoint.device !== undefined) this.devices.set(endpoint.id, endpoint);
    this.#count(addHash, endpoint);
    for (const address of floatingAddressesOf(endpoint)) add(this.#floating, address, 1);
    if (hasInterface(endpoint)) add(this.interfaces, endpoint.host, 1);
    return this.hosts.change(endpoint.host, reasonOfAttached(endpoint), 1);
  }

  /** Returns true if it was the host's last endpoint on the network. */
  remove(endpoint: Of['endpoint']): boolean {
    this.endpoints.delete(endpoint.id);
    // The successor of a changed endpoint has been added already.
    if (this.devices.get(endpoint.id) === endpoint) this.devices.delete(endpoint.id);
    this.#count(subtractHash, endpoint);
    for (const address of floatingAddressesOf(endpoint)) add(this.#floating, address, -1);
    if (hasInterface(endpoint)) add(this.interfaces, endpoint.host, -1);
    return this.hosts.change(endpoint.host, reasonOfAttached(endpoint), -1);
  }

  /** Like `add`, for a kept endpoint. */
  addKept(endpoint: Of['endpoint']): boolean {
    this.kept.set(endpoint.id, endpoint);
    for (const address of floatingAddressesOf(endpoint)) add(this.#floating, address, 1);
    this.hash = addHash(this.hash, hashEndpoint(keptEndpoint(endpoint)));
    return this.hosts.change(endpoint.host, reasonOfKept(endpoint), 1);
  }

  /** Like `remove`, for a kept endpoint. */
  removeKept(endpoint: Of['endpoint']): boolean {
    this.kept.delete(endpoint.id);
    for (const address of floatingAddressesOf(endpoint)) add(this.#floating, address, -1);
    this.hash = subtractHash(this.hash, hashEndpoint(keptEndpoint(endpoint)));
    return this.hosts.change(endpoint.host, reasonOfKept(endpoint), -1);
  }

  /** Adds the service if it is new. */
  service(id: string, name: string, around: Surroundings<Of['endpoint']>) {
    const service = this.services.get(name) ?? new ServiceState<Of>(id, name, around);
    this.services.set(name, service);
    return service;
  }

  /** Updates the shared item. Returns true if it has changed. */
  refresh(hostOf: (hostId: string) => HostFact | undefined): boolean {
    const { withPorts, withEgress } = this.hosts;
    const hosts = this.hosts.ids(withTraffic).flatMap((hostId) => hostOf(hostId) ?? []);
    const before = this.shared;
    this.shared = this.record && sharedNetwork(this.record, hosts);
    if (this.shared && withPorts.size > 0) this.shared.entryHosts = [...withPorts].sort();
    const drained = hosts.flatMap(({ id, isTrafficDrained }) => (isTrafficDrained ? id : []));
    if (this.shared && drained.length > 0) this.shared.drainedHosts = drained.sort();
    if (this.shared && this.devices.size > 0)
      this.shared.deviceHosts = deviceHostsOf(this.devices.values());
    if (this.shared && this.#floating.size > 0) this.shared.hasFloatingAddresses = true;
    const engineName = this.record?.discovery && this.record.labels?.[dockerNetworkLabel];
    if (this.shared && typeof engineName === 'string') this.shared.engineName = engineName;
    if (this.shared && this.record?.egressRoutes !== undefined)
      this.shared.egressRoutes = withEgressHosts(this.record.egressRoutes, withEgress);
    const routes = this.#routes();
    if (this.shared && routes.length > 0) this.shared.routes = routes;
    const routers = Object.entries(this.record?.routes ?? {}).filter(
      ([, via]) => !parseAddress(via).ok,
    );
    if (this.shared && routers.length > 0) this.shared.routers = Object.fromEntries(routers);
    if (canonicalJson(before) === canonicalJson(this.shared)) return false;
    if (before !== undefined) this.hash = subtractHash(this.hash, hashNetwork(before));
    if (this.shared !== undefined) this.hash = addHash(this.hash, hashNetwork(this.shared));
    return true;
  }

  /** Notes the network and all of its items as changed for the host. */
  touchAll(hostId: string, networkId: string, touched?: TouchedByHost): void {
    if (touched === undefined) return;
    touched.touch(hostId, 'networks', networkId);
    touched.touchAll(hostId, 'endpoints', this.endpoints.keys());
    touched.touchAll(hostId, 'endpoints', this.kept.keys());
    touched.touchAll(hostId, 'rules', this.policy.ruleIds(false));
    touched.touchAll(hostId, 'records', this.records.idsIn(networkId));
    for (const { id, shared } of this.services.values())
      if (shared) touched.touch(hostId, 'services', id);
  }

  /** Whether the shared item may change with this endpoint. */
  dependsOn(endpoint: Of['endpoint']): boolean {
    if ((endpoint.allowedAddresses ?? endpoint.device) !== undefined) return true;
    const routes = this.record?.routes;
    if (routes === undefined) return false;
    return Object.values(routes).some(
      (via) => via === endpoint.name || endpoint.aliases.includes(via),
    );
  }

  #routes(): SharedRoute[] {
    return Object.entries(this.record?.routes ?? {}).flatMap(([prefix, via]) => {
      const holder = this.endpoints.get(this.holders.get(via) ?? '');
      const addresses = holder ? usedAddressesOf(holder) : this.#floating.has(via) ? [via] : [];
      const found = addresses.find((text) => text.includes(':') === prefix.includes(':'));
      return found === undefined ? [] : { prefix, gateway: withoutPrefix(found) };
    });
  }

  get isEmpty(): boolean {
    return (
      (this.record ?? this.policy.record) === undefined &&
      this.hosts.size === 0 &&
      this.services.size + this.records.targets.size === 0
    );
  }

  #count(operation: typeof addHash, endpoint: Of['endpoint']): void {
    this.hash = operation(this.hash, hashEndpoint(sharedEndpoint(endpoint, elsewhere)));
  }
}

export function hasInterface({ sandbox, engine }: Partial<EndpointFact>): boolean {
  return sandbox !== undefined || engine !== undefined;
}

function add(counts: Map<string, number>, hostId: string, by: 1 | -1): void {
  const count = (counts.get(hostId) ?? 0) + by;
  if (count === 0) counts.delete(hostId);
  else counts.set(hostId, count);
}

/** What the endpoint's own host adds to its digest, since it also knows the sandbox. */
export function hashForOwnHost(endpoint: EndpointFact): Hash {
  const own = sharedEndpoint(endpoint, endpoint.host);
  const foreign = sharedEndpoint(endpoint, elsewhere);
  return subtractHash(hashEndpoint(own), hashEndpoint(foreign));
}
