// Who holds the addresses of one network, for naming its flows. An address keeps its name for one more reading after its endpoint has
// gone, since a container can come and go between two readings.

import type { Share, ShareEndpoint, ShareNetwork, ShareService } from '@skein/contracts';
import { givenNames, floatingAddressesOf, type FlowPeer } from '@skein/share';
import { addressKindsIn, canonicalAddress } from '@skein/dataplane';

export interface Holder {
  /** Flows refer to this object, so they get a name that the container's runtime reports later. */
  readonly peer: FlowPeer;
  readonly isLocal: boolean;
}

interface Held extends Holder {
  readonly endpointId: string;
  /** The number of the last reading that had begun when the endpoint went. */
  goneAt?: number;
}

export class FlowPeers {
  readonly #held = new Map<string, Held>();
  readonly #gone = new Set<string>();
  /** By floating address, and then by id: all endpoints that may hold it. */
  readonly #floating = new Map<string, Map<string, ShareEndpoint>>();
  /** The names of services by their addresses. */
  readonly #services = new Map<string, string>();
  #kindOf = addressKindsIn({ subnets: [] });
  #readings = 0;

  constructor(private readonly hostId: string) {}

  replace({ id, subnets }: ShareNetwork, { endpoints, services = [] }: Share): void {
    this.#kindOf = addressKindsIn({ subnets });
    this.#floating.clear();
    this.#services.clear();
    for (const text of this.#held.keys()) this.#release(text);
    for (const endpoint of endpoints) if (endpoint.networkId === id) this.put(endpoint);
    for (const service of services) if (service.networkId === id) this.putService(service);
  }

  /** Notes the backends too, since a host that only publishes a port knows no endpoints. */
  putService({ name, addresses: own, formerAddresses = [], backends }: ShareService): void {
    for (const text of [...own, ...formerAddresses]) this.#services.set(text, name);
    for (const { endpointId, addresses } of backends) {
      for (const text of addresses) {
        if (!this.#isOther(text, endpointId) && !this.#isBackend(text)) continue;
        this.#held.set(text, { endpointId, peer: { kind: 'service', name }, isLocal: false });
      }
    }
  }

  removeService({ addresses: own, formerAddresses = [], backends }: ShareService): void {
    for (const text of [...own, ...formerAddresses]) this.#services.delete(text);
    for (const text of backends.flatMap(({ addresses }) => addresses)) {
      if (this.#isBackend(text)) this.#release(text);
    }
  }

  put(endpoint: ShareEndpoint): void {
    for (const text of endpoint.addresses) this.#hold(canonicalAddress(text), endpoint);
    for (const text of floatingAddressesOf(endpoint)) {
      const holders = this.#floating.get(text) ?? new Map<string, ShareEndpoint>();
      this.#floating.set(text, holders.set(endpoint.id, endpoint));
      this.#hold(text, endpoint);
    }
  }

  remove(endpoint: ShareEndpoint): void {
    for (const text of [
      ...endpoint.addresses.map(canonicalAddress),
      ...floatingAddressesOf(endpoint),
    ]) {
      const holders = this.#floating.get(text);
      if (holders?.delete(endpoint.id) && holders.size === 0) this.#floating.delete(text);
      if (!this.#isOther(text, endpoint.id)) this.#release(text);
    }
  }

  /** Call before a reading, and call the result after it. */
  reading(): () => void {
    const number = (this.#readings += 1);
    return () => {
      for (const text of this.#gone) {
        const goneAt = this.#held.get(text)?.goneAt;
        if (goneAt === number) continue;
        if (goneAt !== undefined) this.#held.delete(text);
        this.#gone.delete(text);
        for (const other of this.#floating.get(text)?.values() ?? []) this.#hold(text, other);
      }
    };
  }

  /** As the rules see it, so that a rule for the peer matches the address. */
  holderOf(text: string): Holder {
    const held = this.#held.get(text);
    if (held !== undefined) return held;
    const found = this.#kindOf(text) ?? 'unknown';
    const kind = found === 'group' ? 'multicast' : found;
    return { peer: { kind, name: kind === 'host' ? kind : text }, isLocal: false };
  }

  /** Like `holderOf`, but knows service addresses. Only a client's own host sees those. */
  calledAt(text: string): Holder {
    const name = this.#services.get(text);
    if (name === undefined) return this.holderOf(text);
    return { peer: { kind: 'service', name }, isLocal: true };
  }

  #hold(text: string, endpoint: ShareEndpoint): void {
    const { name: ownName, service = endpoint.oneOffOf } = givenNames(endpoint);
    const name = endpoint.sharedName ?? ownName;
    const isLocal = endpoint.host === this.hostId;
    const held = this.#held.get(text);
    const known = held?.endpointId === endpoint.id ? held.peer : undefined;
    // Several endpoints may hold a floating address. This host sees its own use it.
    if (known === undefined && held?.isLocal && held.goneAt === undefined && !isLocal) return;
    const floating = this.#floating.has(text) ? text : undefined;
    const peer = Object.assign(known ?? {}, { kind: 'endpoint', name, service, floating } as const);
    this.#held.set(text, { endpointId: endpoint.id, peer, isLocal });
  }

  #isOther(text: string, endpointId: string): boolean {
    return this.#held.get(text)?.endpointId !== endpointId;
  }

  #isBackend(text: string): boolean {
    return this.#held.get(text)?.peer.kind === 'service';
  }

  #release(text: string): void {
    const held = this.#held.get(text);
    if (held !== undefined) held.goneAt ??= this.#readings;
    this.#gone.add(text);
  }
}
