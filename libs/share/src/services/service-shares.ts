// Keeps the services of all shares up to date. A step notes which services its changes concern, and derives only those again at its end.
// A host that accepts a published port is an entry host of the network. Without endpoints there, it gets only the services that it
// publishes and the hosts of their backends (P5).

import { allNamesOf } from './backends';
import { projectOf, projectServiceName } from './compose-labels';
import { addHash, canonicalJson, hashPorts, subtractHash, zeroHash } from '../digest';
import { acceptedPorts } from './entry-hosts';
import type { EndpointFact } from '../facts';
import type { HostState } from '../host-state';
import type { NetworkState } from '../network-state';
import type { PeerShares } from '../tunnel/peer-shares';
import type { ServiceState } from './service-state';
import type { TouchedByHost } from '../touched';
import { usesTunnel } from '../tunnel/tunnel';

interface States {
  readonly peers: PeerShares;
  readonly hostIds: () => Iterable<string>;
  readonly host: (id: string) => HostState;
  readonly network: (id: string) => NetworkState;
}

export class ServiceShares {
  /** The services with a record of ports. */
  readonly published = new Set<ServiceState>();
  /** By host: the services whose items depend on its record. */
  readonly #dependents = new Map<string, Set<ServiceState>>();
  readonly #stale = new Set<ServiceState>();
  /** Services for which any host, and hosts for which any service, may accept other ports now. */
  readonly #stalePorts = new Set<ServiceState>();
  readonly #staleHosts = new Set<string>();

  constructor(private readonly states: States) {}

  changed(service: ServiceState | undefined): void {
    if (service !== undefined) this.#stale.add(service);
  }

  /** Notes every service of which it may be a backend. */
  endpointChanged(endpoint: EndpointFact): void {
    const { services } = this.states.network(endpoint.networkId);
    for (const service of endpoint.keptAs === 'spare' ? this.published : [])
      if (service.networkId === endpoint.networkId) this.changed(service);
    for (const name of allNamesOf(endpoint)) {
      this.changed(services.get(name));
      if (this.published.size > 0)
        this.changed(services.get(projectServiceName(name, projectOf(endpoint))));
    }
  }

  portsChanged(service: ServiceState): void {
    if (service.published === undefined) this.published.delete(service);
    else this.published.add(service);
    this.#stale.add(service);
    this.#stalePorts.add(service);
  }

  networkChanged(networkId: string): void {
    for (const each of this.published) if (each.networkId === networkId) this.#stalePorts.add(each);
  }

