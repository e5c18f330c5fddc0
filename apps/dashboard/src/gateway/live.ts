// The state that all views show: a snapshot, the events after it, and data that is polled because no event reports it. How events and
// answers change the state is in model/.

import {
  isDenied,
  SkeinError,
  type HistoryEvent,
  type Problem,
  type ReplicaAnswer,
  type ReplyOf,
  type reachabilityContract,
  type Role,
} from '@skein/contracts';
import type { GatewayClient, StreamedEvent } from '@skein/gateway-client';
import { afterObservation, emptyRaft, type Raft, type RaftObservation } from '../model/raft';
import {
  afterEvents,
  needsLists,
  emptyWorld,
  withDetails,
  withLists,
  worldOf,
  type World,
} from '../model/world';
import { EventStream } from './event-stream';
import { readEndpoints, readHosts, readNetworks, readSnapshot } from './lists';
import { Repeat, type Failure } from './repeat';

export type Reachability = ReplyOf<typeof reachabilityContract>;

/** An event with a key and a time to show. Events that are not in the history have no revision. */
export interface Heard extends StreamedEvent {
  readonly key: string;
  readonly at: number;
}

export interface LiveState {
  /** The data is old while there is one. The oldest is first. */
  readonly failures: readonly Failure[];
  /** Why the gateway refuses the token. */
  readonly refusal: string | undefined;
  /** Until then, `world` is empty. */
  readonly isLoaded: boolean;
  readonly world: World;
  readonly raft: Raft;
  readonly reachability: Reachability | undefined;
  /** The managers as they have answered by themselves. Asked while no leader answers. */
  readonly replicas: readonly ReplicaAnswer[];
  readonly problems: readonly Problem[];
  /** The name and the role of the page's token; undefined until they are known. */
  readonly tokenName?: string | undefined;
  readonly role: Role | undefined;
  /** The only networks that the page's token has. Undefined: the whole cluster, or not known yet. */
  readonly ownNetworks?: readonly string[] | undefined;
  /** Events since the page was opened, latest first. */
  readonly heard: readonly Heard[];
}

/** Data that is only polled while a view shows it. */
export type Interest = 'raft' | 'hosts';

const maxHeard = 500;
/** Timeout of polled requests. */
const limitMs = 10_000;
const restMs = {
  world: 500,
  cluster: 2_000,
  raft: 700,
  hosts: 2_500,
  role: 2_000,
  details: 1_500,
  problems: 3_000,
};

export class Live {
  readonly #listeners = new Set<() => void>();
  readonly #interests: Interest[] = [];
  readonly #repeats = {
    world: this.repeat(
      () => this.#askWorld(),
      () => (this.#state.failures.length > 0 ? restMs.cluster : restMs.world),
    ),
    cluster: this.repeat(
      () => this.#askCluster(),
      () => (this.#wants('raft') ? restMs.raft : restMs.cluster),
    ),
    hosts: this.#repeatEvery(() => this.#askHosts(), restMs.hosts),
    role: this.#repeatEvery(() => this.#askRole(), restMs.role),
    // The interval grows with the list, so that an open page costs the cluster little.
    details: this.repeat(
      () => this.#askDetails(),
      () => restMs.details + this.#state.world.endpoints.size,
    ),
    problems: this.#repeatEvery(() => this.#askProblems(), restMs.problems),
  };
  /** By the stream or the repeated request that has failed. */
  readonly #failures = new Map<EventStream | Repeat, Failure>();
  /** The last list of endpoints as text, so that an equal one redraws nothing. */
  #details = '';
  #state: LiveState = {
    failures: [],
    refusal: undefined,
    isLoaded: false,
    world: emptyWorld,
    raft: emptyRaft,
    reachability: undefined,
    replicas: [],
    problems: [],
    role: undefined,
    heard: [],
  };
  #stream: EventStream | undefined;
  #needsLists = false;
  #looseCount = 0;
  #closed = false;

  constructor(private readonly client: GatewayClient) {}

