// The DNS names of one network, built from the network's part of the share.
//
// - A name, hostname or alias that one endpoint has always resolves to it. With `--services auto`,
//   so does a service without addresses that has one backend.
// - Any other service, and a name that several endpoints have, resolves to the service's addresses,
//   or else to the endpoints that can serve.
// - Balancing is for clients. A container that has such a name itself gets its own address first,
//   so that it can listen on the name, and then all its peers, so that they can form a cluster.

import { append } from '@skein/basics';
import {
  cidr,
  contains,
  parsePrefixedAddress,
  reverseName,
  address,
  type Address,
  formatAddress,
} from '@skein/ip';
import { givenNames, isEnding, soleOwnerOf } from '@skein/share';

/** The fields of a network that matter for names. */
export interface NamedNetwork {
  readonly name: string;
  readonly subnets: readonly { readonly cidr: string; readonly gateway: string }[];
  readonly hasAutoServices?: true | undefined;
  readonly drainedHosts?: readonly string[] | undefined;
}

interface Names {
  readonly name: string;
  readonly aliases: readonly string[];
  readonly service?: string | undefined;
}

export interface NamedEndpoint extends Names {
  readonly host?: string;
  /** Its names resolve only if no other endpoint has them. */
  readonly isHostDown?: true | undefined;
  readonly hostname?: string | undefined;
  /** The service of a container of `compose run`. */
  readonly oneOffOf?: string | undefined;
  /** The original names. Elsewhere, characters that DNS labels don't allow are replaced by dashes. */
  readonly given?: Names | undefined;
  /** Why it cannot serve. Absent: it can. */
  readonly unready?: string | undefined;
  /** With prefix length. */
  readonly addresses: readonly string[];
  /** Only set on the endpoint's own host. */
  readonly sandbox?: { readonly netns: string } | undefined;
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

interface Asking {
  /** Increases with each query, so that the records of a service rotate. */
  readonly turn?: number;
  /** Clients outside the network must use names with the network, such as `db.web`. */
  readonly isOutside?: boolean;
  /** The sandbox of the client, if it is a container of this host. */
  readonly asker?: string | undefined;
  readonly local?: LocalNames | undefined;
}

export class Zone<Endpoint extends NamedEndpoint = NamedEndpoint> {
  readonly #endpoints = new Set<Endpoint>();
  /** Names and aliases, without the network's suffix. */
  readonly #names = new Map<string, Endpoint[]>();
  readonly #services = new Map<string, Endpoint[]>();
  readonly #ofDownHosts = new Map<string, Endpoint[]>();
  readonly #virtual = new Map<string, NamedService>();
  /** Names without the network's, by reverse name. Built at the first reverse query. */
  #pointers: ReadonlyMap<string, string> | null = null;
  /** By address without prefix length. Built at the first use. */
  #holders: ReadonlyMap<string, Endpoint> | null = null;
  /** The endpoints of this host, by their sandboxes. */
  readonly #sandboxes = new Map<string, Endpoint[]>();

