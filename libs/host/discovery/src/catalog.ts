// The containers of this host's networks with `discovery`, and which of them proxies get. Pure. A change of endpoints costs the same among
// any number of containers, except while a host is drained.

import type {
  DiscoveredContainer,
  LeftOutReason,
  ShareEndpoint,
  ShareNetwork,
} from '@skein/contracts';
import { isSecondCopyItem } from '@skein/share';
import { withoutPrefix } from '@skein/ip';
import {
  givenNames,
  composeLabel,
  isOneOff,
  namedVariables,
  projectOf,
  type Listing,
} from '@skein/share';

/** Absent fields stay as they are. */
export interface CatalogUpdate {
  readonly networks?: readonly ShareNetwork[];
  readonly lostHosts?: readonly string[];
  readonly put?: readonly ShareEndpoint[];
  readonly removed?: readonly string[];
}

/** A container in one network. */
export interface Attachment {
  readonly network: ShareNetwork;
  readonly endpoint: ShareEndpoint;
  readonly listing: Listing;
}

export interface Container extends Omit<Listing, 'network'> {
  readonly host: string;
  /** Sorted by the names of their networks. */
  readonly attachments: readonly Attachment[];
  /** Why proxies do not get it. Undefined: they do. */
  readonly reason: LeftOutReason | undefined;
}

/** Undefined where the container is not known. */
export interface ContainerChange {
  readonly before: Container | undefined;
  readonly after: Container | undefined;
}

export class Catalog {
  #networks = new Map<string, ShareNetwork>();
  #lostHosts: ReadonlySet<string> = new Set();
  readonly #endpoints = new Map<string, ShareEndpoint>();
  /** The ids of each container's endpoints. Invariant: no set is empty. */
  readonly #endpointIds = new Map<string, Set<string>>();
  /** By id. A changed container is another object. */
  readonly #containers = new Map<string, Container>();

