// One network in the committed state: its record, its endpoints and the hosts on it, with hashes that are kept up to
// date.

import {
  addHash,
  canonicalJson,
  hashEndpoint,
  hashNetwork,
  subtractHash,
  zeroHash,
} from './digest';
import type { Hash } from './digest';
import type { EndpointFact, HostFact, NetworkFact, SharedNetwork } from './facts';
import { networkMtu, sharedEndpoint, sharedNetwork } from './items';

/** No host has this id, so endpoints are converted without their sandbox. */
const elsewhere = '';

export class NetworkState<Network extends NetworkFact, Endpoint extends EndpointFact> {
  record: Network | undefined;
  readonly endpoints = new Map<string, Endpoint>();
  /** Number of endpoints by host. Invariant: no count is zero. */
  readonly participants = new Map<string, number>();
  /** Number of endpoints with an interface, by host. Invariant: no count is zero. */
  readonly interfaces = new Map<string, number>();
  /** The network as it appears in shares. Absent while it has no record. */
  shared: SharedNetwork | undefined;
  networkHash: Hash = zeroHash;
  /** Sum of all endpoints' hashes, without sandboxes. */
  endpointsHash: Hash = zeroHash;

  /** Returns true if this is the host's first endpoint on the network. */
  add(endpoint: Endpoint): boolean {
    this.endpoints.set(endpoint.id, endpoint);
    this.endpointsHash = addHash(this.endpointsHash, foreignHash(endpoint));
    if (hasInterface(endpoint)) add(this.interfaces, endpoint.host, 1);
    return add(this.participants, endpoint.host, 1) === 1;
  }

  /** Returns true if it was the host's last endpoint on the network. */
  remove(endpoint: Endpoint): boolean {
    this.endpoints.delete(endpoint.id);
    this.endpointsHash = subtractHash(this.endpointsHash, foreignHash(endpoint));
    if (hasInterface(endpoint)) add(this.interfaces, endpoint.host, -1);
    return add(this.participants, endpoint.host, -1) === 0;
  }

  /** Updates the shared item. Returns true if it has changed. */
  refresh(hostOf: (hostId: string) => HostFact | undefined): boolean {
    const hosts: HostFact[] = [];
    for (const hostId of this.participants.keys()) {
      const host = hostOf(hostId);
      if (host !== undefined) hosts.push(host);
    }
    const before = this.shared;
    this.shared = this.record && sharedNetwork(this.record, networkMtu(this.record, hosts));
    if (canonicalJson(before) === canonicalJson(this.shared)) return false;
    this.networkHash = this.shared === undefined ? zeroHash : hashNetwork(this.shared);
    return true;
  }

  get isEmpty(): boolean {
    return this.record === undefined && this.endpoints.size === 0;
  }
}

export function hasInterface({ sandbox, engine }: Partial<EndpointFact>): boolean {
  return sandbox !== undefined || engine !== undefined;
}

/** Returns the new count. */
function add(counts: Map<string, number>, hostId: string, by: 1 | -1): number {
  const count = (counts.get(hostId) ?? 0) + by;
  if (count === 0) counts.delete(hostId);
  else counts.set(hostId, count);
  return count;
}

export function foreignHash(endpoint: EndpointFact): Hash {
  return hashEndpoint(sharedEndpoint(endpoint, elsewhere));
}

/** Added to the digest of the endpoint's own host, which also knows the sandbox. */
export function sandboxHash(endpoint: EndpointFact): Hash {
  if (endpoint.sandbox === undefined && endpoint.engine === undefined) return zeroHash;
  return subtractHash(hashEndpoint(sharedEndpoint(endpoint, endpoint.host)), foreignHash(endpoint));
}