  constructor(
    private readonly network: NamedNetwork,
    endpoints: Iterable<Endpoint>,
    services: Iterable<NamedService> = [],
    /** The targets of the network's records, by name. view.ts follows them. */
    readonly records = new Map<string, readonly string[]>(),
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
    for (const [names, name] of this.#entriesOf(endpoint)) append(names, name, endpoint);
  }

  remove(endpoint: Endpoint): void {
    if (!this.#endpoints.delete(endpoint)) return;
    this.#forget();
    for (const [names, name] of this.#entriesOf(endpoint)) remove(names, name, endpoint);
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
    return this.#sandboxes.get(netns) ?? [];
  }

  answer(
    question: { readonly name: string; readonly type: string },
    asking: Asking = {},
  ): ZoneAnswer {
    const { turn = 0, isOutside = false, local } = asking;
    const name = question.name.toLowerCase().replace(/\.$/, '');
    const network = local?.network ?? this.network.name;
    const suffix = [`.${network}`, `.${this.network.name}`].find((ending) => name.endsWith(ending));
    const whole = isOutside ? undefined : this.#resolveFor(name, asking);
    const addresses =
      whole ?? (suffix ? this.#resolveFor(name.slice(0, -suffix.length), asking) : undefined);
    if (addresses === undefined) {
      if (/\.(in-addr|ip6)\.arpa$/.test(name)) return this.#pointer(name, question.type, network);
      return { code: suffix !== undefined || !name.includes('.') ? 'absent' : 'foreign' };
    }
    const recordsOf = (some: readonly Address[]): ZoneRecord[] =>
      some.map(recordOf).filter(({ type }) => type === question.type || question.type === 'ANY');
    const own = recordsOf(addresses.own);
    const others = recordsOf(addresses.others).filter(({ data }) =>
      own.every((each) => each.data !== data),
    );
    const { idle } = addresses;
    return { code: 'found', records: [...own, ...rotated(others, turn)], ...(idle && { idle }) };
  }

  #forget(): void {
    this.#pointers = null;
    this.#holders = null;
  }

  /** Each name with the index that it belongs to. */
  *#entriesOf(endpoint: Endpoint): Generator<[Map<string, Endpoint[]>, string]> {
    const { name, aliases, service } = givenNames(endpoint);
    if (endpoint.isHostDown) {
      for (const each of new Set([name, ...aliases, service ?? name]))
        yield [this.#ofDownHosts, each];
      return;
    }
    if (endpoint.sandbox !== undefined) yield [this.#sandboxes, endpoint.sandbox.netns];
    yield [this.#names, name];
    for (const alias of aliases) yield [this.#names, alias];
    if (service !== undefined) yield [this.#services, service];
  }

  #resolveFor(asked: string, { asker, local }: Asking): Resolved | undefined {
    const name = this.#linked(asked, local) ?? asked;
    const ofClient = this.#sandboxes.get(asker ?? '') ?? [];
    const found = this.#resolveForMember(name, ofClient) ?? this.#resolve(name);
    if (found !== undefined) return { own: [], ...found };
    // A host is also down if only its agent has ended, and its containers then run on (P4).
    const last = this.#ofDownHosts.get(name);
    return last && { own: [], others: last.flatMap(addressesOf), idle: 'unready' };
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
    const indexes = [this.#names, this.#services];
    return [...new Set(indexes.flatMap((index) => index.get(name) ?? []))];
  }

  /** Returns the one endpoint to which the name leads, whatever its health. */
  #ownerOf(name: string): Endpoint | undefined {
    const [named, second] = this.#names.get(name) ?? [];
    if (named !== undefined && second === undefined && ownNameOf(named) === name) return named;
    const isUnbalanced = this.network.hasAutoServices && !this.#virtual.has(name);
    return soleOwnerOf(name, this.#bearersOf(name), isUnbalanced === true);
  }

  /** Compose also links the name of a service to one of its containers. That name still means the whole service. */
  #linked(name: string, local: LocalNames | undefined): string | undefined {
    const target = local?.links.find(({ alias }) => alias === name)?.target;
    const named = target === undefined ? undefined : this.#names.get(target);
    return named?.every((endpoint) => !hasName(endpoint, name)) ? target : undefined;
  }

  #isTaken(name: string): boolean {
    return this.#names.has(name) || this.#services.has(name);
  }

  #resolve(name: string): Omit<Resolved, 'own'> | undefined {
    const owner = this.#ownerOf(name);
    if (owner !== undefined) return { others: addressesOf(owner) };
    const service = this.#virtual.get(name);
    if (service !== undefined) {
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

  #named(name: string): readonly Endpoint[] | undefined {
    const named = this.#names.get(name) ?? [];
    // An endpoint's name takes precedence over a service.
    const isOwnName = named.some((endpoint) => ownNameOf(endpoint) === name);
    const backends = isOwnName ? [] : (this.#services.get(name) ?? []);
    if (named.length === 1 && backends.length === 0) return named;
    if (named.length + backends.length > 0) {
      return this.#undrained(serving([...new Set([...backends, ...named])], name));
    }
    if (!name.startsWith(tasksPrefix)) return undefined;
    const others = this.#services.get(name.slice(tasksPrefix.length));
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

function remove<Endpoint>(names: Map<string, Endpoint[]>, name: string, endpoint: Endpoint): void {
  const left = names.get(name)?.filter((each) => each !== endpoint) ?? [];
  if (left.length === 0) names.delete(name);
  else names.set(name, left);
}

const tasksPrefix = 'tasks.';

/**
 * Returns the endpoints that can serve. If none can, a container is still found by its own name.
 */
function serving<Endpoint extends NamedEndpoint>(
  endpoints: readonly Endpoint[],
  name: string,
): readonly Endpoint[] {
  const ready = endpoints.filter(({ unready }) => unready === undefined);
  if (ready.length > 0) return ready;
  return endpoints.filter((endpoint) => endpoint.name === name || ownNameOf(endpoint) === name);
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

function rotated(records: readonly ZoneRecord[], turn: number): readonly ZoneRecord[] {
  if (records.length < 2) return records;
  const first = turn % records.length;
  return [...records.slice(first), ...records.slice(0, first)];
}

function addressOfReverseName(name: string): Address | null {
  const labels = name.split('.').slice(0, -2).reverse();
  const isVersion4 = name.endsWith('.in-addr.arpa');
  const digits = labels.join('');
  const isWhole = isVersion4
    ? labels.length === 4 && labels.every((label) => /^(0|[1-9]\d{0,2})$/.test(label))
    : labels.length === 32 && labels.every((label) => /^[0-9a-f]$/.test(label));
  if (!isWhole) return null;
  if (isVersion4) {
    if (labels.some((label) => Number(label) > 255)) return null;
    return { family: 4, value: labels.reduce((sum, label) => (sum << 8n) | BigInt(label), 0n) };
  }
  return { family: 6, value: BigInt(`0x${digits}`) };
}
