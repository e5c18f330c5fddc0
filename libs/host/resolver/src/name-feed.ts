// Tells the resolver process which names and containers this host has. A new share is applied in two steps: names are withdrawn before
// forwarding rows are deleted, and announced after rows are added. Until the first share, the process keeps the names that it has.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Domains, Names, RecordChange, ServiceChange } from '@skein/agent';
import type {
  Share,
  ShareEndpoint,
  ShareNetwork,
  ShareRecord,
  ShareService,
} from '@skein/contracts';
import type { Logger } from '@skein/messaging';
import {
  resolverSocket,
  type OwnedNames,
  type NamedEndpoint,
  type NamedService,
} from '@skein/names';
import { atMost } from '@skein/basics';
import { systemTime } from '@skein/machine';
import { isEnding, splitServiceId, type LookupRule } from '@skein/share';
import { ResolverLink } from './resolver-link';
import type { NamedRecord, PodmanBridge, PodmanSettings } from './resolver-protocol';
import type { ResolverChange, Sandbox } from './resolver-protocol';
import { SentList } from './sent-list';

/** How long the agent's start, or a call of Docker, waits for the process. Both go on without it. */
const waitLimitMs = 2_000;

/** The agent's settings that concern names. */
export interface NameSettings {
  readonly hostId: string;
  readonly netnsDir: string;
  readonly netnsPrefix: string;
  readonly resolvConf: string;
  readonly hostResolver: boolean;
  readonly dockerSocket?: string;
}

interface Entry {
  readonly netns: string;
  network: ShareNetwork;
  readonly endpoints: SentList<ShareEndpoint>;
  /** Those with addresses. */
  readonly services: SentList<ShareService>;
  readonly records: SentList<ShareRecord>;
  isOpen: boolean;
  /** The patterns of its domain rules. Undefined until the agent has told them. */
  patterns?: readonly string[];
  lookupRules?: readonly LookupRule[] | undefined;
  stopped?: readonly OwnedNames[];
}

export class NameFeed implements Names {
  readonly #config: NameSettings;
  readonly #link: ResolverLink;
  /** By namespace. */
  readonly #entries = new Map<string, Entry>();
  /** By key. Null until the Docker plugin has read its state. */
  #sandboxes: ReadonlyMap<string, Sandbox> | null = null;
  /** The sandboxes of cluster tests that are served like Docker's, by key. */
  readonly #standIns = new Map<string, Sandbox>();
  /** The name servers of Podman's containers, by their namespaces. */
  readonly #servers = new Map<string, PodmanSettings>();
  #bridges: readonly PodmanBridge[] = [];
  #live: ReadonlySet<string> = new Set();
  #isAnnounced = false;

