// The resolvers of this host, and which names each client gets: one resolver in each network's namespace, one in each Docker container,
// and one in the host's own namespace. Runs in the resolver process.

import { existsSync, statSync } from 'node:fs';
import type { ShareEndpoint, ShareNetwork } from '@skein/contracts';
import { address, formatAddress, parseAddress } from '@skein/ip';
import {
  resolverAddress,
  resolverPrefix,
  Zone,
  type LocalNames,
  type ResolverStatus,
  type View,
} from '@skein/names';
import { changeLoopbackAddress, type Libc } from '@skein/netlink';
import { isUplinkAddress } from '@skein/dataplane';
import { ContainerUpstream } from './container-upstream';
import { FormerNames } from './former-names';
import { Forwarder, type Via } from './forwarder';
import { NameserversFile } from './nameservers-file';
import { Resolver, resolverPort } from './resolver';
import type { ResolverChange, ResolverSettings, Sandbox } from './resolver-protocol';
import { Responder, type Upstream } from './responder';
import { SandboxResolver } from './sandbox-resolver';

export interface NameServiceOptions {
  readonly settings: ResolverSettings;
  readonly libc: Libc;
  readonly warn: (facts: object, message: string) => void;
}

const ownNetns = '/proc/self/ns/net';
/** The servers that systemd-resolved asks for names outside of Skein's networks. */
const resolvedServers = '/run/systemd/resolve/resolv.conf';

/** A namespace with sockets on port 53. */
interface Place {
  readonly path: string;
  resolver: Resolver | null;
  /** Why it is not open. */
  fault: string | null;
}

interface Entry extends Place {
  network: ShareNetwork;
  zone: Zone<ShareEndpoint>;
  /** By id. */
  readonly endpoints: Map<string, ShareEndpoint>;
  isWanted: boolean;
  /** Of the namespace that has the sockets. */
  inode: number | undefined;
}

/** A Docker container in one of its networks. */
interface Attachment {
  readonly entry: Entry;
  readonly endpoint: ShareEndpoint | undefined;
  readonly names: LocalNames | undefined;
}

export class NameService {
  readonly #options: NameServiceOptions;
  /** By namespace. */
  readonly #entries = new Map<string, Entry>();
  /** By key. */
  readonly #sandboxes = new Map<string, SandboxResolver>();
  /** Of Podman's containers, by their namespaces. */
  readonly #containerUpstreams = new Map<string, ContainerUpstream>();
  readonly #host: Place = { path: ownNetns, resolver: null, fault: null };
  readonly #responder = new Responder();
  readonly #formerNames = new FormerNames();
  /** The host's own name servers. */
  readonly #upstream: Upstream;
  /** For queries through an uplink. They come from systemd-resolved, which would send them here again. */
  readonly #beyondResolved: Upstream;

  constructor(options: NameServiceOptions) {
    this.#options = options;
    const file = new NameserversFile(options.settings.resolvConf);
    this.#upstream = new Forwarder({ servers: () => file.servers() });
    const beyond = new NameserversFile(resolvedServers);
    this.#beyondResolved = new Forwarder({ servers: () => beyond.servers() });
  }

