// The DNS names of one network, built from the network's part of the share.
//
// - The name of a service or a container, and a hostname, mean those of one project: meaning.ts.
//   No name leads to a second copy (P16).
// - A name, hostname or alias that one endpoint has always resolves to it. With `--services auto`,
//   so does a service without addresses that has one backend.
// - Any other service, and a name that several endpoints have, resolves to the service's addresses,
//   or else to the endpoints that can serve.
// - Balancing is for clients. A container that has such a name itself gets its own address first,
//   so that it can listen on the name, and then all its peers, so that they can form a cluster.

import {
  address,
  cidr,
  contains,
  formatAddress,
  parseAddress,
  parsePrefixedAddress,
  reverseName,
  type Address,
} from '@skein/ip';
import { awaitsHealth, givenNames, isEnding, soleOwnerOf } from '@skein/share';
import { ownedNamesOf, ZoneIndex, type NamedEndpoint } from './zone-index';
import { meaningOf, type Meaning } from './meaning';
import { ownNamesOf, StoppedNames, type NameOwner } from './stopped-names';

/** The fields of a network that matter for names. */
export interface NamedNetwork {
  readonly name: string;
  readonly subnets: readonly { readonly cidr: string; readonly gateway: string }[];
  readonly hasAutoServices?: true | undefined;
  readonly drainedHosts?: readonly string[] | undefined;
}

/** A service that has addresses. They are without prefix lengths. */
export interface NamedService {
  readonly name: string;
  readonly addresses: readonly string[];
  /** The addresses of the backends that get new connections. */
  readonly serving: readonly string[];
  /** The name means whoever passes its check, also to the other containers that have it. */
  readonly isRole?: true | undefined;
}

export type AnswerType = 'A' | 'AAAA' | 'PTR';

export interface ZoneRecord {
  readonly type: AnswerType;
  readonly data: string;
}

/**
 * `nameUnknown`: an unused address of this network, which no other server knows either. `absent`: could be a name of
 * this network, but another server may know it, like `go.dev` if the network is called `dev`. `foreign`: not a name
 * of this network.
 */
export type ZoneAnswer =
  | { readonly code: 'found'; readonly records: readonly ZoneRecord[]; readonly idle?: Idle }
  | { readonly code: 'nameUnknown' | 'absent' | 'foreign' };

/** Why a name leads to no container. `unready`: none of its containers can serve. `vacant`: it is a service without any container. */
export type Idle = 'unready' | 'vacant';

interface Resolved {
  /** The addresses of the client, if it has the name. */
  readonly own: readonly Address[];
  readonly others: readonly Address[];
  readonly idle?: Idle | undefined;
}

/** Names that only one Docker container has for a network. In lower case. */
export interface LocalNames {
  /** Docker's name of the network, such as `shop_default`. */
  readonly network?: string | undefined;
  /** From `--link`: another name for the container `target`. */
  readonly links: readonly { readonly alias: string; readonly target: string }[];
}

export interface Asking {
  /** Increases with each query, so that the records of a service rotate. */
  readonly rotation?: number;
  /** Clients outside the network must use names with the network, such as `db.web`. */
  readonly isOutside?: boolean;
  /** The sandbox of the client, if it is a container of this host. */
  readonly asker?: string | undefined;
  readonly local?: LocalNames | undefined;
}

export class Zone<Endpoint extends NamedEndpoint = NamedEndpoint> {
  readonly #endpoints = new Set<Endpoint>();
  readonly #index = new ZoneIndex<Endpoint>();
  readonly #virtual = new Map<string, NamedService>();
  /** Names without the network's, by reverse name. Built at the first reverse query. */
  #pointers: ReadonlyMap<string, string> | null = null;
  /** By address without prefix length. Built at the first use. */
  #holders: ReadonlyMap<string, Endpoint> | null = null;

  constructor(
    private readonly network: NamedNetwork,
    endpoints: Iterable<Endpoint>,
    services: Iterable<NamedService> = [],
    /** The targets of the network's records, by name. view.ts follows them. */
    readonly records = new Map<string, readonly string[]>(),
    readonly stopped = new StoppedNames(),
  ) {
    for (const endpoint of endpoints) this.add(endpoint);
    for (const service of services) this.putService(service);
  }

  get name(): string {
    return this.network.name;
  }

  get services(): Iterable<NamedService> {
    return this.#virtual.values();
  }

