// One service in the committed state: its records, the endpoints that imply it, and what shares contain of it.

import { withoutPrefix } from '@skein/ip';
import {
  allNamesOf,
  backendEndpoints,
  backendStates,
  backendsToReset,
  type ServiceBackend,
} from './backends';
import { projectOf } from './compose-labels';
import { ownershipOf, withoutOtherOwners } from './name-owners';
import { isSecondCopy } from './stored-placement';
import { hashService, zeroHash, type Hash } from '../digest';
import type { EndpointFact, Facts, HostFact } from '../facts';
import type { SharedService } from '../item-schemas';
import { serviceId } from '../facts';
import type { HostOptions } from '../host-options';
import { sharedBackend } from '../items';
import { stampOf } from '../stamp';
import type { SharedPort } from './published-port';
import { labeledService } from './service-labels';
import type { ServiceOptions } from './service-options';
import { bearerOf, hasNoAddressWish, needsAddresses } from './address-rule';

/** Twice the limit of a service, for a redeploy. It keeps an item smaller than a message. */
const maxSharedBackends = 2_000;

/** What the state around a service knows. */
export interface Surroundings<Endpoint> {
  network(id: string): HostOptions | undefined;
  holderOf(networkId: string, name: string): Endpoint | undefined;
  keptOf(networkId: string): ReadonlyMap<string, Endpoint>;
  servicesOf(
    networkId: string,
  ): ReadonlyMap<string, { readonly members: ReadonlyMap<string, Endpoint> }>;
  host(id: string): HostFact | undefined;
  selectorsOf(endpoint: Endpoint): string[] | undefined;
}

export class ServiceState<Of extends Facts = Facts> {
  readonly id: string;
  record: Of['service'] | undefined;
  published: Of['ports'] | undefined;
  /** The endpoints that imply it, by id. */
  readonly members = new Map<string, Of['endpoint']>();
  /** The item without ports. Absent unless it is balanced. */
  shared: SharedService | undefined;
  hash: Hash = zeroHash;
  /** The hosts whose records the item depends on. */
  sources: ReadonlySet<string> = new Set();
  /**
   * The hosts of the item's backends. With published ports, also the hosts that can start a backend
   * without a manager (P12): those with a stopped one, or with a spare.
   */
  backendHosts: ReadonlySet<string> = new Set();
  /** The ports that each host accepts. Invariant: no list is empty. */
  readonly accepted = new Map<string, SharedPort[]>();

  constructor(
    readonly networkId: string,
    readonly name: string,
    private readonly around: Surroundings<Of['endpoint']>,
  ) {
    this.id = serviceId(networkId, name);
  }

  /** It has addresses, former addresses or published ports. */
  get isBalanced(): boolean {
    return this.#hasAnyAddress || (this.published?.ports.length ?? 0) > 0;
  }