  constructor(config: NameSettings, logger: Logger) {
    const { netnsDir, netnsPrefix, resolvConf, hostResolver, dockerSocket } = config;
    this.#config = config;
    const socket = resolverSocket(netnsDir, netnsPrefix);
    this.#link = new ResolverLink({
      settings: { socket, resolvConf, hostResolver, dockerSocket },
      state: () => this.#state(),
      isStateWhole: () => this.#isAnnounced,
      logger,
    });
  }

  /** For questions to the process. */
  get process(): Pick<ResolverLink, 'ask' | 'limited'> {
    return this.#link;
  }

  get servesDocker(): boolean {
    return this.#sandboxes !== null;
  }

  async start(): Promise<void> {
    await atMost(systemTime, waitLimitMs, this.#link.connect());
  }

  stop(): void {
    this.#link.stop();
  }

  withdraw(share: Share): void {
    const networks = this.#namesOf(share);
    const known = this.#entries.size;
    for (const entry of this.#entries.values()) {
      const next = networks.get(entry.netns)?.endpoints;
      if (next === undefined) this.#entries.delete(entry.netns);
      else entry.endpoints.change([], entry.endpoints.without(next));
    }
    if (this.#isAnnounced && this.#entries.size === known) return;
    this.#link.send({ kind: 'keepNetworks', kept: [...networks.keys()] });
  }

  prepare(share: Share): void {
    for (const network of share.networks) this.#entryOf(network);
  }

  announce(share: Share): void {
    this.#live = liveHosts(share, this.#config.hostId);
    const records = Map.groupBy(share.records ?? [], networkOfRecord);
    for (const { network, endpoints, services } of this.#namesOf(share).values()) {
      const entry = this.#entryOf(network);
      entry.records.replace(records.get(network.id) ?? []);
      // First, or a query in between would get a backend's address, and its client might keep that.
      entry.services.replace(services);
      entry.endpoints.replace(endpoints);
    }
    if (this.#isAnnounced) return;
    this.#isAnnounced = true;
    // The networks of an earlier agent are not built again, so nothing else would open them in a new process.
    void this.openAll();
    void this.#link.connect();
  }

  withdrawEndpoints(endpoints: readonly ShareEndpoint[]): void {
    for (const [entry, own] of this.#byNetwork(endpoints)) entry.endpoints.change([], own);
  }

  announceEndpoints(endpoints: readonly ShareEndpoint[]): void {
    for (const [entry, own] of this.#byNetwork(endpoints)) {
      const named = own.flatMap((endpoint) => withNames(endpoint, entry.network, this.#live) ?? []);
      entry.endpoints.change(named, []);
    }
  }

  changeServices(changes: readonly ServiceChange[]): void {
    const ids = new Set(changes.map(({ before, after }) => (after ?? before)?.networkId));
    for (const entry of this.#entries.values()) {
      if (!ids.has(entry.network.id)) continue;
      const own = (service?: ShareService): ShareService[] =>
        service?.networkId === entry.network.id && isBalanced(service, entry.network)
          ? [service]
          : [];
      const gone = changes.flatMap(({ before, after }) =>
        own(after).length > 0 ? [] : own(before),
      );
      const put = changes.flatMap(({ after }) => own(after));
      entry.services.change(put, gone);
    }
  }

  changeRecords(changes: readonly RecordChange[]): void {
    const gone = changes.flatMap(({ before }) => before ?? []);
    const put = changes.flatMap(({ after }) => after ?? []);
    for (const { network, records } of this.#entries.values()) {
      const isOwn = (record: ShareRecord): boolean => networkOfRecord(record) === network.id;
      records.change(put.filter(isOwn), gone.filter(isOwn));
    }
  }

  /** Takes the names of all stopped containers, by the ids of their networks. */
  keepStopped(byNetwork: ReadonlyMap<string, readonly OwnedNames[]>): void {
    for (const entry of this.#entries.values()) {
      const names = byNetwork.get(entry.network.id) ?? [];
      if (JSON.stringify(names) === JSON.stringify(entry.stopped)) continue;
      entry.stopped = names;
      this.#link.send({ kind: 'stopped', netns: entry.netns, names });
    }
  }

  async addDomains(domains: Domains): Promise<void> {
    const changed = [...domains].filter(([netns, patterns]) =>
      this.#setPatterns(netns, [...(this.#entries.get(netns)?.patterns ?? []), ...patterns]),
    );
    if (changed.some(([, patterns]) => patterns.length > 0))
      await atMost(systemTime, waitLimitMs, this.#link.applied());
  }

  keepDomains(domains: Domains): void {
    for (const { netns, patterns } of this.#entries.values()) {
      if (domains.has(netns) || patterns?.length !== 0)
        this.#setPatterns(netns, domains.get(netns) ?? []);
    }
  }

  async limitLookups(byNetns: ReadonlyMap<string, readonly LookupRule[]>): Promise<void> {
    const changed = [...this.#entries.values()].filter(
      ({ netns, lookupRules }) =>
        JSON.stringify(lookupRules) !== JSON.stringify(byNetns.get(netns)),
    );
    for (const entry of changed) {
      entry.lookupRules = byNetns.get(entry.netns);
      this.#link.send({ kind: 'lookups', netns: entry.netns, rules: entry.lookupRules });
    }
    if (changed.length > 0) await atMost(systemTime, waitLimitMs, this.#link.applied());
  }

  open(netns: string): Promise<void> {
    this.#setOpen(netns, true);
    return this.#link.applied();
  }

  openAll(): Promise<void> {
    for (const { netns, isOpen } of this.#entries.values()) if (!isOpen) this.#setOpen(netns, true);
    return this.#link.applied();
  }

  release(netns: string): void {
    this.#setOpen(netns, false);
    void this.#link.applied();
  }

  /** Takes all Docker containers on Skein's networks. Resolves when those that exist get their answers from Skein. */
  async serveSandboxes(sandboxes: readonly Sandbox[]): Promise<void> {
    const known = this.#sandboxes;
    const next = new Map(sandboxes.map((sandbox) => [sandbox.key, sandbox]));
    this.#sandboxes = next;
    if (known === null || known.keys().some((key) => !next.has(key)))
      this.#link.send(this.#keptSandboxes());
    const changed = sandboxes.filter((sandbox) => {
      const before = known?.get(sandbox.key);
      return sandbox !== before && JSON.stringify(sandbox) !== JSON.stringify(before);
    });
    for (const sandbox of changed) {
      this.#link.send({ kind: 'sandbox', sandbox, isJoining: known !== null });
    }
    if (changed.length > 0) await atMost(systemTime, waitLimitMs, this.#link.applied());
  }

  /** Serves a namespace like that of a Docker container, until `work` has ended. */
  async withStandIn<Result>(sandbox: Sandbox, work: () => Promise<Result>): Promise<Result> {
    this.#standIns.set(sandbox.key, sandbox);
    this.#link.send({ kind: 'sandbox', sandbox, isJoining: false });
    try {
      await atMost(systemTime, waitLimitMs, this.#link.applied());
      return await work();
    } finally {
      this.#standIns.delete(sandbox.key);
      this.#link.send(this.#keptSandboxes());
    }
  }

  /** Holds a container's queries for outside names until `useServers` is called for it. */
  async expectServers(netns: string): Promise<void> {
    if (this.#servers.has(netns)) return;
    this.#link.send({ kind: 'servers', netns, servers: null });
    await atMost(systemTime, waitLimitMs, this.#link.applied());
  }

  /** Sets the servers that answer a container's queries for outside names. None: the host's. */
  useServers(netns: string, servers: readonly string[], projectNames?: readonly string[]): void {
    const known = this.#servers.get(netns);
    const settings = { servers, projectNames: projectNames ?? known?.projectNames };
    if (JSON.stringify(known) === JSON.stringify(settings)) return;
    for (const path of this.#servers.keys()) if (!existsSync(path)) this.#servers.delete(path);
    this.#servers.set(netns, settings);
    this.#link.send({ kind: 'servers', netns, ...settings });
  }

  useBridges(bridges: readonly PodmanBridge[]): void {
    if (JSON.stringify(bridges) === JSON.stringify(this.#bridges)) return;
    this.#bridges = bridges;
    this.#link.send({ kind: 'bridges', bridges });
  }

  /** Names come before sockets, so that a new process never answers without them. */
  #state(): ResolverChange[] {
    const changes: ResolverChange[] = [];
    if (this.#bridges.length > 0) changes.push({ kind: 'bridges', bridges: this.#bridges });
    for (const [netns, own] of this.#servers) changes.push({ kind: 'servers', netns, ...own });
    if (this.#isAnnounced) changes.push({ kind: 'keepNetworks', kept: [...this.#entries.keys()] });
    for (const entry of this.#entries.values()) {
      const { netns, network, isOpen, patterns, lookupRules: rules, stopped } = entry;
      changes.push(this.#networkChange(netns, network));
      changes.push(...entry.services.whole, ...entry.endpoints.whole, ...entry.records.whole);
      if (patterns !== undefined) changes.push({ kind: 'domains', netns, patterns });
      if (rules !== undefined) changes.push({ kind: 'lookups', netns, rules });
      if (stopped !== undefined) changes.push({ kind: 'stopped', netns, names: stopped });
      if (isOpen) changes.push({ kind: 'sockets', netns, isOpen });
    }
    if (this.#sandboxes === null) return changes;
    changes.push(this.#keptSandboxes());
    for (const sandbox of [...this.#sandboxes.values(), ...this.#standIns.values()]) {
      changes.push({ kind: 'sandbox', sandbox, isJoining: false });
    }
    return changes;
  }

  #keptSandboxes(): ResolverChange {
    const kept = [...(this.#sandboxes?.keys() ?? []), ...this.#standIns.keys()];
    return { kind: 'keepSandboxes', kept };
  }

  #entryOf(network: ShareNetwork): Entry {
    const netns = this.#netnsOf(network);
    const known = this.#entries.get(netns);
    if (known?.network === network) return known;
    const entry = known ?? { netns, network, isOpen: false, ...this.#listsOf(netns) };
    entry.network = network;
    this.#entries.set(netns, entry);
    this.#link.send(this.#networkChange(netns, network));
    return entry;
  }

  #listsOf(netns: string): Pick<Entry, 'endpoints' | 'services' | 'records'> {
    const send = (message: ResolverChange): void => this.#link.send(message);
    return {
      endpoints: new SentList(
        ({ id }) => id,
        ({ put, removed }) => ({ kind: 'names', netns, put: put.map(withoutListings), removed }),
        send,
      ),
      services: new SentList(
        ({ name }) => name,
        ({ put, removed }) => ({ kind: 'services', netns, put: put.map(namedService), removed }),
        send,
      ),
      records: new SentList(
        nameOfRecord,
        ({ put, removed }) => ({ kind: 'records', netns, put: put.map(namedRecord), removed }),
        send,
      ),
    };
  }

  #networkChange(netns: string, network: ShareNetwork): ResolverChange {
    return { kind: 'network', netns, path: join(this.#config.netnsDir, netns), network };
  }

  /** Returns whether they have changed. */
  #setPatterns(netns: string, given: readonly string[]): boolean {
    const entry = this.#entries.get(netns);
    const patterns = [...new Set(given)].sort();
    if (entry === undefined || entry.patterns?.join() === patterns.join()) return false;
    entry.patterns = patterns;
    this.#link.send({ kind: 'domains', netns, patterns });
    return true;
  }

  #setOpen(netns: string, isOpen: boolean): void {
    const entry = this.#entries.get(netns);
    if (entry === undefined) return;
    entry.isOpen = isOpen;
    this.#link.send({ kind: 'sockets', netns, isOpen });
  }

  *#byNetwork(endpoints: readonly ShareEndpoint[]): Generator<[Entry, ShareEndpoint[]]> {
    const groups = Map.groupBy(endpoints, ({ networkId }) => networkId);
    for (const entry of groups.size === 0 ? [] : this.#entries.values()) {
      const own = groups.get(entry.network.id);
      if (own !== undefined) yield [entry, own];
    }
  }

  #netnsOf({ vni }: ShareNetwork): string {
    return `${this.#config.netnsPrefix}${vni}`;
  }

  /** The networks by namespace, with their named endpoints, and their services with addresses. */
  #namesOf(share: Share) {
    const live = liveHosts(share, this.#config.hostId);
    const endpoints = Map.groupBy(share.endpoints, ({ networkId }) => networkId);
    const services = Map.groupBy(share.services ?? [], ({ networkId }) => networkId);
    const namesIn = (network: ShareNetwork) => {
      const named = endpoints
        .get(network.id)
        ?.flatMap((own) => withNames(own, network, live) ?? []);
      const balanced = services.get(network.id)?.filter((own) => isBalanced(own, network));
      return { network, endpoints: named ?? [], services: balanced ?? [] };
    };
    return new Map(share.networks.map((network) => [this.#netnsOf(network), namesIn(network)]));
  }
}

/**
 * Returns the endpoint as the resolver gets it, if it has names. With `--services auto`, no service
 * address keeps a single container reachable while its agent is away, so its names must stay.
 */
function withNames(
  endpoint: ShareEndpoint,
  { hasAutoServices, onHostLoss }: ShareNetwork,
  live: ReadonlySet<string>,
): (ShareEndpoint & Pick<NamedEndpoint, 'isHostDown'>) | undefined {
  if (live.has(endpoint.host)) return endpoint;
  const mayRun = onHostLoss !== 'fence' && !isEnding(endpoint);
  return hasAutoServices && mayRun ? { ...endpoint, isHostDown: true } : undefined;
}

/** After a change to `dns`, a service has its addresses until a later commit, but they no longer lead to its backends. */
function isBalanced({ addresses }: ShareService, { services }: ShareNetwork): boolean {
  return services === 'vip' && addresses.length > 0;
}

/** Always with this host. After a long stop of the agent it may still count as down, but its containers reach each other. */
function liveHosts({ hosts }: Share, self: string): ReadonlySet<string> {
  return new Set([self, ...hosts.filter((host) => host.live).map(({ id }) => id)]);
}

const networkOfRecord = ({ id }: ShareRecord): string => splitServiceId(id)[0];
const nameOfRecord = ({ id }: ShareRecord): string => splitServiceId(id)[1];
const namedRecord = (record: ShareRecord): NamedRecord => [nameOfRecord(record), record.targets];

/** They are large, and have no names. */
function withoutListings(endpoint: ShareEndpoint): ShareEndpoint {
  return endpoint.listings === undefined ? endpoint : { ...endpoint, listings: undefined };
}

function namedService({ name, addresses, backends, isRole }: ShareService): NamedService {
  const serving = backends.flatMap((each) => (each.state === 'serving' ? each.addresses : []));
  return { name, addresses, serving, isRole };
}