  putService(service: NamedService): void {
    const { name, addresses } = service;
    if (this.#virtual.get(name)?.addresses.join() !== addresses.join()) this.#pointers = null;
    this.#virtual.set(name, service);
  }

  removeService(name: string): void {
    this.#pointers = null;
    this.#virtual.delete(name);
  }

  add(endpoint: Endpoint): void {
    if (this.#endpoints.has(endpoint)) return;
    this.#endpoints.add(endpoint);
    this.#forget();
    this.#index.add(endpoint);
  }

  remove(endpoint: Endpoint): void {
    if (!this.#endpoints.delete(endpoint)) return;
    this.#forget();
    this.#index.remove(endpoint);
  }

  /** The endpoint with this address, given in canonical text. */
  holderOf(text: string): Endpoint | undefined {
    this.#holders ??= new Map(
      [...this.#endpoints].flatMap((endpoint) =>
        addressesOf(endpoint).map((own): [string, Endpoint] => [formatAddress(own), endpoint]),
      ),
    );
    return this.#holders.get(text);
  }

  /** Whether the address is in a subnet of this network. */
  contains(own: Address): boolean {
    return this.network.subnets.some((subnet) => contains(cidr(subnet.cidr), own));
  }

  /** Returns the sandbox's endpoints on this network. */
  endpointsIn(netns: string): readonly Endpoint[] {
    return this.#index.sandboxes.get(netns) ?? [];
  }

  withShortName(name: string): readonly Endpoint[] {
    return this.#index.shortNames.get(name) ?? [];
  }

  answer(
    question: { readonly name: string; readonly type: string },
    asking: Asking = {},
  ): ZoneAnswer {
    const { rotation = 0, local } = asking;
    const name = question.name.toLowerCase().replace(/\.$/, '');
    const readings = this.readingsOf(name, asking);
    let addresses: Resolved | undefined;
    for (const reading of readings) addresses ??= this.#resolveFor(reading, asking);
    if (addresses === undefined) {
      const network = local?.network ?? this.network.name;
      if (/\.(in-addr|ip6)\.arpa$/.test(name)) return this.#pointer(name, question.type, network);
      const hasSuffix = readings.some((reading) => reading !== name);
      return { code: hasSuffix || !name.includes('.') ? 'absent' : 'foreign' };
    }
    const recordsOf = (some: readonly Address[]): ZoneRecord[] =>
      some.map(recordOf).filter(({ type }) => type === question.type || question.type === 'ANY');
    const own = recordsOf(addresses.own);
    const others = recordsOf(addresses.others).filter(({ data }) =>
      own.every((each) => each.data !== data),
    );
    const { idle } = addresses;
    return {
      code: 'found',
      records: [...own, ...rotated(others, rotation)],
      ...(idle && { idle }),
    };
  }

  /** Returns the containers that have the name, also if it does not lead to them now. */
  ownersOf(name: string, asking: Asking): NameOwner[] {
    const { names, services, owners, ofDownHosts, secondCopies } = this.#index;
    return this.readingsOf(name, asking).flatMap((reading) => {
      const short = reading.startsWith(tasksPrefix) ? reading.slice(tasksPrefix.length) : reading;
      const indexes = [names, services, owners, ofDownHosts, secondCopies];
      const endpoints = indexes.flatMap((index) => index.get(short) ?? []);
      return [...endpoints.map(ownedNamesOf), ...this.stopped.ownersOf(short)];
    });
  }

  #forget(): void {
    this.#pointers = null;
    this.#holders = null;
  }

  /** Returns the name, and the name without the network's if it ends with that. */
  readingsOf(name: string, { isOutside, local }: Asking): string[] {
    const networks = [local?.network ?? this.network.name, this.network.name];
    const network = networks.find((ending) => name.endsWith(`.${ending}`));
    const short = network === undefined ? [] : [name.slice(0, -network.length - 1)];
    return isOutside ? short : [name, ...short];
  }

  #resolveFor(asked: string, { asker, local }: Asking): Resolved | undefined {
    const linked = this.#linked(asked, local) ?? asked;
    const ofClient = this.endpointsIn(asker ?? '');
    const prefix = !this.#isTaken(linked) && linked.startsWith(tasksPrefix) ? tasksPrefix : '';
    const meant = this.#meant(linked.slice(prefix.length), ofClient[0]?.project);
    const { service } = meant;
    if (meant.isExclusive) return this.#resolveInProject(service, meant.project, ofClient);
    const name = `${prefix}${service}`;
    const found = this.#resolveForMember(name, ofClient) ?? this.#resolve(name);
    if (found !== undefined) return { own: [], ...found };
    // A host is also down if only its agent has ended, and its containers then run on (P4).
    const last = this.#index.ofDownHosts.get(name);
    return last && { own: [], others: last.flatMap(addressesOf), idle: 'unready' };
  }