  hostChanged(hostId: string): void {
    for (const service of this.#dependents.get(hostId) ?? []) this.#stale.add(service);
    if (this.published.size > 0) this.#staleHosts.add(hostId);
  }

  /** Ends a step. Returns the networks that may have other entry hosts, or fewer services. */
  settle(touched?: TouchedByHost): Set<string> {
    const networks = new Set<string>();
    for (const service of this.#stale) this.#refresh(service, touched);
    const accept = (service: ServiceState, hostId: string): void => {
      const { size } = service.accepted;
      if (this.#accept(service, hostId, touched)) networks.add(service.networkId);
      if (service.accepted.size !== size) this.#stalePorts.add(service);
    };
    for (const service of this.#stalePorts) {
      for (const hostId of this.states.hostIds()) accept(service, hostId);
    }
    for (const hostId of this.#staleHosts) for (const each of this.published) accept(each, hostId);
    for (const each of [...this.#stale, ...this.#stalePorts]) this.#pair(each, touched);
    for (const { isEmpty, networkId, name } of this.#stale) {
      if (!isEmpty) continue;
      this.states.network(networkId).services.delete(name);
      networks.add(networkId);
    }
    for (const stale of [this.#stale, this.#stalePorts, this.#staleHosts]) stale.clear();
    return networks;
  }

  /** In an encrypted network, its entry hosts and the hosts of its backends are peers. */
  #pair(service: ServiceState, touched?: TouchedByHost): void {
    const { id, networkId, accepted, backendHosts } = service;
    const isNeeded = accepted.size > 0 && usesTunnel(this.states.network(networkId).record ?? {});
    const [entries, backends] = isNeeded ? [accepted.keys(), backendHosts] : [[], []];
    this.states.peers.setGroup(`service ${id}`, entries, backends, touched);
  }

  #refresh(service: ServiceState, touched?: TouchedByHost): void {
    if (service.shared === undefined && !service.isBalanced) return;
    const { hash, sources, backendHosts, networkId } = service;
    service.refresh();
    for (const hostId of without(sources, service.sources)) {
      const others = this.#dependents.get(hostId);
      others?.delete(service);
      if (others?.size === 0) this.#dependents.delete(hostId);
    }
    for (const hostId of without(service.sources, sources)) {
      this.#dependents.set(hostId, (this.#dependents.get(hostId) ?? new Set()).add(service));
    }
    const difference = subtractHash(service.hash, hash);
    if (difference.high === 0 && difference.low === 0) return;
    const network = this.states.network(networkId);
    network.hash = addHash(network.hash, difference);
    touched?.touchOnAll(network.hosts.withAddresses, 'services', service.id);
    const joined = without(service.backendHosts, backendHosts);
    const left = without(backendHosts, service.backendHosts);
    for (const hostId of service.accepted.keys()) {
      const entry = this.states.host(hostId).entries.get(networkId);
      if (entry !== undefined) entry.hash = addHash(entry.hash, difference);
      touched?.touch(hostId, 'services', service.id);
      this.#see('meet', [hostId], joined, touched);
      this.#see('part', [hostId], left, touched);
    }
  }

  /** Updates the ports that a host accepts for a service. Returns true if it has become an entry host, or is none any more. */
  #accept(service: ServiceState, hostId: string, touched?: TouchedByHost): boolean {
    const { id, networkId, accepted } = service;
    const host = this.states.host(hostId);
    const network = this.states.network(networkId);
    const before = accepted.get(hostId) ?? [];
    const after = acceptedPorts(service.published?.ports ?? [], host.record, network.record);
    if (canonicalJson(before) === canonicalJson(after)) return false;
    const difference = subtractHash(hashPorts(id, after), hashPorts(id, before));
    host.ownHash = addHash(host.ownHash, difference);
    touched?.touch(hostId, 'services', id);
    if (after.length === 0) accepted.delete(hostId);
    else accepted.set(hostId, after);
    if (before.length > 0 && after.length > 0) return false;

    const verb = after.length > 0 ? 'meet' : 'part';
    const entry = host.entries.get(networkId) ?? { services: 0, hash: zeroHash };
    entry.services += verb === 'meet' ? 1 : -1;
    entry.hash = (verb === 'meet' ? addHash : subtractHash)(entry.hash, service.hash);
    this.#see(verb, [hostId], service.backendHosts, touched);
    if (entry.services > 0 && host.entries.has(networkId)) return false;

    if (verb === 'meet') {
      host.entries.set(networkId, entry);
      network.hosts.change(hostId, 'ports', 1);
    } else {
      host.entries.delete(networkId);
      network.hosts.change(hostId, 'ports', -1);
    }
    touched?.touch(hostId, 'networks', networkId);
    touched?.touchAll(hostId, 'rules', network.policy.ruleIds(true));
    this.#see(verb, network.hosts.withAddresses, [hostId], touched);
    return true;
  }

  #see(
    verb: 'meet' | 'part',
    hostIds: Iterable<string>,
    others: ReadonlySet<string> | readonly string[],
    touched?: TouchedByHost,
  ): void {
    for (const hostId of hostIds) {
      const host = this.states.host(hostId);
      for (const other of others) host[verb](this.states.host(other), touched);
    }
  }
}

function without(all: ReadonlySet<string>, others: ReadonlySet<string>): string[] {
  return [...all].filter((each) => !others.has(each));
}
