// The cluster in one process: the registry's domain and ipam's actors with a store in memory,
// simulated agents and a simulated clock.

import { createHash } from 'node:crypto';
import {
  changeNetworkContract,
  clusterStatusContract,
  deviceKeyContract,
  devicePeersContract,
  hostProtocolVersion,
  keys,
  reportUseContract,
  networkCommandSchema,
  SkeinError,
  type NetworkCommand,
  type NetworkRecord,
  type ParsedRequestOf,
  type Problem,
  type ReportedProblem,
  type registerHostContract,
  type Share,
  type ShareDelta,
} from '@skein/contracts';
import { AddressRouter, NetworkCatalog } from '@skein/address-service';
import { address, sortableAddress } from '@skein/ip';
import { defaultPools } from '@skein/ipam';
import { Deadline, silentLogger, type Messenger, type RequestContext } from '@skein/messaging';
import { hasExpired, stampOf, KeptShare } from '@skein/share';
import { createMemoryStore, type MemoryStore } from '@skein/store-client/test';
import { systemTime } from '@skein/machine';
import type { Time } from '@skein/basics';
import { domainOf, type Domain, type DomainOptions } from '../src/domain';
import type { ProgramReply, ProgramRequest } from '../src/feeds/agent-programs';
import type { Admit } from '../src/hosts/host-registry';
import { ProblemList } from '../src/problems/problem-list';
import type { SendCommand } from '../src/network-commands';
import { FreshView } from '../src/state/fresh-view';
import { StoreFollower } from '../src/state/store-follower';
import { networkRecord, settled } from './records';

/** What a host reports whose kernel lacks nothing. */
export const features = [
  ...['services', 'routing', 'ports', 'policy', 'outbound', 'host-access'],
  'egress',
  ...['encryption', 'fencing', 'ipv6', 'multicast', 'flows', 'domains'],
  ...['devices'],
];

/** What a host has unless a test gives its features. */
const basicFeatures = ['fencing', 'ipv6', 'multicast'];

let idCount = 0;
/** Returns an id that looks random, and is the same in each run. */
export const newId = (): string =>
  createHash('sha256').update(String(++idCount)).digest('hex').slice(0, 20);

/** Returns a key in WireGuard's form. */
export const keyOf = (owner: string): string => createHash('sha256').update(owner).digest('base64');

export function context(timeoutMs = 5_000): RequestContext {
  return { requestId: 'request-1', deadline: Deadline.after(timeoutMs), subject: 'test' };
}

/** An agent that executes all requests unless it is silent. */
export class SimulatedAgent {
  readonly kept = new KeptShare();
  bootId = 'boot-1';
  programmed = 0;
  isEnding = false;
  pushes = 0;
  isSilent = false;
  faults: ProgramReply['faults'] = [];
  problems: ReportedProblem[] | undefined;

  /** Whether its kernel gets the peers of devices. */
  hasWireguard = true;

  constructor(readonly id: string) {}

  /** The devices that it lets in. */
  peers(nowMs: number): { publicKey: string }[] {
    if (this.isSilent) throw new SkeinError('unavailable', 'no agent');
    const own = this.kept.toShare().endpoints.filter(({ host }) => host === this.id);
    return own.flatMap(({ device }) =>
      device && this.hasWireguard && !hasExpired(device, nowMs) ? device : [],
    );
  }

  program(request: ProgramRequest): ProgramReply {
    if (this.isSilent) throw new SkeinError('unavailable', 'no agent');
    this.pushes += 1;
    if (request.kind === 'snapshot') this.kept.replace(request.share as Share);
    const fits = request.kind === 'snapshot' || request.base === this.programmed;
    if (request.kind === 'delta' && fits) this.kept.apply(request.delta as ShareDelta);
    if (fits) this.programmed = request.revision;
    const { id: host, bootId, programmed, kept, faults, isEnding } = this;
    const { digest } = kept;
    return { host, bootId, programmed, digest, snapshotWanted: !fits, faults, isEnding };
  }
}

/** The real actors of ipam with the same store. Records their commands. */
class RecordedIpam {
  readonly commands: NetworkCommand[] = [];
  /** Thrown instead of executing a command. */
  refusal: SkeinError | undefined;
  /** Called before each command. */
  before: (command: NetworkCommand) => Promise<void> | void = () => undefined;
  readonly catalog: NetworkCatalog;
  readonly #router: AddressRouter;