  #meant(name: string, ownProject: string | undefined): Meaning {
    const { owners, names, ofDownHosts } = this.#index;
    const running = (owners.get(name) ?? []).map(ownedNamesOf);
    const idle = this.stopped.ownersOf(name);
    const stopped = idle.filter((own) => ownNamesOf(own).includes(name));
    return meaningOf(name, ownProject, {
      owners: [...running, ...stopped],
      aliasBearers: () => (names.get(name) ?? []).map(ownedNamesOf),
      idleBearers: () => [...idle, ...(ofDownHosts.get(name) ?? []).map(ownedNamesOf)],
      bearersOf: (service) => this.#allWith(service).map(ownedNamesOf),
    });
  }

  /** For a service whose name containers outside of its project have too. */
  #resolveInProject(
    service: string,
    project: string | undefined,
    ofClient: readonly Endpoint[],
  ): Resolved | undefined {
    const members = this.#allWith(service).filter((endpoint) => endpoint.project === project);
    if (members.length === 0) return undefined;
    const own = ofClient.filter((endpoint) => members.includes(endpoint)).flatMap(addressesOf);
    const reached = members.length === 1 ? members : serving(members, service);
    const texts = members.flatMap(addressesOf).map(formatAddress);
    const virtual = this.#virtual.get(service);
    const isOfProject = own.length === 0 && virtual?.serving.every((text) => texts.includes(text));
    if (virtual && isOfProject)
      return { own, others: virtual.addresses.map((text) => address(text)) };
    return { own, others: reached.flatMap(addressesOf) };
  }

  /** Like `#bearersOf`, with the endpoints of hosts that are down. */
  #allWith(name: string): Endpoint[] {
    return [...this.#bearersOf(name), ...(this.#index.ofDownHosts.get(name) ?? [])];
  }

  /** Undefined unless the client has the name itself. */
  #resolveForMember(name: string, ofClient: readonly Endpoint[]): Resolved | undefined {
    const isTasks = !this.#isTaken(name) && name.startsWith(tasksPrefix);
    const service = isTasks ? name.slice(tasksPrefix.length) : name;
    if (this.#virtual.get(service)?.isRole) return undefined;
    const bearers = this.#bearersOf(service);
    const own = ofClient.filter((endpoint) => bearers.includes(endpoint));
    if (own.length === 0) return undefined;
    const owner = this.#ownerOf(name);
    const peers = owner === undefined ? bearers.filter((peer) => !isEnding(peer)) : [owner];
    return { own: isTasks ? [] : own.flatMap(addressesOf), others: peers.flatMap(addressesOf) };
  }

  /** Returns all endpoints that have the name in any way. */
  #bearersOf(name: string): readonly Endpoint[] {
    const indexes = [this.#index.names, this.#index.services];
    return [...new Set(indexes.flatMap((index) => index.get(name) ?? []))];
  }

  /** Returns the one endpoint to which the name leads, whatever its health. */
  #ownerOf(name: string): Endpoint | undefined {
    const [named, second] = this.#index.names.get(name) ?? [];
    const isOwnName = named !== undefined && second === undefined && ownNameOf(named) === name;
    if (isOwnName && !(named.wantsAddress && this.#virtual.has(name))) return named;
    const isUnbalanced = this.network.hasAutoServices && !this.#virtual.has(name);
    return soleOwnerOf(name, this.#bearersOf(name), isUnbalanced === true);
  }

  /** Compose also links the name of a service to one of its containers. That name still means the whole service. */
  #linked(name: string, local: LocalNames | undefined): string | undefined {
    const target = local?.links.find(({ alias }) => alias === name)?.target;
    const named = target === undefined ? undefined : this.#index.names.get(target);
    return named?.every((endpoint) => !hasName(endpoint, name)) ? target : undefined;
  }

  #isTaken(name: string): boolean {
    return this.#index.names.has(name) || this.#index.services.has(name);
  }

  #resolve(name: string): Omit<Resolved, 'own'> | undefined {
    const owner = this.#ownerOf(name);
    if (owner !== undefined) return { others: addressesOf(owner) };
    const service = this.#virtual.get(name);
    if (service !== undefined && !this.#isAbsentMember(name)) {
      const others = service.addresses.map((text) => address(text));
      if (service.serving.length > 0) return { others };
      return { others, idle: this.#isTaken(service.name) ? 'unready' : 'vacant' };
    }
    const isTasks = !this.#isTaken(name) && name.startsWith(tasksPrefix);
    const tasks = isTasks ? this.#virtual.get(name.slice(tasksPrefix.length)) : undefined;
    const others =
      tasks?.serving.map((text) => address(text)) ?? this.#named(name)?.flatMap(addressesOf);
    return others && { others, idle: others.length === 0 ? 'unready' : undefined };
  }

  /**
   * Whether the name is the hostname of containers that do not run. It will resolve to the one that
   * starts, so the service's address would give its peers a second address for the same member.
   */
  #isAbsentMember(name: string): boolean {
    if (this.#bearersOf(name).some(({ unready }) => unready !== 'stopped')) return false;
    const owners = [...this.#allWith(name), ...this.stopped.ownersOf(name)];
    return owners.length > 0 && owners.every(({ hostname }) => hostname === name);
  }

  #named(name: string): readonly Endpoint[] | undefined {
    const named = this.#index.names.get(name) ?? [];
    // An endpoint's name takes precedence over a service.
    const isOwnName = named.some((endpoint) => ownNameOf(endpoint) === name);
    const backends = isOwnName ? [] : (this.#index.services.get(name) ?? []);
    if (named.length === 1 && backends.length === 0) return named;
    if (named.length + backends.length > 0) {
      return this.#undrained(serving([...new Set([...backends, ...named])], name));
    }
    if (!name.startsWith(tasksPrefix)) return undefined;
    const others = this.#index.services.get(name.slice(tasksPrefix.length));
    return others && this.#undrained(serving(others, name));
  }

  /** Those of drained hosts stay if they are the last ones. */
  #undrained(endpoints: readonly Endpoint[]): readonly Endpoint[] {
    const { drainedHosts } = this.network;
    if (drainedHosts === undefined) return endpoints;
    const others = endpoints.filter(({ host = '' }) => !drainedHosts.includes(host));
    return others.length > 0 ? others : endpoints;
  }

  #pointer(name: string, type: string, network: string): ZoneAnswer {
    this.#pointers ??= pointersOf(this.network, this.#endpoints, this.services);
    const known = this.#pointers.get(name);
    if (known !== undefined) {
      const isAsked = type === 'PTR' || type === 'ANY';
      return {
        code: 'found',
        records: isAsked ? [{ type: 'PTR', data: `${known}.${network}` }] : [],
      };
    }
    const asked = addressOfReverseName(name);
    return { code: asked !== null && this.contains(asked) ? 'nameUnknown' : 'foreign' };
  }
}

