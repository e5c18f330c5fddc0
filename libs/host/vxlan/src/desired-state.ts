// Keeps a kernel's wanted objects in step with the host's share. It splits the share into parts, and asks the features only about the
// parts that were added or removed.

import { KernelState } from '@skein/kernel';
import { canonical } from './address-text';
import { features } from './features';
import { hasPort } from './share';
import type {
  HostedNetwork,
  OverlayEndpoint,
  OverlayHost,
  OverlaySettings,
  OverlayShare,
  SharePart,
} from './share';

/** An endpoint before and after a change. Absent where it did not exist. */
export interface EndpointChange {
  readonly before: OverlayEndpoint | undefined;
  readonly after: OverlayEndpoint | undefined;
}

interface KnownNetwork extends HostedNetwork {
  /** The number of endpoints of each other host. */
  readonly members: Map<string, number>;
  readonly local: Set<string>;
}

type Verb = 'want' | 'drop';

export class DesiredState {
  readonly kernel = new KernelState();
  #settings: OverlaySettings;
  #hosts: ReadonlyMap<string, OverlayHost> = new Map();
  #vnis: readonly number[] = [];
  /** Both by id. */
  readonly #networks = new Map<string, KnownNetwork>();
  readonly #endpoints = new Map<string, OverlayEndpoint>();

  constructor(settings: OverlaySettings) {
    this.#settings = { ...settings, vtep: canonical(settings.vtep) };
  }

  get networks(): HostedNetwork[] {
    return [...this.#networks.values()];
  }

  /** Networks and endpoints that are the same objects as in the last share are not derived again. */
  setShare(share: OverlayShare): void {
    const hosts = new Map(share.hosts.map(({ id, vtep }) => [id, { id, vtep: canonical(vtep) }]));
    const networks = new Set(share.networks);
    const endpoints = new Set(share.endpoints);
    const stale = [...this.#networks.values()].filter(({ network }) => !networks.has(network));
    const staleIds = new Set(stale.map(({ network }) => network.id));
    for (const endpoint of this.#endpoints.values()) {
      const { networkId, host } = endpoint;
      const hasMoved = hosts.get(host)?.vtep !== this.#hosts.get(host)?.vtep;
      if (hasMoved || staleIds.has(networkId) || !endpoints.has(endpoint))
        this.#remove(endpoint.id);
    }
    for (const { network, netns } of stale) {
      this.#derive('drop', { type: 'network', network, netns });
      this.#networks.delete(network.id);
    }
    this.#hosts = hosts;
    this.#setVnis(share.networks.map(({ vni }) => vni).sort((one, other) => one - other));
    for (const network of share.networks) {
      if (this.#networks.has(network.id)) continue;
      const netns = `${this.#settings.netnsPrefix}${network.vni}`;
      this.#networks.set(network.id, { network, netns, members: new Map(), local: new Set() });
      this.#derive('want', { type: 'network', network, netns });
    }
    for (const endpoint of share.endpoints) {
      if (!this.#endpoints.has(endpoint.id)) this.#add(endpoint);
    }
  }

  /** Returns whether it differs from the one before. */
  setGsoMaxBytes(gsoMaxBytes: number | undefined): boolean {
    if (gsoMaxBytes === this.#settings.gsoMaxBytes) return false;
    const hosts = [...this.#hosts.values()];
    const networks = this.networks.map(({ network }) => network);
    const endpoints = [...this.#endpoints.values()];
    // Objects must be dropped with the settings from which they were derived.
    this.setShare({ hosts: [], networks: [], endpoints: [] });
    this.#settings = { ...this.#settings, gsoMaxBytes };
    this.setShare({ hosts, networks, endpoints });
    return true;
  }

  /** For a share whose hosts and networks are the same as before. */
  changeEndpoints(changes: readonly EndpointChange[]): void {
    for (const { before } of changes) if (before !== undefined) this.#remove(before.id);
    for (const { after } of changes) if (after !== undefined) this.#add(after);
  }

  #setVnis(vnis: readonly number[]): void {
    if (vnis.join() === this.#vnis.join()) return;
    if (this.#vnis.length > 0) this.#derive('drop', { type: 'host', vnis: this.#vnis });
    if (vnis.length > 0) this.#derive('want', { type: 'host', vnis });
    this.#vnis = vnis;
  }

  #add(endpoint: OverlayEndpoint): void {
    if (!this.#networks.has(endpoint.networkId)) return;
    this.#endpoints.set(endpoint.id, endpoint);
    this.#deriveEndpoint('want', endpoint);
  }

  #remove(id: string): void {
    const endpoint = this.#endpoints.get(id);
    if (endpoint === undefined) return;
    this.#endpoints.delete(id);
    this.#deriveEndpoint('drop', endpoint);
  }

  #deriveEndpoint(verb: Verb, endpoint: OverlayEndpoint): void {
    const { network, netns, members, local } = this.#networks.get(
      endpoint.networkId,
    ) as KnownNetwork;
    if (endpoint.host === this.#settings.self) {
      if (!hasPort(endpoint)) return;
      if (verb === 'want') local.add(endpoint.id);
      else local.delete(endpoint.id);
      return this.#derive(verb, { type: 'local', network, netns, endpoint });
    }
    // A share contains every host of its endpoints. Without a host there is no VTEP, so the endpoint gets no row.
    const host = this.#hosts.get(endpoint.host);
    if (host === undefined) return;
    const before = members.get(host.id) ?? 0;
    const after = before + (verb === 'want' ? 1 : -1);
    if (after === 0) members.delete(host.id);
    else members.set(host.id, after);
    if (before === 0 || after === 0) this.#derive(verb, { type: 'member', network, netns, host });
    this.#derive(verb, { type: 'remote', network, netns, endpoint, vtep: host.vtep });
  }

  /** Features are pure, so a part that is removed gives the objects that it gave when it was added. */
  #derive(verb: Verb, part: SharePart): void {
    for (const feature of features) {
      for (const object of feature(part, this.#settings)) this.kernel[verb](object);
    }
  }
}