  constructor(store: MemoryStore) {
    this.catalog = new NetworkCatalog(store, defaultPools, systemTime, newId);
    this.#router = new AddressRouter({
      store,
      messenger: { request: () => Promise.reject(new SkeinError('unavailable', 'none')) },
      serveActor: () => () => undefined,
      networkIdOf: async (id) => id,
      replica: 'ipam-1',
      restMs: 0,
      activationTtlMs: 60_000,
      logger: silentLogger,
      time: systemTime,
    });
  }

  readonly send: SendCommand = async (network, sent, asked = context()) => {
    const command = networkCommandSchema.parse(sent);
    this.commands.push(command);
    await this.before(command);
    if (this.refusal !== undefined) throw this.refusal;
    return this.#router.command({ network, command }, asked);
  };

  /** Endpoints whose addresses were released. */
  get released(): string[] {
    return this.commands.flatMap((each) =>
      each.kind === 'release' || (each.kind === 'detach' && each.isSilent) ? each.endpointIds : [],
    );
  }

  stop(): Promise<void> {
    return this.#router.stop();
  }
}

/** The key of the registry's activation. */
const activation = keys.actor('registry', 'main');

export class World {
  readonly store = createMemoryStore();
  readonly agents = new Map<string, SimulatedAgent>();
  readonly ipam = new RecordedIpam(this.store);
  now = 1_000_000;
  /** The wall clock. `now` is the monotonic clock. */
  wallNow: number | undefined;
  isActive = true;
  /** Conditions for the registration of a host. */
  admit: Admit | undefined;
  /** Takes effect with the next `takeOver`. */
  managers: DomainOptions['managers'];
  /** Answers requests to agents, other than pushes. */
  askAgent: Messenger['request'] = () => Promise.reject(new SkeinError('unavailable', 'none'));
  domain!: Domain;
  problemList!: ProblemList;
  view!: FreshView;
  #follower!: StoreFollower;
  #time!: Time;
  #ids = 0;
  #fencing = 0;

  static async open(): Promise<World> {
    const world = new World();
    await world.#open();
    return world;
  }

  async close(): Promise<void> {
    this.problemList.stop();
    this.domain.stages.stop();
    this.domain.feeds.stop();
    this.domain.commands.stop();
    this.domain.restore.stop();
    this.#follower.stop();
    await this.ipam.stop();
  }

  agent(id: string): SimulatedAgent {
    return this.agents.get(id)!;
  }

  async network(id: string, name: string, fields: Partial<NetworkRecord> = {}): Promise<void> {
    const record = networkRecord(id, name, fields);
    const value = JSON.stringify(record);
    const { created: cause, subnets } = record;
    const gateways = subnets.map(({ gateway }) => {
      const key = keys.address(id, sortableAddress(address(gateway)));
      const held = { address: gateway, networkId: id, state: 'held', kind: 'gateway', cause };
      return {
        type: 'put' as const,
        key,
        value: JSON.stringify({ ...held, reservedAs: 'gateway' }),
      };
    });
    await this.store.txn({
      success: [
        ...gateways,
        { type: 'put', key: keys.network(id), value },
        { type: 'put', key: keys.networkName(name), value: JSON.stringify({ networkId: id }) },
      ],
    });
  }

  async host(id: string, fields: Partial<ParsedRequestOf<typeof registerHostContract>> = {}) {
    if (!this.agents.has(id)) this.agents.set(id, new SimulatedAgent(id));
    const number = id.replace(/\D/g, '');
    const registration = {
      id,
      name: id,
      vtep: `192.0.2.${number}`,
      gossip: `192.0.2.${number}:7946`,
      underlayMtu: 1_500,
      bootId: 'boot-1',
      labels: {},
      features: basicFeatures,
      protocolVersion: hostProtocolVersion,
      replaces: this.view.state.host(id)?.bootId,
      ...fields,
    };
    // A reboot takes some time.
    if (this.agent(id).bootId !== registration.bootId) this.now += 2_000;
    this.agent(id).bootId = registration.bootId;
    const reply = await this.domain.registry.register(registration, context());
    await settled();
    return reply;
  }

  /** A heartbeat with the state that the agent has programmed. */
  heartbeat(id: string, dead: string[] = [], bootId = 'boot-1', alive: string[] = []) {
    const { programmed, kept, problems } = this.agent(id);
    return this.domain.registry.heartbeat({
      host: id,
      bootId,
      programmed,
      digest: kept.digest,
      repairs: {},
      problems,
      features: this.view.state.host(id)?.features,
      protocolVersion: hostProtocolVersion,
      opinions: [
        ...dead.map((host) => ({ host, state: 'dead' as const, incarnation: 1 })),
        ...alive.map((host) => ({ host, state: 'alive' as const, incarnation: 1 })),
      ],
    });
  }