const tasksPrefix = 'tasks.';

/**
 * Returns the endpoints that can serve. If none can, those that run take their place, and any
 * container is still found by its own name.
 */
function serving<Endpoint extends NamedEndpoint>(
  endpoints: readonly Endpoint[],
  name: string,
): readonly Endpoint[] {
  const ready = endpoints.filter(({ unready }) => unready === undefined);
  if (ready.length > 0) return ready;
  return endpoints.filter(
    (endpoint) => awaitsHealth(endpoint) || endpoint.name === name || ownNameOf(endpoint) === name,
  );
}

function hasName(endpoint: NamedEndpoint, wanted: string): boolean {
  const { name, aliases, service } = givenNames(endpoint);
  return name === wanted || service === wanted || aliases.includes(wanted);
}

function ownNameOf(endpoint: NamedEndpoint): string {
  return givenNames(endpoint).name;
}

function addressesOf(endpoint: NamedEndpoint): Address[] {
  return endpoint.addresses.flatMap((text) => {
    const parsed = parsePrefixedAddress(text);
    return parsed.ok ? [parsed.value.address] : [];
  });
}

function pointersOf(
  network: NamedNetwork,
  endpoints: Iterable<NamedEndpoint>,
  services: Iterable<NamedService>,
): Map<string, string> {
  const pointers = new Map<string, string>();
  for (const { gateway } of network.subnets) {
    pointers.set(reverseName(address(gateway)), 'gateway');
  }
  for (const endpoint of endpoints) {
    const name = ownNameOf(endpoint);
    for (const own of addressesOf(endpoint)) pointers.set(reverseName(own), name);
  }
  for (const { name, addresses } of services) {
    for (const own of addresses) pointers.set(reverseName(address(own)), name);
  }
  return pointers;
}

function recordOf(of: Address): ZoneRecord {
  return { type: of.family === 4 ? 'A' : 'AAAA', data: formatAddress(of) };
}

function rotated(records: readonly ZoneRecord[], rotation: number): readonly ZoneRecord[] {
  if (records.length < 2) return records;
  const first = rotation % records.length;
  return [...records.slice(first), ...records.slice(0, first)];
}

function addressOfReverseName(name: string): Address | null {
  const labels = name.split('.').slice(0, -2).reverse();
  if (name.endsWith('.in-addr.arpa')) {
    const parsed = parseAddress(labels.join('.'));
    return parsed.ok && parsed.value.family === 4 ? parsed.value : null;
  }
  const isWhole = labels.length === 32 && labels.every((label) => /^[0-9a-f]$/.test(label));
  return isWhole ? { family: 6, value: BigInt(`0x${labels.join('')}`) } : null;
}
