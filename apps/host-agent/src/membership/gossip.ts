// This host's SWIM member: joins the hosts that the registry or the saved share names, and reports the state of the others to the
// registry, and lost hosts to the balancer.

import type { HostState, Poster } from '@skein/agent';
import type { agentStatusContract, Opinion, ReplyOf, Share } from '@skein/contracts';
import type { Logger } from '@skein/messaging';
import { standInOf } from '@skein/share';
import { isLive, swimConfig } from '@skein/swim';
import { every, Mutex, type Time } from '@skein/basics';
import type { HostAgentConfig } from '../host-agent.config';
import { CutOff } from './cut-off';
import { GossipKeyFile } from './gossip-keys';
import type { GossipPort } from './gossip-port';
import { kernelAnswers } from './kernel-answers';
import { LostHosts } from './lost-hosts';
import { networkAnswers, type Asking } from './network-answers';
import { formatAddress, parseAddress } from './swim-udp/socket-address';
import { SwimUdp, type Detour, type Peer } from './swim-udp/swim-udp';

export interface GossipOptions extends Asking {
  readonly config: HostAgentConfig;
  /** To the hosts of other sites. */
  readonly detour: Detour;
  readonly port: GossipPort;
  readonly link: HostState['link'];
  readonly mailbox: Poster;
  readonly time: Time;
  readonly logger: Logger;
}

type MemberStatus = ReplyOf<typeof agentStatusContract>['members'][number];

/** A lost host costs connections, so even a preset for one machine waits this long for its kernel. */
const minAnswerMs = 500;
/** Without a manager, nobody names the hosts that have booted. So a few of those that gossip lacks are tried now and then. */
const search = { everyMs: 5_000, hosts: 8 };

export class Gossip {
  readonly cutOff: CutOff;
  readonly networkAnswers: (host: string) => Promise<boolean>;
  readonly #lostHosts: LostHosts;
  #swim: SwimUdp | null = null;
  #keyFile: GossipKeyFile | undefined;
  #keys: Uint8Array[] = [];
  /** The sockets are opened and closed one step at a time. */
  readonly #mutex = new Mutex();
  #state: 'new' | 'started' | 'stopped' = 'new';
  /** The addresses to join when the sockets are open. */
  #awaited: readonly string[] = [];
  #cancelSearch: (() => void) | undefined;
  #searched = 0;

