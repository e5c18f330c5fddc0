// Answers requests for hosts, networks and endpoints from the view and the roster.

import {
  featureMissing,
  featuresOf,
  hostTooOld,
  isTooOld,
  maxListedFaults,
  pageOf,
  unmetNeeds,
  type AgentFault,
  type BriefEndpoint,
  type EndpointView,
  type HostFault,
  type HostView,
  type NetworkView,
  type PageRequest,
  type ReplyOf,
  type hostNetworksContract,
} from '@skein/contracts';
import {
  networkMtu,
  projectNameOf,
  rootlessPortsLabel,
  runtimePortsLabel,
  withTraffic,
} from '@skein/share';
import type { Time } from '@skein/basics';
import type { Feeds } from '../feeds/feeds';
import type { HostRegistry } from '../hosts/host-registry';
import type { Roster } from '../hosts/roster';
import type { Needs } from '../needs';
import type { RestoreMerge } from '../restore/restore-merge';
import type { FreshView } from '../state/fresh-view';
import type { EndpointEntry, HostEntry, NetworkEntry } from '../state/entries';

export interface QueriesOptions extends Needs<'view' | 'roster'> {
  readonly allowances: { labelFaultOf(endpointId: string): string | undefined };
  readonly feeds: Pick<Feeds, 'feed'>;
  readonly time: Pick<Time, 'monotonicMs'>;
  /** Duration of the leases that hosts get. */
  readonly leaseMs: number;
  readonly registry: Pick<HostRegistry, 'heldBackMs'>;
  readonly restore: Pick<RestoreMerge, 'faultsOf'>;
}

/** Reports of hosts without a heartbeat for this long are outdated. */
const opinionMs = 3_000;

/** Longer than a restart of an agent, or a change of the managers' leader. */
const longSilenceMs = 20_000;

/** About as many fit into a message. */
const maxBriefEndpoints = 4_000;

export class Queries {
  readonly #view: FreshView;
  readonly #roster: Roster;

  constructor(private readonly options: QueriesOptions) {
    this.#view = options.view;
    this.#roster = options.roster;
  }