  readonly state = (): LiveState => this.#state;

  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  };

  start(): void {
    for (const repeat of Object.values(this.#repeats)) repeat.now();
  }

  close(): void {
    this.#closed = true;
    this.#stream?.close();
    for (const repeat of Object.values(this.#repeats)) repeat.close();
  }

  retryNow(): void {
    this.#stream?.retryNow();
    for (const source of this.#failures.keys()) if (source instanceof Repeat) source.now();
  }

  /** Returns a repeated request whose failure marks the page as old. */
  repeat(ask: () => Promise<unknown>, everyMs: () => number): Repeat {
    const repeat: Repeat = new Repeat(ask, everyMs, (failure) => this.#note(repeat, failure));
    return repeat;
  }

  /** Polls this data until the returned function is called. */
  want(interest: Interest): () => void {
    this.#interests.push(interest);
    this.#repeats[interest === 'raft' ? 'cluster' : 'hosts'].now();
    return () => void this.#interests.splice(this.#interests.indexOf(interest), 1);
  }

  #repeatEvery(ask: () => Promise<unknown>, everyMs: number): Repeat {
    return this.repeat(ask, () => everyMs);
  }

  #wants(interest: Interest): boolean {
    return this.#interests.includes(interest);
  }

  /** Reads the snapshot, and later the lists whenever events have made them old. */
  async #askWorld(): Promise<void> {
    if (this.#state.role === undefined) return;
    if (this.#stream === undefined) return this.#begin();
    if (!this.#needsLists) return;
    this.#needsLists = false;
    const lists = Promise.all([readHosts(this.client), readNetworks(this.client)]);
    const { world: before } = this.#state;
    const [hosts, networks] = await lists.catch((thrown: unknown) => {
      this.#needsLists = true;
      throw thrown;
    });
    // The store was replaced or restored, so the known state is no longer valid.
    if (Math.max(hosts.revision, networks.revision) < before.revision) {
      this.#stream.close();
      this.#note(this.#stream, undefined);
      this.#stream = undefined;
      return this.#begin();
    }
    const loaded = { hosts: hosts.items, networks: networks.items };
    this.#set({ world: withLists(this.#state.world, loaded) });
  }

  async #begin(): Promise<void> {
    const world = worldOf(await readSnapshot(this.client, this.#state.ownNetworks));
    if (this.#closed) return;
    this.#set({ world, isLoaded: true });
    const stream: EventStream = new EventStream(this.client, world.revision, {
      opened: () => this.#note(stream, undefined),
      heard: (events) => this.#heard(events),
      lost: (error) => {
        this.#needsLists = true;
        this.#note(stream, { since: Date.now(), error });
      },
    });
    this.#stream = stream;
    void stream.run();
  }

  /** `failure`: undefined if the source works again, or has ended. */
  #note(source: EventStream | Repeat, failure: Failure | undefined): void {
    const earlier = this.#failures.get(source);
    if (failure === undefined && earlier === undefined) return;
    if (failure === undefined) this.#failures.delete(source);
    else this.#failures.set(source, { ...failure, since: earlier?.since ?? failure.since });
    if (failure && isDenied(failure.error.code)) this.#set({ refusal: failure.error.message });
    this.#set({ failures: [...this.#failures.values()] });
  }

  #heard(events: readonly StreamedEvent[]): void {
    const now = Date.now();
    const kept = events.filter((event): event is HistoryEvent => event.revision !== undefined);
    const shown = events.map((event): Heard => {
      const at = event.at ?? Number(event.body['at'] ?? now);
      const { revision, position = 0 } = event;
      const key =
        revision === undefined ? `~${(this.#looseCount += 1)}` : `${revision}.${position}`;
      return { ...event, key, at };
    });
    const known = new Set(this.#state.heard.map(({ key }) => key));
    const fresh = shown.filter(({ key }) => !known.has(key)).reverse();
    this.#set({
      world: afterEvents(this.#state.world, kept),
      heard: [...fresh, ...this.#state.heard].slice(0, maxHeard),
    });
    for (const event of events) if (event.type === 'cluster.leader-changed') this.#told(event);
    if (kept.length > 0) this.#details = '';
    this.#needsLists ||= needsLists(events);
  }

  #told({ body }: StreamedEvent): void {
    const leaderId = typeof body['leaderId'] === 'string' ? body['leaderId'] : null;
    this.#see({ kind: 'leaderChanged', at: Date.now(), term: Number(body['term']), leaderId });
    this.#repeats.cluster.now();
  }

  async #askHosts(): Promise<void> {
    if (!this.#wants('hosts') || !this.hasWholeCluster) return;
    const [hosts, reachability] = await Promise.all([
      readHosts(this.client),
      this.client.ask('/v1/reachability', {}, limitMs),
    ]);
    const world = withLists(this.#state.world, { hosts: hosts.items });
    this.#set({ world, reachability });
  }

  /** No event tells of the service, the health or the faults of an endpoint. */
  async #askDetails(): Promise<void> {
    if (!this.#state.isLoaded) return;
    const { endpoints } = await readEndpoints(this.client, this.#state.ownNetworks);
    const text = JSON.stringify(endpoints);
    if (text !== this.#details) this.#set({ world: withDetails(this.#state.world, endpoints) });
    this.#details = text;
  }

  async #askProblems(): Promise<void> {
    const { problems } = await this.client.ask('/v1/problems', {});
    if (JSON.stringify(problems) !== JSON.stringify(this.#state.problems)) this.#set({ problems });
  }

  /** Polled only until it is known, since the role of a token never changes. */
  async #askRole(): Promise<void> {
    const { name, role, networks } = await this.client.ask('/v1/tokens/self', {}, limitMs);
    this.#set({ tokenName: name, role, ownNetworks: networks });
    this.#repeats.role.close();
    this.#repeats.world.now();
    this.#repeats.cluster.now();
  }

  /** False until the token is known. A request that it may not send would sign the page out. */
  get hasWholeCluster(): boolean {
    return this.#state.role !== undefined && this.#state.ownNetworks === undefined;
  }

  async #askCluster(): Promise<void> {
    if (!this.hasWholeCluster) return;
    const status = await this.client.ask('/v1/cluster', {}, limitMs).catch(noAnswer);
    const at = Date.now();
    this.#see(status === null ? { kind: 'noLeader', at } : { kind: 'cluster', at, status });
    if (this.#wants('raft') || status === null) await this.#askReplicas();
    else if (this.#state.replicas.length > 0) this.#set({ replicas: [] });
  }

  async #askReplicas(): Promise<void> {
    const { replicas } = await this.client.ask('/v1/cluster/replicas', {}, limitMs);
    this.#set({ replicas });
    for (const { id, status = null } of replicas)
      this.#see({ kind: 'replica', at: Date.now(), id, status });
  }

  #see(observation: RaftObservation): void {
    this.#set({ raft: afterObservation(this.#state.raft, observation) });
  }

  #set(change: Partial<LiveState>): void {
    if (this.#closed) return;
    this.#state = { ...this.#state, ...change };
    for (const listener of this.#listeners) listener();
  }
}

/** Null if the gateway got no answer from the managers. Other errors say nothing about them, so this throws. */
function noAnswer(thrown: unknown): null {
  const { code, facts } = SkeinError.from(thrown);
  // The error of a proxy, or of a connection, has no request id.
  const isFromGateway = facts['requestId'] !== undefined;
  if (!isFromGateway || isDenied(code) || code === 'overloaded') throw thrown;
  return null;
}