  get #hasAnyAddress(): boolean {
    const { addresses = [], formerAddresses = [] } = this.record ?? {};
    return addresses.length + formerAddresses.length > 0;
  }

  get isEmpty(): boolean {
    return this.record === undefined && this.published === undefined && this.members.size === 0;
  }

  /** Whether the service should have addresses in a network with this option `services`. */
  needsAddresses(mode: HostOptions['services']): boolean {
    const { networkId, name, record, members, around } = this;
    if (record === undefined && members.size === 0) return false;
    const holder = around.holderOf(networkId, name);
    return needsAddresses(mode, {
      name,
      record,
      bearers: () =>
        [...members.values(), ...(holder && !members.has(holder.id) ? [holder] : [])].map(bearerOf),
      isHostDown: (id) => around.host(id)?.state !== 'up',
    });
  }

  /** The options in effect, and the backends, sorted by their ids, with second copies last. */
  describe(): {
    options: ServiceOptions | undefined;
    isRole: boolean;
    isAutomatic: boolean;
    backends: ServiceBackend<Of['endpoint']>[];
  } {
    const { name, isBalanced } = this;
    const { project, service: asked } = this.#onlyOf() ?? {};
    const all = this.endpointsOf(asked);
    const ofProject = all.filter(
      (endpoint) => project === undefined || projectOf(endpoint) === project,
    );
    const seconds = ofProject.filter(isSecondCopy);
    const serving = ofProject.filter((endpoint) => !isSecondCopy(endpoint));
    const stopped = () =>
      project === undefined ? this.around.keptOf(this.networkId).values() : [];
    const endpoints = withoutOtherOwners(asked ?? name, serving, ownershipOf, stopped);
    // Among backends that differ, the newest decides, so that a redeploy changes the options.
    const byAge = endpoints.toSorted((a, b) => (a.created?.at ?? 0) - (b.created?.at ?? 0));
    const { isRole, options: labeled } = labeledService(
      byAge.map(({ labels }) => labels),
      asked ?? name,
    );
    const merged = { ...labeled, ...this.record?.options };
    const options = Object.keys(merged).length === 0 ? undefined : merged;
    const isAutomatic = this.#isAutomatic(all);
    const service = { name, options, isBalanced, isRole, isAutomatic };
    const backends = backendStates(service, endpoints, (id) => this.around.host(id));
    for (const endpoint of seconds)
      backends.push({ endpoint, state: 'gone', reason: 'second_copy' });
    return { options, isRole, isAutomatic, backends };
  }

  /** Whether `--services auto` has given it addresses that no label or command has asked for. */
  #isAutomatic(endpoints: readonly Of['endpoint'][]): boolean {
    const { networkId, name, record, around } = this;
    if (!this.#hasAnyAddress || record?.options?.hasAddress !== undefined) return false;
    return around.network(networkId)?.services === 'auto' && hasNoAddressWish(endpoints, name);
  }

  /** Invariant (P13): the port of a label leads only to containers of the project that has asked for it. */
  #onlyOf(): SharedService['onlyOf'] {
    const { project, ofService: service = this.name } =
      this.published?.ports.find((port) => port.project !== undefined) ?? {};
    return project === undefined ? undefined : { project, service };
  }

  /** The endpoints of all projects that this service has, or the one with another name. */
  endpointsOf(name = this.name): Of['endpoint'][] {
    const { networkId, around, isBalanced } = this;
    const other = name === this.name ? undefined : around.servicesOf(networkId).get(name);
    const members = [...this.members.values(), ...(other?.members.values() ?? [])];
    const holder = around.holderOf(networkId, name);
    return backendEndpoints({ name, members, holder, isBalanced });
  }

  /** The stopped containers that are backends again when they start. */
  stoppedBackends(): Of['endpoint'][] {
    const { project, service = this.name } = this.#onlyOf() ?? {};
    return [...this.around.keptOf(this.networkId).values()].filter(
      (endpoint) =>
        endpoint.keptAs !== 'spare' &&
        allNamesOf(endpoint).includes(service) &&
        (project === undefined || projectOf(endpoint) === project),
    );
  }

  /** Derives the item again. */
  refresh(): void {
    const described = this.isBalanced ? this.describe() : undefined;
    const { options: all = {}, isRole, isAutomatic, backends = [] } = described ?? {};
    // The item has fields of its own for these two.
    const { hasAddress: _, resetsOnFailure, ...options } = all;
    const { id, networkId, name } = this;
    const addresses = this.record?.addresses ?? [];
    // A host without the feature `ports` drops what a publishing host sends to its containers.
    const usable = backends.filter(
      ({ endpoint }) =>
        this.#hasAnyAddress || this.around.host(endpoint.host)?.features?.includes('ports'),
    );
    const chosen = withinLimit(usable.filter(({ reason }) => reason !== 'second_copy'));
    const listed = chosen.map(({ endpoint, state }) =>
      sharedBackend(endpoint, state, this.published && this.around.selectorsOf(endpoint)),
    );
    const item: SharedService = { id, networkId, name, addresses, backends: listed };
    if (this.record?.formerAddresses) item.formerAddresses = this.record.formerAddresses;
    if (Object.keys(options).length > 0) item.options = options;
    if (isRole) item.isRole = true;
    if (isAutomatic) item.isAutomatic = true;
    const unready = chosen.flatMap(({ endpoint }) =>
      endpoint.unready ? [[endpoint.id, endpoint.unready] as const] : [],
    );
    if (unready.length > 0) item.unready = Object.fromEntries(unready);
    if (resetsOnFailure && options.check)
      item.toReset = backendsToReset(name, chosen).map((each) => each.id);
    const kept = this.published ? [...this.around.keptOf(networkId).values()] : [];
    const onlyOf = this.#onlyOf();
    const stopped = kept.filter((endpoint) =>
      allNamesOf(endpoint).includes(onlyOf?.service ?? name),
    );
    const spares = kept.filter(({ keptAs }) => keptAs === 'spare');
    this.backendHosts = new Set([...listed, ...stopped, ...spares].map(({ host }) => host));
    const hosts = this.published && { backendHosts: [...this.backendHosts].sort() };
    this.shared = this.isBalanced ? { ...item, ...hosts, ...(onlyOf && { onlyOf }) } : undefined;
    const standby = chosen.flatMap(({ endpoint, isStandby }) => (isStandby ? endpoint.id : []));
    if (this.shared && standby.length > 0) this.shared.standby = standby;
    const granted = [
      ...chosen.flatMap(({ endpoint }) => (endpoint.use ? endpoint : [])),
      ...stopped,
    ];
    if (this.shared && this.published && granted.length > 0) this.shared.grants = grantsOf(granted);
    this.hash = this.shared === undefined ? zeroHash : hashService(this.shared);
    this.sources = new Set(backends.map(({ endpoint }) => endpoint.host));
  }

  /** The item as this host gets it. */
  sharedWith(hostId: string): SharedService | undefined {
    const ports = this.accepted.get(hostId);
    return this.shared && ports ? { ...this.shared, ports } : this.shared;
  }
}

/** A host that only publishes the service gets no endpoints, but must order their uses too. */
function grantsOf(endpoints: readonly EndpointFact[]): SharedService['grants'] {
  const grants = endpoints.slice(0, maxSharedBackends).map((endpoint) => {
    const [address = ''] = endpoint.addresses;
    return [withoutPrefix(address), { host: endpoint.host, use: stampOf(endpoint) }] as const;
  });
  return Object.fromEntries(grants);
}

/** Leaves out those that do not serve first. */
function withinLimit<Backend extends ServiceBackend>(
  backends: readonly Backend[],
): readonly Backend[] {
  if (backends.length <= maxSharedBackends) return backends;
  const ranked = backends.toSorted((a, b) => Number(!!a.reason) - Number(!!b.reason));
  const kept = new Set(ranked.slice(0, maxSharedBackends));
  return backends.filter((backend) => kept.has(backend));
}