  /** The list as `skein doctor` gets it, or only its problems with one code. */
  async problems(code?: string): Promise<Problem[]> {
    const { problems } = await this.problemList.list({ fresh: true }, context());
    return problems.filter((problem) => code === undefined || problem.code === code);
  }

  attach(network: string, host: string, fields: object = {}) {
    const endpoints = [{ host, ...fields }];
    return this.domain.attachments.create({ network, endpoints, waitMs: 300 }, context(30_000));
  }

  /** Its host reports that the container has stopped, and keeps the addresses. */
  async stop(endpointId: string): Promise<void> {
    await this.#reportUse(endpointId, { endpointId, state: 'stopped', description: {} });
  }

  /** Its host reports that the container of `formerId` runs again, with a new endpoint. */
  async resume(formerId: string, endpointId: string, description: object = {}): Promise<void> {
    await this.#reportUse(formerId, { endpointId, state: 'running', description });
  }

  async #reportUse(storedId: string, facts: object): Promise<void> {
    const { state } = this.view;
    const stored = (state.endpoint(storedId) ?? state.kept(storedId))!;
    const { host, networkId: network, addresses, mac, engine = 'docker' } = stored;
    const { grant, version } = stampOf(stored);
    const use = { grant, version: version + 1, writer: 'test' };
    const place = { host, bootId: state.host(host)?.bootId, network, addresses };
    const report = reportUseContract.request.parse({ ...place, mac, engine, use, ...facts });
    await this.domain.uses.take(report, context());
    await settled();
  }

  async #open(): Promise<void> {
    const { store } = this;
    const time: Time = {
      ...systemTime,
      wallMs: () => this.wallNow ?? this.now,
      monotonicMs: () => this.now,
    };
    const logger = silentLogger;
    const view = new FreshView({ store, time, logger });
    this.view = view;
    this.#follower = new StoreFollower(
      { store, time, logger },
      {
        onState: (revision, kvs) => view.reset(revision, kvs),
        onEvents: (revisions) => view.advance(revisions),
        onProgress: (revision) => view.progress(revision),
        resumeAt: () => undefined,
        onGap: () => undefined,
      },
    );
    await this.#follower.start();
    this.#time = time;
    this.#openDomain();
  }

  /** Activates another replica. Returns the previous one, which does not know yet that it was replaced. */
  async takeOver(): Promise<Domain> {
    const replaced = this.domain;
    await this.store.delete({ key: activation });
    const { revision } = await this.store.put({ key: activation, value: '{}' });
    this.#fencing = revision;
    await settled();
    this.#openDomain();
    return replaced;
  }

  #openDomain(): void {
    const { store, view } = this;
    const time = this.#time;
    const logger = silentLogger;
    const fencing = this.#fencing;
    const fence = () =>
      ({ key: activation, target: 'createRevision', operator: '=', value: fencing }) as const;
    this.domain = domainOf(
      {
        config: { holdDownMs: 0 },
        messenger: {
          request: async (contract, body, options) => {
            const { instance = '' } = options ?? {};
            if (contract.verb === changeNetworkContract.verb)
              return this.ipam.catalog.update(body as never, context()) as never;
            if (contract.verb === deviceKeyContract.verb)
              return { publicKey: keyOf(instance) } as never;
            if (contract.verb === devicePeersContract.verb)
              return { peers: this.agent(instance).peers(time.wallMs()) } as never;
            return this.askAgent(contract, body, options);
          },
        },
        logger,
        store,
        view,
        send: this.ipam.send,
        program: async (id, request) => this.agent(id).program(request),
        managers: this.managers,
        admit: async (id, context) => this.admit?.(id, context),
        time,
        isActive: () => this.isActive,
        ids: { id: () => `${String(++this.#ids).padStart(8, '0')}-endpoint` },
      },
      fence,
    );
    const ask = async ({ verb }: { verb: string }) =>
      verb === clusterStatusContract.verb ? { members: [] } : { subnets: [] };
    this.problemList = new ProblemList({
      domain: this.domain,
      managers: { list: async () => ({ managers: [], revision: 0 }) },
      messenger: { request: ask as never },
      failingTasks: () => [],
      historyFault: () => undefined,
      store,
      fence,
      time,
      logger,
    });
    this.domain.feeds.start();
    this.domain.restore.start();
  }
}
