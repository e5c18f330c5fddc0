// Who holds the addresses of one network, for naming its flows. An address keeps its name for one more reading after its endpoint has
// gone, since a container can come and go between two readings.

import type { Share, ShareEndpoint, ShareNetwork, ShareService } from '@skein/contracts';
import { address, broadcastAddress, cidr, contains, formatAddress, type Cidr } from '@skein/ip';
import type { FlowPeer } from '@skein/share';
import { bareAddress, isUplinkAddress } from '@skein/dataplane';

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

const linkLocal = ['169.254.0.0/16', 'fe80::/10'];
const multicast = ['224.0.0.0/3', 'ff00::/8'].map(cidr);

export class FlowPeers {
  readonly #hostId: string;
  readonly #held = new Map<string, Held>();
  readonly #gone = new Set<string>();
  #inside: readonly Cidr[] = [];
  #broadcasts: readonly string[] = [];
  #readings = 0;

  constructor(hostId: string) {
    this.#hostId = hostId;
  }

  replace({ id, subnets }: ShareNetwork, { endpoints, services = [] }: Share): void {
    this.#inside = [...subnets.map((subnet) => subnet.cidr), ...linkLocal].map(cidr);
    this.#broadcasts = subnets
      .flatMap((subnet) => broadcastAddress(cidr(subnet.cidr)) ?? [])
      .map(formatAddress);
    for (const text of this.#held.keys()) this.#release(text);
    for (const endpoint of endpoints) if (endpoint.networkId === id) this.put(endpoint);
    for (const service of services) if (service.networkId === id) this.putBackends(service);
  }

  /** For a host that only publishes a port, and so knows no endpoints. */
  putBackends({ name, backends }: ShareService): void {
    for (const { endpointId, addresses } of backends) {
      for (const text of addresses) {
        if (!this.#isOther(text, endpointId) && !this.#isBackend(text)) continue;
        this.#held.set(text, { endpointId, peer: { kind: 'service', name }, isLocal: false });
      }
    }
  }

  removeBackends({ backends }: ShareService): void {
    for (const text of backends.flatMap(({ addresses }) => addresses)) {
      if (this.#isBackend(text)) this.#release(text);
    }
  }

  put(endpoint: ShareEndpoint): void {
    const { name, service = endpoint.oneOffOf } = endpoint.given ?? endpoint;
    const isLocal = endpoint.host === this.#hostId;
    for (const text of addressesOf(endpoint)) {
      const held = this.#held.get(text);
      const known = held?.endpointId === endpoint.id ? held.peer : undefined;
      // Several endpoints may hold a floating address. This host sees its own use it.
      if (known === undefined && held?.isLocal && held.goneAt === undefined && !isLocal) continue;
      const named = { kind: 'endpoint', name, ...(service !== undefined && { service }) } as const;
      const peer = Object.assign(known ?? {}, named);
      this.#held.set(text, { endpointId: endpoint.id, peer, isLocal });
    }
  }

  remove(endpoint: ShareEndpoint): void {
    for (const text of addressesOf(endpoint)) {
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
      }
    };
  }

  holderOf(text: string): Holder {
    const held = this.#held.get(text);
    if (held !== undefined) return held;
    if (isUplinkAddress(text)) return { peer: { kind: 'host', name: 'host' }, isLocal: false };
    const parsed = address(text);
    const isIn = (prefixes: readonly Cidr[]) => prefixes.some((each) => contains(each, parsed));
    const isMulticast = isIn(multicast) || this.#broadcasts.includes(text);
    const kind = isMulticast ? 'multicast' : isIn(this.#inside) ? 'unknown' : 'outside';
    return { peer: { kind, name: text }, isLocal: false };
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

function addressesOf({ addresses, allowedAddresses = [] }: ShareEndpoint): string[] {
  const single = allowedAddresses.filter((text) => /^[^/]+$|^[\d.]+\/32$|\/128$/.test(text));
  return [...addresses, ...single].map(bareAddress);
}