  hosts(page: PageRequest) {
    const all = this.#view.state.hosts();
    const { items: hosts, ...rest } = pageOf(all, ({ name }) => name, page, this.hostViewer());
    return { hosts, ...rest, revision: this.#view.revision };
  }

  /** Returns `host` for many hosts, with what they have in common read once. */
  hostViewer(): (host: HostEntry) => HostView {
    const opinions = this.#opinions();
    const blocked = this.#roster.udpBlockedFrom();
    return (host) => this.host(host, opinions, blocked);
  }

  networks(page: PageRequest) {
    const viewOf = (network: NetworkEntry) => this.network(network);
    const all = this.#view.state.networks();
    const { items: networks, ...rest } = pageOf(all, ({ name }) => name, page, viewOf);
    return { networks, ...rest, revision: this.#view.revision };
  }

  endpoints(networkId: string, page: PageRequest & { readonly stopped?: boolean | undefined }) {
    const { state } = this.#view;
    const isStopped = page.stopped === true;
    const viewOf = (endpoint: EndpointEntry) =>
      this.endpoint(isStopped ? { ...endpoint, unready: 'stopped' } : endpoint);
    const all = isStopped
      ? [...state.keptOf(networkId).values()].filter(({ keptAs }) => keptAs !== 'spare')
      : state.endpointsOf(networkId);
    // Kept endpoints hold no names, so several may have the same.
    const keyOf = ({ name, id }: EndpointEntry): string => (isStopped ? `${name} ${id}` : name);
    const { items: endpoints, ...rest } = pageOf(all.values(), keyOf, page, viewOf);
    return { endpoints, ...rest, revision: this.#view.revision };
  }

  briefEndpoints(networkId: string | undefined, cursor: string | undefined) {
    const { state } = this.#view;
    const ids = networkId === undefined ? state.networks().map(({ id }) => id) : [networkId];
    const all = ids.flatMap((id) => [
      ...state.endpointsOf(id).values(),
      ...state
        .keptOf(id)
        .values()
        .filter(({ container }) => container !== undefined),
    ]);
    const page = { limit: maxBriefEndpoints, cursor };
    const { items: endpoints, ...rest } = pageOf(
      all,
      ({ id }) => id,
      page,
      (one) => this.#brief(one),
    );
    return { endpoints, ...rest, revision: this.#view.revision };
  }

  host(
    host: HostEntry,
    opinions = this.#opinions(),
    blocked = this.#roster.udpBlockedFrom(),
  ): HostView {
    const { repairs = 0, dropped } = this.#roster.heard(host.id) ?? {};
    const { state } = this.#view;
    const networks = state.networksWith(host.id);
    let endpoints = 0;
    for (const networkId of networks) endpoints += state.endpointsOn(networkId, host.id);
    const heldBackMs = this.options.registry.heldBackMs(host);
    const nowMs = this.options.time.monotonicMs();
    const silentMs = Math.round(nowMs - (this.#roster.silentFrom(host.id) ?? nowMs));
    const thought = opinions.get(host.id);
    const lease = this.#lease(host);
    const udpBlockedFrom = [...(blocked.get(host.id) ?? [])].sort();
    const brokenPathsTo = this.#brokenPathsFrom(host);
    const all = [
      ...this.options.restore.faultsOf(host),
      ...this.#missingFeatures(host),
      ...this.#faultsOf(host.id),
    ];
    const faults = all.slice(0, maxListedFaults);
    const { movedDevices: _moved, ...shown } = host;
    return {
      ...shown,
      features: [...featuresOf(host)],
      ...(host.state === 'up' && silentMs >= longSilenceMs && { silentMs }),
      programmed: this.#programmed(host.id),
      networks: networks.length,
      endpoints,
      repairs,
      ...(dropped === undefined ? {} : { dropped }),
      ...(faults.length === 0 ? {} : { faults: faults.map((fault) => this.#named(fault)) }),
      ...(thought === undefined ? {} : { opinions: thought }),
      ...(lease === undefined ? {} : { lease }),
      ...(heldBackMs === 0 ? {} : { heldBackMs }),
      ...(brokenPathsTo.length === 0 ? {} : { brokenPathsTo }),
      ...(udpBlockedFrom.length === 0 ? {} : { udpBlockedFrom }),
    };
  }

  hostNetworks(host: HostEntry): ReplyOf<typeof hostNetworksContract> {
    const { state, revision } = this.#view;
    const networks = state.networksWith(host.id).flatMap((networkId) => {
      const network = state.network(networkId);
      if (network === undefined) return [];
      const { id, name, vni } = network;
      const endpoints = state.endpointsOn(id, host.id);
      const reason = endpoints === 0 ? state.hostsOf(id).reasonOf(host.id) : undefined;
      return [{ id, name, vni, endpoints, ...(reason && { reason }) }];
    });
    networks.sort((a, b) => (a.name < b.name ? -1 : 1));
    return { host: host.id, programmed: this.#programmed(host.id), revision, networks };
  }

  network(network: NetworkEntry): NetworkView {
    const { state } = this.#view;
    const ofNetwork = state.hostsOf(network.id);
    const ids = ofNetwork.ids().sort();
    const hosts = ofNetwork.ids(withTraffic).flatMap((id) => state.host(id) ?? []);
    const reasons = ids.flatMap((id) => {
      const reason = ofNetwork.reasonOf(id);
      return reason && state.endpointsOn(network.id, id) === 0 ? [[id, reason] as const] : [];
    });
    const { routes } = this.#view.state.sharedNetwork(network.id) ?? {};
    const routeGateways = routes && Object.fromEntries(routes.map((to) => [to.prefix, to.gateway]));
    const hasMtu = network.mtu !== undefined || hosts.length > 0;
    return {
      ...network,
      endpoints: state.endpointsOf(network.id).size,
      hosts: ids,
      ...(reasons.length > 0 && { hostsWithoutEndpoints: Object.fromEntries(reasons) }),
      ...(routeGateways && { routeGateways }),
      ...(hasMtu ? { effectiveMtu: networkMtu(network, hosts) } : {}),
    };
  }

  endpoint({ listings: _listings, use: _use, ...endpoint }: EndpointEntry): EndpointView {
    const { state } = this.#view;
    const isLive = state.host(endpoint.host)?.state === 'up';
    const network = state.network(endpoint.networkId);
    const faults = this.#endpointFaults(endpoint);
    const addressLabelFault = this.options.allowances.labelFaultOf(endpoint.id);
    return {
      ...endpoint,
      ...(addressLabelFault !== undefined && { addressLabelFault }),
      aliases: [...endpoint.aliases, ...(endpoint.shared?.aliases ?? [])],
      network: network?.name ?? endpoint.networkId,
      state: isLive ? 'live' : 'suspended',
      ...(faults.length === 0 ? {} : { faults }),
    };
  }

  #brief(endpoint: EndpointEntry): BriefEndpoint {
    const { id, networkId, host, name, addresses, service, unready, shared, labels } = endpoint;
    const isKept = this.#view.state.endpoint(id) === undefined;
    const faults = isKept ? [] : this.#endpointFaults(endpoint).map(({ message }) => ({ message }));
    return {
      id,
      networkId,
      host,
      name,
      addresses,
      service,
      unready,
      sharedName: shared?.name,
      project: projectNameOf(endpoint),
      ports: labels[runtimePortsLabel] ?? labels[rootlessPortsLabel],
      ...(faults.length > 0 && { faults }),
      ...(isKept && { isKept }),
    };
  }

  #endpointFaults({ id, host, networkId }: Pick<EndpointEntry, 'id' | 'host' | 'networkId'>) {
    const ownVni = this.#view.state.network(networkId)?.vni;
    return this.#faultsOf(host)
      .filter(({ endpointId, vni = ownVni }) =>
        endpointId === undefined ? vni === ownVni : endpointId === id,
      )
      .map(({ code, message }) => ({ endpointId: id, code, message }));
  }

  #brokenPathsFrom({ id, state }: HostEntry): string[] {
    const paths = state === 'up' ? this.#roster.pathsFrom(id) : [];
    return paths
      .filter((path) => path.state !== 'ok' && this.#view.state.host(path.host)?.state === 'up')
      .map(({ host }) => host)
      .sort();
  }

  /** A host can lose a feature while it has endpoints: it may boot another kernel. */
  #missingFeatures(host: HostEntry): AgentFault[] {
    const { state } = this.#view;
    const networks = [...state.networksOf(host.id)].flatMap((id) => state.network(id) ?? []);
    return networks.flatMap((network) =>
      unmetNeeds(network, host).map((need) => {
        const { code, message } = featureMissing(network, need, [host]);
        return { vni: network.vni, code, message };
      }),
    );
  }

  #faultsOf(hostId: string): readonly AgentFault[] {
    const feed = this.options.feeds.feed(hostId);
    if (feed !== undefined) return feed.faults;
    // A host that is down has no feed. If it is too old, it cannot come back before its upgrade.
    const host = this.#view.state.host(hostId);
    if (host === undefined || !isTooOld(host)) return [];
    const { code, message } = hostTooOld(hostId);
    return [{ code, message }];
  }

  #named({ endpointId, vni, port, code, message, containers }: AgentFault): HostFault {
    const { state } = this.#view;
    const endpoint = endpointId === undefined ? undefined : state.endpoint(endpointId);
    const network =
      endpoint === undefined
        ? state.networks().find((each) => each.vni === vni)
        : state.network(endpoint.networkId);
    return { network: network?.name, endpoint: endpoint?.name, port, code, message, containers };
  }

  /** A quiet host only acknowledges its changes. */
  #programmed(hostId: string): number {
    const feed = this.options.feeds.feed(hostId);
    return feed?.agrees === true ? feed.programmed : (this.#roster.heard(hostId)?.programmed ?? 0);
  }

  #opinions() {
    return this.#roster.opinions(this.options.time.monotonicMs() - opinionMs);
  }

  #lease({ id, epoch, bootId }: HostEntry): HostView['lease'] {
    const { time, leaseMs: lastsMs, roster } = this.options;
    const grantedAt = roster.grantedAt(id);
    if (grantedAt === undefined) return undefined;
    const leftMs = Math.max(0, Math.ceil(grantedAt + lastsMs - time.monotonicMs()));
    const { state } = this.#view;
    const networks = [...state.networksOf(id)].flatMap((each) => state.network(each) ?? []);
    const fencing = networks.filter(({ onHostLoss }) => onHostLoss === 'fence');
    return { epoch, bootId, lastsMs, leftMs, fences: fencing.map(({ name }) => name).sort() };
  }
}
