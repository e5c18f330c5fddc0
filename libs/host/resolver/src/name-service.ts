// The resolvers of this host, and which names each client gets: one resolver in each network's namespace, one in each Docker container,
// and one in the host's own namespace. Runs in the resolver process.

import { existsSync, rmSync, statSync } from 'node:fs';
import type { ShareEndpoint, ShareNetwork } from '@skein/contracts';
import { address, formatAddress, parseAddress } from '@skein/ip';
import { systemTime } from '@skein/machine';
import {
  resolverAddress,
  resolverPrefix,
  Zone,
  type LocalNames,
  type NamesOfAddress,
  type ResolverStatus,
  type View,
} from '@skein/names';
import { changeLoopbackAddress, NETLINK, NetlinkSocket } from '@skein/netlink';
import { isUplinkAddress } from '@skein/dataplane';
import type { BindRequest } from './bind-sockets';
import { byOwnPath, leavesPast, pathsTo } from './container-paths';
import { ContainerUpstream, type ServerPlace } from './container-upstream';
import { EngineNames } from './engine-names';
import { markFileOf, secretMark } from './engine-guard';
import { FormerNames } from './former-names';
import { Forwarder } from './forwarder';
import { limitsLookups, LookupGuard, type Attachment as Guarded } from './lookup-guard';
import { NameserversFile } from './nameservers-file';
import { PodmanBridges } from './podman-bridges';
import { Resolver, resolverPort, type ResolverOptions } from './resolver';
import type {
  FoundAddress,
  PodmanSettings,
  RefusedLookup,
  ResolverChange,
  ResolverQuestions,
  ResolverSettings,
  Sandbox,
} from './resolver-protocol';
import { Responder, type Upstream } from './responder';
import { SandboxResolver, type SandboxUpstreams } from './sandbox-resolver';
import {
  HostDomains,
  isBehindRoute,
  lookupsFolderOf,
  type KnownNetwork,
} from './domains/host-domains';
import { PolicyUpstream, type Learner } from './policy-upstream';
import {
  engineResolver,
  hostPort,
  redirectHostQueries,
  removeHostRedirect,
} from './query-redirect';
import { changeNames, changeRecords, changeServices } from './zone-changes';

export interface NameServiceOptions extends ResolverOptions {
  readonly settings: ResolverSettings;
}

const ownNetns = '/proc/self/ns/net';
/** The servers that systemd-resolved asks for names outside of Skein's networks. */
const resolvedServers = '/run/systemd/resolve/resolv.conf';

/** A namespace with the sockets of a resolver. */
interface Place {
  readonly path: string;
  resolver: Resolver | null;
  /** Why it is not open. */
  fault: string | null;
}

interface Entry extends Place, KnownNetwork {
  isWanted: boolean;
  /** Of the namespace that has the sockets. */
  inode: number | undefined;
}

/** A container in one of its networks. */
interface Attachment extends Guarded {
  readonly entry: Entry;
  readonly names?: LocalNames | undefined;
}

export class NameService implements ResolverQuestions {
  /** By namespace. */
  readonly #entries = new Map<string, Entry>();
  /** By key. */
  readonly #sandboxes = new Map<string, SandboxResolver>();
  /** Of Podman's containers, by their namespaces. */
  readonly #containerUpstreams = new Map<string, ContainerUpstream>();
  readonly #host: Place = { path: ownNetns, resolver: null, fault: null };
  readonly #responder = new Responder();
  readonly #formerNames = new FormerNames();
  readonly #domains: HostDomains;
  readonly #guard: LookupGuard;
  readonly #bridges: PodmanBridges;
  /** The host's own name servers. */
  readonly #servers: NameserversFile;
  readonly #upstream: Upstream;
  /** For queries through an uplink. They come from systemd-resolved, which would send them here again. */
  readonly #beyondResolved: Upstream;
  #hostFirewall: NetlinkSocket | undefined;
  #mark: number | undefined;