  get networks(): ShareNetwork[] {
    return [...this.#networks.values()];
  }

  /** Those that can serve. */
  get offered(): Container[] {
    return [...this.#containers.values()].filter(({ reason }) => reason === undefined);
  }

  /**
   * By id, name or a unique start of the id. Also finds those that cannot serve: a proxy looks itself up before it is healthy. Hosts may
   * use the same name, which then means any of their containers.
   */
  find(reference: string): Container | undefined {
    const exact = this.#containers.get(reference);
    if (exact !== undefined) return exact;
    const all = [...this.#containers.values()];
    const begun = all.filter(({ id }) => id.startsWith(reference));
    return all.find(({ name }) => name === reference) ?? (begun.length > 1 ? undefined : begun[0]);
  }

  /** Returns the containers that may have changed. */
  apply({ networks, lostHosts, put = [], removed = [] }: CatalogUpdate): ContainerChange[] {
    if (networks) this.#networks = new Map(networks.map((network) => [network.id, network]));
    if (lostHosts) this.#lostHosts = new Set(lostHosts);
    const touched = new Set<string>((networks ?? lostHosts) && this.#endpointIds.keys());
    for (const id of [...removed, ...put.map((endpoint) => endpoint.id)]) this.#remove(id, touched);
    for (const endpoint of put) this.#add(endpoint, touched);
    const before = new Map([...touched].map((id) => [id, this.#containers.get(id)]));
    for (const id of touched) {
      const container = this.#containerOf(id);
      if (container === undefined) this.#containers.delete(id);
      else this.#containers.set(id, container);
    }
    for (const container of this.#changedByDrain()) {
      before.getOrInsert(container.id, this.#containers.get(container.id));
      this.#containers.set(container.id, container);
    }
    return [...before].map(([id, known]) => ({ before: known, after: this.#containers.get(id) }));
  }

  /** A container of a drained host is left out for as long as proxies get one of its replicas on another host. */
  #changedByDrain(): Container[] {
    const drained = new Set(this.networks.flatMap(({ drainedHosts = [] }) => drainedHosts));
    if (drained.size === 0) return [];
    const staying = new Set(this.offered.filter(({ host }) => !drained.has(host)).map(replicaKey));
    return [...this.#containers.values()].flatMap((container): Container[] => {
      const { host, reason: before } = container;
      if (!drained.has(host) || (before ?? 'host_drained') !== 'host_drained') return [];
      const reason = staying.has(replicaKey(container)) ? 'host_drained' : undefined;
      return reason === before ? [] : [{ ...container, reason }];
    });
  }

  /** Every endpoint, whether or not proxies get its container. */
  rows(): DiscoveredContainer[] {
    return [...this.#endpoints.values()].flatMap((endpoint): DiscoveredContainer[] => {
      const { host, listings } = endpoint;
      const network = this.#networks.get(endpoint.networkId);
      if (network === undefined) return [];
      const addresses = endpoint.addresses.map(withoutPrefix);
      const place = { host, network: network.name, addresses };
      if (listingsOf(endpoint).length === 0) {
        const reason =
          listings === 'too-large' ? 'too_large' : (endpoint.unready ?? 'not_reported');
        return [{ name: givenNames(endpoint).name, ...place, ports: [], reason }];
      }
      return listingsOf(endpoint).map((listing) => {
        const container = this.#containers.get(listing.id);
        const reason = container?.host === host ? container.reason : 'duplicate_id';
        return { id: listing.id, name: listing.name, ...place, ports: listing.ports, reason };
      });
    });
  }

  #add(endpoint: ShareEndpoint, touched: Set<string>): void {
    this.#endpoints.set(endpoint.id, endpoint);
    for (const { id } of listingsOf(endpoint)) {
      this.#endpointIds.getOrInsert(id, new Set()).add(endpoint.id);
      touched.add(id);
    }
  }

  #remove(endpointId: string, touched: Set<string>): void {
    for (const { id } of listingsOf(this.#endpoints.get(endpointId))) {
      const ids = this.#endpointIds.get(id);
      ids?.delete(endpointId);
      if (ids?.size === 0) this.#endpointIds.delete(id);
      touched.add(id);
    }
    this.#endpoints.delete(endpointId);
  }

  #containerOf(id: string): Container | undefined {
    const all = [...(this.#endpointIds.get(id) ?? [])].flatMap((endpointId): Attachment[] => {
      const endpoint = this.#endpoints.get(endpointId);
      const network = this.#networks.get(endpoint?.networkId ?? '');
      const listing = listingsOf(endpoint).find((each) => each.id === id);
      if (!endpoint || !network || !listing) return [];
      return [{ network, endpoint, listing }];
    });
    // Copies of a machine have the same containers. The labels of one must never get the address of another.
    const [host] = all.map(({ endpoint }) => endpoint.host).sort();
    const attachments = all
      .filter(({ endpoint }) => endpoint.host === host)
      .sort((a, b) => (a.network.name < b.network.name ? -1 : 1));
    const [first] = attachments;
    if (first === undefined || host === undefined) return undefined;
    // Its host may not have heard yet that a network has stopped naming a variable.
    const env = attachments.flatMap(({ network, listing }) =>
      namedVariables(listing.env, network.discoveryEnv),
    );
    const reason = this.#lostHosts.has(host) ? 'host_lost' : reasonOf(attachments);
    return { ...first.listing, env: [...new Set(env)], host, attachments, reason };
  }
}

/** A host reports the endpoints of a container one after the other. The first one that cannot serve withdraws it. */
function reasonOf(attachments: readonly Attachment[]): LeftOutReason | undefined {
  if (attachments.some(({ listing }) => isOneOff(listing))) return 'one_off';
  if (attachments.some(({ endpoint }) => isSecondCopyItem(endpoint))) return 'second_copy';
  const unready = attachments.find(({ endpoint }) => endpoint.unready)?.endpoint.unready;
  if (unready !== undefined) return unready;
  return attachments.some(({ endpoint }) => endpoint.failsCheck) ? 'check_failing' : undefined;
}

/** Equal for the containers of one Compose service, and for other containers that have the same name. */
function replicaKey(container: Container): string {
  return `${projectOf(container)} ${composeLabel(container, 'service') ?? container.name}`;
}

function listingsOf(endpoint: ShareEndpoint | undefined): readonly Listing[] {
  return Array.isArray(endpoint?.listings) ? endpoint.listings : [];
}