  constructor(private readonly options: GossipOptions) {
    const { config, current, mailbox, detour, time, logger } = options;
    const answerMs = Math.max(minAnswerMs, swimConfig(config.gossipPreset).probeTimeoutMs);
    const answers = (address: string) => kernelAnswers(address, answerMs, detour);
    this.networkAnswers = (host) => networkAnswers(host, answerMs, options);
    this.cutOff = new CutOff({
      others: () => new Map(this.#others().map(({ name, address }) => [name, address])),
      suspects: () => this.#suspects(),
      answers,
      time,
    });
    this.#lostHosts = new LostHosts({
      onChange: (hosts) => mailbox.post({ kind: 'hostsLost', hosts }),
      services: () => current.share.services ?? [],
      isListed: (host) => config.discoveryDir !== undefined && isListed(host, current.share),
      suspects: () => this.#suspects(),
      isAlone: () => this.#isAlone,
      networkAnswers: this.networkAnswers,
      answers,
      time,
      logger,
    });
  }

  /** Whether the host runs from its saved state. */
  get #isAlone(): boolean {
    return this.options.link.aloneSince !== undefined;
  }

  /** The address at which other hosts reach this one. */
  get address(): string {
    const { config, port } = this.options;
    return formatAddress({ host: config.vtep, port: port.current });
  }

  /** The first encrypts. */
  get keys(): readonly Uint8Array[] {
    return this.#keys;
  }

  /** Reads the keys, and throws if there are none in their file. */
  prepare(): void {
    this.#keys = bytesOf(this.#startKeyFile() ?? this.options.config.gossipKeys);
    this.#cancelSearch = every(this.options.time, search.everyMs, () => {
      // A failure of the sockets shows as a lost port.
      if (this.options.port.isLost) void this.start().catch(() => undefined);
      void this.search();
    });
  }

  /**
   * Opens the sockets, unless they are open. Other hosts take that as a sign that this one has its
   * networks. If another program has the port, the host works without gossip.
   */
  start(): Promise<void> {
    return this.#mutex.pass(() => this.#open());
  }

  /** Never rejects. */
  leavePortToSwarm(): Promise<void> {
    const { port } = this.options;
    return this.#reopenIf(
      () => port.isWantedBySwarm,
      () => port.leaveToSwarm(),
    );
  }

  /** Call with each whole share. The other hosts know this one by its stand-in. Never rejects. */
  followStandIn(): Promise<void> {
    return this.#reopenIf(
      () => this.#swim !== null && this.#swim.self.address !== this.#advertised,
    );
  }

  get #advertised(): string {
    const { hostId, current, config, port } = this.options;
    const host = standInOf(hostId, current.share.hosts) ?? config.vtep;
    return formatAddress({ host, port: port.current });
  }

  #reopenIf(isDue: () => boolean, meanwhile?: () => Promise<void>): Promise<void> {
    const { port, logger } = this.options;
    const reopen = async (): Promise<void> => {
      if (!isDue()) return;
      await this.#close();
      await meanwhile?.();
      if (this.#state === 'started') await this.#open();
    };
    return this.#mutex.pass(reopen).catch((thrown: unknown) => {
      port.isLost = true;
      logger.failed('start gossip', { fault: String(thrown) });
    });
  }

  /** Joins the hosts of the share while this one has no manager. Never rejects: its own address may come up late after a boot. */
  async search(): Promise<void> {
    const { current, port, config, logger } = this.options;
    if (!this.#isAlone || current.share.hosts.length === 0) return;
    await this.start().catch((thrown: unknown) => {
      logger.failed('start gossip', { fault: String(thrown) });
    });
    const absent = [...this.#suspects().values()];
    const from = (this.#searched += search.hosts) % Math.max(1, absent.length);
    const some = [...absent.slice(from), ...absent.slice(0, from)].slice(0, search.hosts);
    // A share does not tell ports. Hosts of the same swarm have probably moved like this one.
    const moved = some.map((address) => address.replace(/\d+$/, String(port.current)));
    this.rejoin(port.current === config.gossipPort ? some : [...new Set([...some, ...moved])]);
  }

  async #open(): Promise<void> {
    if (this.#swim !== null || this.#state === 'stopped') return;
    const { hostId: name, port, detour, logger } = this.options;
    const { bootId, vtep: host, gossipPreset } = this.options.config;
    const config = swimConfig(gossipPreset);
    const bind = { host, port: port.current };
    try {
      const own = { name, bootId, advertise: this.#advertised, keys: this.#keys };
      this.#swim = await SwimUdp.start({ ...own, config, bind, detour });
    } catch (thrown) {
      if ((thrown as NodeJS.ErrnoException).code !== 'EADDRINUSE') throw thrown;
      if (port.isWantedBySwarm) return port.leaveToSwarm().then(() => this.#open());
    }
    if (this.#state === 'new') this.#lostHosts.start();
    this.#state = 'started';
    port.isLost = this.#swim === null;
    if (this.#swim === null) return;
    this.#swim.onEvent((event) => {
      if (!('member' in event)) return;
      logger.info({ event: event.kind, member: event.member.name }, 'gossip');
      this.options.mailbox.post({ kind: 'membersChanged' });
      if (event.kind === 'memberSuspect') void this.#lostHosts.check();
    });
    this.join(this.#awaited);
  }

  async #close(): Promise<void> {
    const swim = this.#swim;
    this.#awaited = this.#others()
      .slice(0, search.hosts)
      .map(({ address }) => address);
    this.#swim = null;
    await swim?.stop();
  }

  #startKeyFile(): readonly string[] | undefined {
    const { config, time, logger } = this.options;
    const path = config.gossipKeysFile;
    if (path === undefined) return undefined;
    const onKeys = (keys: readonly string[]): void => {
      this.#keys = bytesOf(keys);
      this.#swim?.setKeys(this.#keys);
    };
    this.#keyFile = new GossipKeyFile({ path, time, logger, onKeys });
    return this.#keyFile.start();
  }

  /** Ignores invalid addresses, which other hosts may have sent. */
  join(addresses: readonly string[]): void {
    this.#awaited = this.#swim === null ? addresses : [];
    const known = new Set(this.members().map((member) => member.address));
    const others = addresses.filter((text) => parseAddress(text) !== null && !known.has(text));
    if (others.length > 0) this.#swim?.join(others);
  }

  /** Contacts those that are not alive, whose paths have begun to work. */
  rejoin(addresses: readonly string[]): void {
    const alive = new Set(
      this.members().flatMap(({ state, address }) => (state === 'alive' ? address : [])),
    );
    const others = addresses.filter((text) => parseAddress(text) !== null && !alive.has(text));
    if (others.length > 0) this.#swim?.join(others);
  }

  /** Resolves when the hosts that are suspected now have answered, or count as lost. */
  checkSuspects(): Promise<void> {
    return this.#lostHosts.check();
  }

  get localHealth(): number {
    return this.#swim?.localHealth ?? 0;
  }

  members(): readonly Peer[] {
    return this.#swim?.members() ?? [];
  }

  #others(): Peer[] {
    return this.members().filter(({ name }) => name !== this.options.hostId);
  }

  #suspects(): Map<string, string> {
    const { hostId, config, current } = this.options;
    const port = config.gossipPort;
    const suspects = new Map<string, string>();
    // Gossip forgets dead members, and a restarted agent has never known them.
    const { hosts, peers = [] } = current.share;
    const met = new Set(this.members().map(({ name }) => name));
    for (const { id, vtep: host, live } of hosts) {
      if ((!live || (this.#isAlone && !met.has(id))) && id !== hostId)
        suspects.set(id, formatAddress({ host, port }));
    }
    for (const { id, gossip } of peers) if (gossip && suspects.has(id)) suspects.set(id, gossip);
    const vteps = new Map(hosts.map(({ id, vtep }) => [id, vtep]));
    // These gossip through a tunnel.
    for (const { id, gossip } of peers) if (gossip) vteps.delete(id);
    for (const { name, address, state } of this.members()) {
      const host = vteps.get(name);
      // It has moved or been replaced, and frames go to its old address until the next share.
      if (host !== undefined && host !== parseAddress(address)?.host)
        suspects.set(name, formatAddress({ host, port }));
      else if (state !== 'alive' || suspects.has(name)) suspects.set(name, address);
    }
    return suspects;
  }

  opinions(): Opinion[] {
    return this.#others().map(({ name: host, state, incarnation, reach }) => ({
      host,
      state,
      incarnation,
      ...(isBlocked({ state, reach }) ? { udpBlocked: true as const } : {}),
    }));
  }

  /** All members, with round-trip times measured by this host's probes. */
  status(): MemberStatus[] {
    return this.members().map(({ name: host, state, incarnation, reach }) => ({
      host,
      state,
      incarnation,
      ...(reach.rttMs === null ? {} : { rttMs: rounded(reach.rttMs) }),
      ...(reach.rttVarianceMs === null ? {} : { rttVarianceMs: rounded(reach.rttVarianceMs) }),
      ...(isBlocked({ state, reach }) ? { udpBlocked: true as const } : {}),
    }));
  }

  /** Doesn't announce it: other hosts must notice when an agent stops. */
  async stop(): Promise<void> {
    this.#cancelSearch?.();
    this.#keyFile?.stop();
    await this.#mutex.pass(async () => {
      this.#state = 'stopped';
      this.#lostHosts.stop();
      await this.#close();
    });
  }
}

/** Whether proxies are offered containers of the host. */
function isListed(host: string, { networks, endpoints }: Share): boolean {
  const ids = new Set(networks.flatMap(({ id, discovery }) => (discovery ? id : [])));
  return ids.size > 0 && endpoints.some((each) => each.host === host && ids.has(each.networkId));
}

function bytesOf(keys: readonly string[]): Uint8Array[] {
  return keys.map((key) => Buffer.from(key, 'base64'));
}

/** Probes say nothing about the network path to a dead member. */
function isBlocked({ state, reach }: Pick<Peer, 'state' | 'reach'>): boolean {
  return isLive({ state }) && reach.isUdpBlocked;
}

/** Rounds to microseconds. */
const rounded = (ms: number): number => Math.round(ms * 1_000) / 1_000;