  constructor(private readonly options: NameServiceOptions) {
    this.#domains = new HostDomains({
      ...options,
      folder: lookupsFolderOf(options.settings),
      networks: () => this.#entries.values(),
    });
    this.#guard = new LookupGuard(this.#domains);
    this.#bridges = new PodmanBridges(options);
    this.#servers = new NameserversFile(options.settings.resolvConf);
    this.#upstream = new Forwarder(this.#servers);
    this.#beyondResolved = new Forwarder(new NameserversFile(resolvedServers));
  }

  /** Whether no container can depend on it. */
  get isIdle(): boolean {
    const all = [...this.#entries.values(), this.#host, ...this.#sandboxes.values()];
    return all.every(({ resolver }) => resolver === null);
  }

  get limited(): string[] {
    return this.#domains.limited;
  }

  namesOf(netns: string, pairs: readonly (readonly [string, string])[]): NamesOfAddress[] {
    const domains = this.#domains.of(this.#entries.get(netns));
    return pairs.map(
      ([client, server]) => domains?.namesOf(client, server) ?? { asked: [], all: [] },
    );
  }

  takeRefused(netns: string): RefusedLookup[] {
    const entry = this.#entries.get(netns);
    return entry === undefined ? [] : this.#guard.takeRefused(entry);
  }

  patternsAt(
    netns: string,
    endpointId: string,
    target: { address: string; name?: string | undefined },
  ): string[] {
    const domains = this.#domains.of(this.#entries.get(netns));
    return domains?.patternsAt(endpointId, target.address, target.name) ?? [];
  }

  addressesOf(netns: string, endpointId: string, name: string): Promise<FoundAddress[] | null> {
    const sandbox = this.#entries.get(netns)?.endpoints.get(endpointId)?.sandbox?.netns ?? '';
    const ofDocker = [...this.#sandboxes.values()].find((resolver) =>
      resolver.sandbox.endpoints.some(({ id }) => id === endpointId),
    );
    const servers = ofDocker?.upstreams
      ? serversOfDocker(ofDocker.sandbox, ofDocker.upstreams)
      : { own: this.#containerUpstreams.get(sandbox) };
    const learners = this.#learnersAmong(this.#attachmentsIn(sandbox));
    return new PolicyUpstream({ learners, ofHost: this.#upstream, ...servers }).addressesOf(name);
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

  troubles(): ReturnType<ResolverQuestions['troubles']> {
    const unserved = [...this.#sandboxes.values()].flatMap(({ sandbox, fault }) =>
      fault === null || !existsSync(sandbox.key)
        ? []
        : sandbox.endpoints.map(({ id }) => [id, fault] as const),
    );
    const lookups = this.#responder.failed.list();
    return { lookups, faults: this.status().faults, unserved: Object.fromEntries(unserved) };
  }

  apply(change: ResolverChange): void {
    if (change.kind === 'network') this.#putNetwork(change);
    else if (change.kind === 'sandbox') this.#putSandbox(change.sandbox, change.isJoining);
    else if (change.kind === 'servers') this.#putServers(change.netns, change);
    else if (change.kind === 'bridges') this.#bridges.all = change.bridges;
    else if (change.kind === 'keepNetworks') this.#keepNetworks(change.kept);
    else if (change.kind === 'keepSandboxes')
      keepOnly(this.#sandboxes, change.kept, (sandbox) => sandbox.close());
    const entry = 'netns' in change ? this.#entries.get(change.netns) : undefined;
    if (entry === undefined) return;
    if (change.kind === 'names') changeNames(entry, change, this.#formerNames);
    else if (change.kind === 'services') changeServices(entry.zone, change);
    else if (change.kind === 'records') changeRecords(entry.zone, change);
    else if (change.kind === 'stopped') entry.zone.stopped.replace(change.names);
    else if (change.kind === 'domains') entry.patterns = change.patterns;
    else if (change.kind === 'lookups') entry.lookupRules = change.rules;
    else if (change.kind === 'sockets') {
      entry.isWanted = change.isOpen;
      this.#checkNetwork(entry);
    }
    this.#domains.follow(entry, change.kind === 'names' ? change.put : []);
    for (const resolver of this.#sandboxes.values())
      if (resolver.sandbox.endpoints.some(({ networkId }) => networkId === entry.network.id))
        resolver.followRules();
  }

  /** Opens resolvers after a failure, and closes those in deleted namespaces, which their sockets would keep alive. */
  check(): void {
    for (const entry of this.#entries.values()) this.#checkNetwork(entry);
    for (const { zone } of this.#entries.values()) zone.stopped.forgetOld(systemTime.monotonicMs());
    for (const sandbox of this.#sandboxes.values()) sandbox.check();
    for (const netns of this.#containerUpstreams.keys()) this.#redirect(netns);
    this.#domains.check();
  }

  /** For the host itself, and for containers without a Skein network whose engine has the resolver's address in its settings. */
  openHost(): void {
    const { settings, libc } = this.options;
    if (!settings.hostResolver) return;
    this.#open(this.#host, () => {
      if (this.#host.resolver?.isOpen !== true) {
        changeLoopbackAddress(libc, 'put', resolverPrefix);
        const place = { netns: ownNetns, addresses: [resolverAddress], port: hostPort };
        this.#host.resolver = this.#resolverAt(place);
      }
      redirectHostQueries((this.#hostFirewall ??= new NetlinkSocket(libc, NETLINK.NETFILTER)));
    });
  }

  /** Another process has opened all sockets too. It gets all datagrams, but would share the connections. */
  retire(): void {
    const all = [...this.#entries.values(), this.#host, ...this.#sandboxes.values()];
    for (const { resolver } of all) resolver?.stopAccepting();
    if (this.#hostFirewall !== undefined) removeHostRedirect(this.#hostFirewall);
  }

  /** Removes what would outlast the process. */
  close(): void {
    for (const sandbox of this.#sandboxes.values()) sandbox.close();
    rmSync(markFileOf(this.options.settings), { force: true });
    if (this.#host.resolver === null) return;
    changeLoopbackAddress(this.options.libc, 'remove', resolverPrefix);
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
    if (!isSame) {
      entry.endpoints.clear();
      this.#domains.forget(entry);
    }
    if (addressesOf(entry.network).join() !== addressesOf(network).join()) closePlace(entry);
    entry.network = network;
    const { services = [], records, stopped } = isSame ? entry.zone : {};
    entry.zone = new Zone(network, entry.endpoints.values(), services, records, stopped);
    this.#checkNetwork(entry);
  }

  #keepNetworks(kept: readonly string[]): void {
    keepOnly(this.#entries, kept, (entry) => {
      closePlace(entry);
      this.#domains.forget(entry);
    });
    this.#domains.keepFolders(kept);
  }

  #checkNetwork(entry: Entry): void {
    const inode = statSync(entry.path, { throwIfNoEntry: false })?.ino;
    if (entry.isWanted && entry.resolver?.isOpen === true && inode === entry.inode) return;
    closePlace(entry);
    entry.inode = inode;
    if (!entry.isWanted) return;
    const place = { netns: entry.path, addresses: addressesOf(entry.network), port: resolverPort };
    this.#open(entry, () => (entry.resolver = this.#resolverAt(place, entry)));
  }

  #open(place: Place, open: () => void): void {
    try {
      open();
      place.fault = null;
    } catch (thrown) {
      const fault = thrown instanceof Error ? thrown.message : String(thrown);
      const { path: netns } = place;
      if (fault !== place.fault) this.options.failed('open a resolver', { netns, fault });
      place.fault = fault;
    }
  }

  /** Without `home`, it is the host's resolver. */
  #resolverAt(place: BindRequest, home?: Entry): Resolver {
    return new Resolver(this.options, place, (message, via, from) => {
      const view = home ? this.#viewOf(home, from) : this.#viewOfHost(from);
      const upstream = (): Upstream => {
        if (isUplinkAddress(from)) return this.#beyondResolved;
        return home ? this.#upstreamOf(home, from) : this.#upstream;
      };
      const askSkein = (seen: View) => this.#responder.respond(message, via, seen, upstream);
      const ofPodman = this.#containerUpstreams.get(view.asker ?? '');
      if (ofPodman === undefined) return askSkein(view);
      const projectNames = () => ofPodman.toldProjectNames();
      return this.#bridges.respond({ message, via, view, projectNames, askSkein });
    });
  }

  /** For a client that asks the resolver of a network. A device has its own way to the internet. */
  #upstreamOf(home: Entry, from: string): Upstream {
    const endpoint = home.zone.holderOf(from);
    if (endpoint?.device !== undefined) return this.#upstream;
    const sandbox = endpoint?.sandbox?.netns ?? '';
    const own = this.#containerUpstreams.get(sandbox);
    const attachments = sandbox === '' ? [{ entry: home, endpoint }] : this.#attachmentsIn(sandbox);
    const learners = this.#learnersAmong(attachments);
    const ofHost = this.#upstream;
    const upstream =
      learners.length === 0 ? (own ?? ofHost) : new PolicyUpstream({ learners, ofHost, own });
    const leavesElsewhere = () => own !== undefined && this.#leavesPast(attachments);
    return this.#guard.around(upstream, { attachments, own, leavesElsewhere });
  }

  #guardedOfDocker(sandbox: Sandbox, upstreams: SandboxUpstreams): Upstream {
    const attachments = this.#attachmentsOf(sandbox);
    const hasOtherNetworks = sandbox.settings?.hasOtherNetworks === true;
    // At its start, a confined container has Docker's default route for a moment.
    const mayLeave =
      hasOtherNetworks ||
      attachments.every(({ entry: { network } }) => !network.confined || network.internal);
    return this.#guard.around(this.#upstreamOfDocker(sandbox, upstreams), {
      attachments,
      own: upstreams.own,
      engine: hasOtherNetworks ? upstreams.engineNames : undefined,
      leavesElsewhere: () => mayLeave && this.#leavesPast(attachments),
    });
  }

  #leavesPast(attachments: readonly Attachment[]): boolean {
    const endpoints = attachments.flatMap(({ endpoint }) => endpoint ?? []);
    const [netns] = endpoints.flatMap(({ sandbox }) => sandbox?.netns ?? []);
    const macs = endpoints.map(({ mac }) => mac);
    return netns !== undefined && leavesPast(this.options.libc, netns, macs);
  }

  /** Without a policy, Docker forwards outside names as it does on a bridge. */
  #upstreamOfDocker(sandbox: Sandbox, upstreams: SandboxUpstreams): Upstream {
    const learners = this.#learnersAmong(this.#attachmentsOf(sandbox));
    if (learners.length === 0) return upstreams.engine;
    const servers = serversOfDocker(sandbox, upstreams);
    const ofHost = new PolicyUpstream({ learners, ofHost: this.#upstream, ...servers });
    return byOwnPath(upstreams.paths, ofHost, upstreams.engine);
  }

  #learnersAmong(attachments: readonly Attachment[]): Learner[] {
    return attachments.flatMap(({ entry, endpoint, isInternal }) => {
      const domains = isInternal || entry.network.internal ? undefined : this.#domains.of(entry);
      return domains && endpoint ? { domains, endpoint } : [];
    });
  }

  #putServers(netns: string, { servers, projectNames }: PodmanSettings): void {
    const upstreams = this.#containerUpstreams;
    for (const known of upstreams.keys()) if (!existsSync(known)) upstreams.delete(known);
    const upstream = upstreams.getOrInsertComputed(netns, () =>
      this.#ownUpstream(netns, (server) => placeOf(server, this.#attachmentsIn(netns))),
    );
    upstream.servers = servers ?? upstream.servers;
    upstream.projectNames = projectNames ?? upstream.projectNames;
    this.#redirect(netns);
  }

  #redirect(netns: string): void {
    const hasIpv4 = ({ endpoint }: Attachment): boolean =>
      endpoint?.user === undefined &&
      endpoint?.addresses.some((own) => !own.includes(':')) === true;
    const canAskSkein = this.#bridges.all.length > 0 && this.#attachmentsIn(netns).some(hasIpv4);
    this.#bridges.redirect(netns, canAskSkein);
  }

  #ownUpstream(netns: string, placeOf: (server: string) => ServerPlace): ContainerUpstream {
    const { libc } = this.options;
    return new ContainerUpstream({ libc, netns, placeOf, ofHost: this.#upstream });
  }

  #putSandbox(sandbox: Sandbox, isJoining: boolean): void {
    const resolver: SandboxResolver =
      this.#sandboxes.get(sandbox.key) ??
      new SandboxResolver(sandbox, {
        ...this.options,
        dockerSocket: this.options.settings.dockerSocket,
        // The agent reports the sandbox together with the names.
        isNamed: () =>
          this.#attachmentsOf(resolver.sandbox).every(
            ({ endpoint }) => endpoint?.sandbox !== undefined,
          ),
        isLimited: () => limitsLookups(this.#attachmentsOf(resolver.sandbox)),
        mark: () => (this.#mark ??= secretMark(markFileOf(this.options.settings))),
        upstreamsIn: (netns, engine) => this.#upstreamsIn(netns, engine, () => resolver.sandbox),
        respond: (message, via, upstreams) =>
          this.#responder.respond(message, via, this.#viewOfSandbox(resolver.sandbox), () =>
            this.#guardedOfDocker(resolver.sandbox, upstreams),
          ),
      });
    this.#sandboxes.set(sandbox.key, resolver);
    resolver.update(sandbox, isJoining);
  }

  #upstreamsIn(netns: string, ofEngine: Upstream, sandbox: () => Sandbox): SandboxUpstreams {
    const engine = this.#formerNames.without(ofEngine);
    const subnets = () => sandbox().settings?.otherSubnets ?? [];
    const own = this.#ownUpstream(
      netns,
      (server) => loopbackPlaceOf(server) ?? placeOf(server, this.#attachmentsOf(sandbox())),
    );
    const paths = () => {
      const given = own.serversIn('outside');
      return pathsTo(this.options.libc, netns, given.length > 0 ? given : this.#servers.servers());
    };
    const engineNames = new EngineNames({ engine, subnets, time: systemTime });
    return { engine, own, engineNames, paths };
  }

  /**
   * A container on several networks sends its queries over one of them, and resolves the names of all. `from` can be trusted: only
   * endpoints of this host have a sandbox, their ports filter sources, and the answer goes to the address's holder in any case.
   */
  #viewOf(home: Entry, from: string): View {
    if (isUplinkAddress(from)) return { home: null, others: [home.zone], forwards: true };
    const holder = home.zone.holderOf(from);
    // A device sends all its queries here, so its other names must resolve in any network.
    if (holder?.device !== undefined) return { home: home.zone, others: [], forwards: true };
    const netns = holder?.sandbox?.netns;
    const own = this.#attachmentsIn(netns ?? '').map(({ entry }) => entry);
    return { ...viewOf([...new Set([home, ...own])]), asker: netns };
  }

  #attachmentsIn(sandbox: string): Attachment[] {
    return [...this.#entries.values()].flatMap((entry) =>
      entry.zone.endpointsIn(sandbox).map((endpoint) => ({ entry, endpoint })),
    );
  }

  /** The socket is inside the container, so no address is needed to know who asks. */
  #viewOfSandbox(sandbox: Sandbox): View {
    const own = this.#attachmentsOf(sandbox);
    const [asker] = own.flatMap(({ endpoint }) => endpoint?.sandbox?.netns ?? []);
    const localNames = new Map(own.map(({ entry, names }) => [entry.zone, names]));
    const { hasOtherNetworks, otherSubnets: subnets = [], ownNames = {} } = sandbox.settings ?? {};
    const bridges = hasOtherNetworks ? { subnets, ownNames } : undefined;
    const view = viewOf(own.map(({ entry }) => entry));
    return { ...view, asker, localNames, hasEngine: true, bridges };
  }

  #attachmentsOf({ endpoints }: Sandbox): Attachment[] {
    const all = [...this.#entries.values()];
    return endpoints.flatMap(({ id, networkId, localNames: names, isInternal }) =>
      all
        .filter(({ network }) => network.id === networkId)
        .map((entry) => ({ entry, endpoint: entry.endpoints.get(id), names, isInternal })),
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

function serversOfDocker({ settings }: Sandbox, { own, engineNames }: SandboxUpstreams) {
  return { own, engine: settings?.hasOtherNetworks === false ? undefined : engineNames };
}

function placeOf(server: string, attachments: readonly Attachment[]): ServerPlace {
  const own = attachments.map(({ entry }) => entry);
  if (own.some(({ network }) => addressesOf(network).includes(server))) return 'resolver';
  const parsed = parseAddress(server);
  const isInside =
    parsed.ok &&
    own.some(({ zone, network }) => zone.contains(parsed.value) || isBehindRoute(network, server));
  return isInside ? 'network' : 'outside';
}

/** To Docker, a loopback address in `--dns` is a server inside the container. */
function loopbackPlaceOf(server: string): ServerPlace | undefined {
  if (server === engineResolver) return 'resolver';
  return server.startsWith('127.') || server === '::1' ? 'network' : undefined;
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