  /** Whether no container can depend on it. */
  get isIdle(): boolean {
    const all = [...this.#entries.values(), this.#host, ...this.#sandboxes.values()];
    return all.every(({ resolver }) => resolver === null);
  }

  status(): Pick<ResolverStatus, 'faults' | 'engineEndpoints'> {
    const faults = [...this.#entries.values()].flatMap(({ network, fault }) =>
      fault === null ? [] : `network ${network.name}: ${fault}`,
    );
    if (this.#host.fault !== null) faults.push(`the host: ${this.#host.fault}`);
    const endpoints = [...this.#sandboxes.values()].flatMap(({ sandbox, fault }) =>
      sandbox.endpoints.map(({ engineId }) => [engineId, fault] as const),
    );
    return { faults, engineEndpoints: Object.fromEntries(endpoints) };
  }

  apply(change: ResolverChange): void {
    if (change.kind === 'network') this.#putNetwork(change);
    else if (change.kind === 'names') this.#changeNames(change);
    else if (change.kind === 'services') this.#changeServices(change);
    else if (change.kind === 'sockets') this.#setWanted(change.netns, change.isOpen);
    else if (change.kind === 'sandbox') this.#putSandbox(change.sandbox, change.isJoining);
    else if (change.kind === 'servers') this.#putServers(change.netns, change.servers);
    else if (change.kind === 'keepNetworks') keepOnly(this.#entries, change.kept, closePlace);
    else keepOnly(this.#sandboxes, change.kept, (sandbox) => sandbox.close());
  }

  /** Opens resolvers after a failure, and closes those in deleted namespaces, which their sockets would keep alive. */
  check(): void {
    for (const entry of this.#entries.values()) this.#checkNetwork(entry);
    for (const sandbox of this.#sandboxes.values()) sandbox.check();
    this.openHost();
  }

  /** For the host itself, and for containers without a Skein network whose engine has the resolver's address in its settings. */
  openHost(): void {
    if (!this.#options.settings.hostResolver || this.#host.resolver?.isOpen === true) return;
    this.#open(this.#host, () => {
      changeLoopbackAddress(this.#options.libc, 'put', resolverPrefix);
      return this.#resolverAt(ownNetns, [resolverAddress], (from) => this.#viewOfHost(from));
    });
  }

  /** Another process has opened all sockets too. It gets all datagrams, but would share the connections. */
  retire(): void {
    const all = [...this.#entries.values(), this.#host, ...this.#sandboxes.values()];
    for (const { resolver } of all) resolver?.stopAccepting();
  }

  /** Removes what would outlast the process. */
  close(): void {
    for (const sandbox of this.#sandboxes.values()) sandbox.close();
    if (this.#host.resolver === null) return;
    changeLoopbackAddress(this.#options.libc, 'remove', resolverPrefix);
  }

  #putNetwork({ netns, path, network }: Extract<ResolverChange, { kind: 'network' }>): void {
    const entry = this.#entries.get(netns);
    if (entry === undefined) {
      const closed = { resolver: null, fault: null, isWanted: false, inode: undefined };
      const zone = new Zone<ShareEndpoint>(network, []);
      this.#entries.set(netns, { path, network, zone, endpoints: new Map(), ...closed });
      return;
    }
    const isSame = entry.network.id === network.id;
    if (!isSame) entry.endpoints.clear();
    if (addressesOf(entry.network).join() !== addressesOf(network).join()) closePlace(entry);
    entry.network = network;
    entry.zone = new Zone(network, entry.endpoints.values(), isSame ? entry.zone.services : []);
    this.#checkNetwork(entry);
  }

  #changeNames({ netns, put, removed }: Extract<ResolverChange, { kind: 'names' }>): void {
    const entry = this.#entries.get(netns);
    if (entry === undefined) return;
    const { endpoints } = entry;
    for (const endpoint of put) {
      const known = endpoints.get(endpoint.id);
      if (known !== undefined) this.#formerNames.note(known, endpoint);
    }
    if (removed === 'others') {
      endpoints.clear();
      entry.zone = new Zone<ShareEndpoint>(entry.network, [], entry.zone.services);
    }
    for (const id of removed === 'others' ? [] : [...removed, ...put.map((each) => each.id)]) {
      const known = endpoints.get(id);
      if (known !== undefined) entry.zone.remove(known);
      endpoints.delete(id);
    }
    for (const endpoint of put) {
      endpoints.set(endpoint.id, endpoint);
      entry.zone.add(endpoint);
    }
  }

  #changeServices({ netns, put, removed }: Extract<ResolverChange, { kind: 'services' }>): void {
    const zone = this.#entries.get(netns)?.zone;
    if (zone === undefined) return;
    const gone = removed === 'others' ? [...zone.services].map(({ name }) => name) : removed;
    for (const name of gone) zone.removeService(name);
    for (const service of put) zone.putService(service);
  }

  #setWanted(netns: string, isWanted: boolean): void {
    const entry = this.#entries.get(netns);
    if (entry === undefined) return;
    entry.isWanted = isWanted;
    this.#checkNetwork(entry);
  }

  #checkNetwork(entry: Entry): void {
    const inode = statSync(entry.path, { throwIfNoEntry: false })?.ino;
    if (entry.isWanted && entry.resolver?.isOpen === true && inode === entry.inode) return;
    closePlace(entry);
    entry.inode = inode;
    if (!entry.isWanted) return;
    this.#open(entry, () =>
      this.#resolverAt(entry.path, addressesOf(entry.network), (from) => this.#viewOf(entry, from)),
    );
  }

  #open(place: Place, open: () => Resolver): void {
    try {
      place.resolver = open();
      place.fault = null;
    } catch (thrown) {
      const fault = thrown instanceof Error ? thrown.message : String(thrown);
      const { path: netns } = place;
      if (fault !== place.fault) this.#options.warn({ netns, fault }, 'failed to open a resolver');
      place.resolver = null;
      place.fault = fault;
    }
  }

  #resolverAt(netns: string, addresses: string[], view: (from: string) => View): Resolver {
    return new Resolver(
      this.#options.libc,
      { netns, addresses, port: resolverPort },
      (message, via, from) =>
        this.#respond(
          message,
          via,
          () => view(from),
          ({ asker = '' }) =>
            isUplinkAddress(from)
              ? this.#beyondResolved
              : (this.#containerUpstreams.get(asker) ?? this.#upstream),
        ),
    );
  }

  #putServers(netns: string, servers: readonly string[] | null): void {
    const upstreams = this.#containerUpstreams;
    for (const known of upstreams.keys()) if (!existsSync(known)) upstreams.delete(known);
    const upstream =
      upstreams.get(netns) ??
      new ContainerUpstream({
        libc: this.#options.libc,
        netns,
        ofHost: this.#upstream,
        placeOf: (server) => {
          const own = [...this.#entries.values()].filter(({ zone }) => zone.hasSandbox(netns));
          if (own.some(({ network }) => addressesOf(network).includes(server))) return 'resolver';
          const parsed = parseAddress(server);
          return parsed.ok && own.some(({ zone }) => zone.contains(parsed.value))
            ? 'network'
            : 'outside';
        },
      });
    upstream.servers = servers ?? upstream.servers;
    upstreams.set(netns, upstream);
  }

  #putSandbox(sandbox: Sandbox, isJoining: boolean): void {
    const { libc, settings, warn } = this.#options;
    const resolver: SandboxResolver =
      this.#sandboxes.get(sandbox.key) ??
      new SandboxResolver(sandbox, {
        libc,
        warn,
        dockerSocket: settings.dockerSocket,
        // The agent reports the sandbox together with the names.
        isNamed: () =>
          this.#attachmentsOf(resolver.sandbox).every(
            ({ endpoint }) => endpoint?.sandbox !== undefined,
          ),
        respond: (message, via, engine) =>
          this.#respond(
            message,
            via,
            () => this.#viewOfSandbox(resolver.sandbox),
            () => this.#formerNames.without(engine),
          ),
      });
    this.#sandboxes.set(sandbox.key, resolver);
    resolver.update(sandbox, isJoining);
  }

  /** If an internal error occurs, the query gets no answer and the resolver continues. */
  async #respond(
    message: Buffer,
    via: Via,
    view: () => View,
    upstreamFor: (view: View) => Upstream,
  ) {
    try {
      const seen = view();
      return await this.#responder.respond(message, via, seen, upstreamFor(seen));
    } catch (thrown) {
      const fault = thrown instanceof Error ? thrown.stack : String(thrown);
      this.#options.warn({ fault }, 'failed to answer a DNS query');
      return null;
    }
  }

  /**
   * A container on several networks sends its queries over one of them, and resolves the names of all. `from` can be trusted: only
   * endpoints of this host have a sandbox, their ports filter sources, and the answer goes to the address's holder in any case.
   */
  #viewOf(home: Entry, from: string): View {
    if (isUplinkAddress(from)) return { home: null, others: [home.zone], forwards: true };
    const netns = home.zone.holderOf(from)?.sandbox?.netns;
    const all = netns === undefined ? [] : [...this.#entries.values()];
    const others = all.filter((entry) => entry !== home && entry.zone.hasSandbox(netns ?? ''));
    return { ...viewOf([home, ...others]), asker: netns };
  }

  /** The socket is inside the container, so no address is needed to know who asks. */
  #viewOfSandbox(sandbox: Sandbox): View {
    const own = this.#attachmentsOf(sandbox);
    const [asker] = own.flatMap(({ endpoint }) => endpoint?.sandbox?.netns ?? []);
    const localNames = new Map(own.map(({ entry, names }) => [entry.zone, names]));
    return { ...viewOf(own.map(({ entry }) => entry)), asker, localNames, hasEngine: true };
  }

  #attachmentsOf({ endpoints }: Sandbox): Attachment[] {
    const all = [...this.#entries.values()];
    return endpoints.flatMap(({ id, networkId, localNames: names }) =>
      all
        .filter(({ network }) => network.id === networkId)
        .map((entry) => ({ entry, endpoint: entry.endpoints.get(id), names })),
    );
  }

  /** Any container and any neighbor of the host can reach this address. Only the host's own queries come from it, and get names. */
  #viewOfHost(from: string): View {
    const entries = from === resolverAddress ? [...this.#entries.values()] : [];
    return { home: null, others: entries.map(({ zone }) => zone), forwards: true };
  }
}

/** Sorted by name: runtimes connect the networks of a container in any order, and all its replicas must get the same answers. */
function viewOf(entries: readonly Entry[]): View {
  const sorted = entries.toSorted((one, other) => (one.network.name < other.network.name ? -1 : 1));
  const [home = null, ...others] = sorted.map(({ zone }) => zone);
  const forwards = home === null || entries.some(({ network }) => !network.internal);
  return { home, others, forwards };
}

function addressesOf({ subnets }: ShareNetwork): string[] {
  return [...subnets.map(({ gateway }) => formatAddress(address(gateway))), resolverAddress];
}

function closePlace(place: Place): void {
  place.resolver?.close();
  place.resolver = null;
}

function keepOnly<T>(items: Map<string, T>, keys: readonly string[], close: (item: T) => void) {
  const kept = new Set(keys);
  for (const [key, item] of items) {
    if (kept.has(key)) continue;
    close(item);
    items.delete(key);
  }
}
