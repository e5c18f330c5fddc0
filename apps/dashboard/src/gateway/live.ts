// The state that all views show: a snapshot, the events after it, and data that is polled because no event reports it. How events and
// answers change the state is in model/.

import {
  isDenied,
  SkeinError,
  type HistoryEvent,
  type ReplyOf,
  type reachabilityContract,
  type Role,
} from '@skein/contracts';
import { GatewayUnreachable, type GatewayClient, type StreamedEvent } from '@skein/gateway-client';
import { backoffMs } from '../model/backoff';
import { afterObservation, emptyRaft, type Raft, type RaftObservation } from '../model/raft';
import {
  afterEvents,
  needsLists,
  emptyWorld,
  withDetails,
  withParts,
  worldOf,
  type World,
} from '../model/world';
import { EventStream } from './event-stream';
import { readEndpoints, readHosts, readNetworks, readSnapshot } from './lists';
import { Repeat } from './repeat';

export type Reachability = ReplyOf<typeof reachabilityContract>;

export type Connection =
  | { readonly kind: 'opening' }
  | { readonly kind: 'open' }
  | {
      readonly kind: 'away';
      readonly since: number;
      readonly retryAt: number;
      readonly why: string;
    }
  | { readonly kind: 'refused'; readonly why: string };

/** An event with a key and a time to show. Events that are not in the history have no revision. */
export interface Heard extends StreamedEvent {
  readonly key: string;
  readonly at: number;
}

export interface LiveState {
  readonly connection: Connection;
  readonly world: World;
  readonly raft: Raft;
  readonly reachability: Reachability | undefined;
  /** Role of the page's token; undefined until it is known. */
  readonly role: Role | undefined;
  /** Events since the page was opened, latest first. */
  readonly heard: readonly Heard[];
}

/** Data that is only polled while a view shows it. */
export type Interest = 'raft' | 'hosts';

const maxHeard = 500;
const listsAfterMs = 250;
/** Timeout of polled requests. */
const limitMs = 10_000;
const restMs = { cluster: 2_000, raft: 700, hosts: 2_500, role: 5_000, details: 1_500 };
/** A runtime reports the names of a container after the attach, and no event follows. They are polled for this long. */
const detailsForMs = 10_000;

export class Live {
  readonly #client: GatewayClient;
  readonly #listeners = new Set<() => void>();
  readonly #interests: Interest[] = [];
  readonly #repeats: Readonly<Record<'cluster' | 'hosts' | 'role' | 'details', Repeat>>;
  /** When each network last got an endpoint. */
  readonly #attachedAt = new Map<string, number>();
  #state: LiveState = {
    connection: { kind: 'opening' },
    world: emptyWorld,
    raft: emptyRaft,
    reachability: undefined,
    role: undefined,
    heard: [],
  };
  #stream: EventStream | undefined;
  #listsTimer: number | undefined;
  #looseCount = 0;
  #closed = false;

  constructor(client: GatewayClient) {
    this.#client = client;
    this.#repeats = {
      cluster: new Repeat(
        () => this.#askCluster(),
        () => (this.#wants('raft') ? restMs.raft : restMs.cluster),
      ),
      hosts: new Repeat(
        () => this.#askHosts(),
        () => restMs.hosts,
      ),
      role: new Repeat(
        () => this.#askRole(),
        () => restMs.role,
      ),
      details: new Repeat(
        () => this.#askDetails(),
        () => restMs.details,
      ),
    };
  }

  readonly state = (): LiveState => this.#state;

  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  };

  start(): void {
    this.#repeats.cluster.now();
    this.#repeats.role.now();
    this.#repeats.details.now();
    void this.#begin(0);
  }

  close(): void {
    this.#closed = true;
    this.#stream?.close();
    window.clearTimeout(this.#listsTimer);
    for (const repeat of Object.values(this.#repeats)) repeat.close();
  }

  retryNow(): void {
    this.#stream?.retryNow();
  }

  /** Polls this data until the returned function is called. */
  want(interest: Interest): () => void {
    this.#interests.push(interest);
    this.#repeats[interest === 'raft' ? 'cluster' : 'hosts'].now();
    return () => void this.#interests.splice(this.#interests.indexOf(interest), 1);
  }

  #wants(interest: Interest): boolean {
    return this.#interests.includes(interest);
  }

  async #begin(attempt: number): Promise<void> {
    try {
      const world = worldOf(await readSnapshot(this.#client));
      if (this.#closed) return;
      this.#set({ world });
      this.#stream = new EventStream(this.#client, world.revision, {
        opened: () => this.#opened(),
        heard: (events) => this.#heard(events),
        lost: (problem, retryAt) => this.#lost(problem, retryAt),
      });
      void this.#stream.run();
    } catch (thrown) {
      const waitMs = backoffMs(attempt, Math.random());
      this.#lost(SkeinError.from(thrown), Date.now() + waitMs);
      if (this.#closed || this.#state.connection.kind === 'refused') return;
      window.setTimeout(() => void this.#begin(attempt + 1), waitMs);
    }
  }

  #opened(): void {
    const wasAway = this.#state.connection.kind === 'away';
    this.#set({ connection: { kind: 'open' } });
    if (wasAway) void this.#askLists();
    this.#repeats.cluster.now();
  }

  #lost({ code, message }: SkeinError, retryAt: number): void {
    if (isDenied(code)) {
      this.#set({ connection: { kind: 'refused', why: message } });
      this.close();
      return;
    }
    const { connection } = this.#state;
    const since = connection.kind === 'away' ? connection.since : Date.now();
    this.#set({ connection: { kind: 'away', since, retryAt, why: message } });
  }

  #heard(events: readonly StreamedEvent[]): void {
    const now = Date.now();
    const kept = events.filter((event): event is HistoryEvent => event.revision !== undefined);
    const shown = events.map((event): Heard => {
      const at = event.at ?? Number(event.body['at'] ?? now);
      const key = event.revision === undefined ? `~${(this.#looseCount += 1)}` : keyOf(event);
      return { ...event, key, at };
    });
    const known = new Set(this.#state.heard.map(({ key }) => key));
    const fresh = shown.filter(({ key }) => !known.has(key)).reverse();
    this.#set({
      world: afterEvents(this.#state.world, kept),
      heard: [...fresh, ...this.#state.heard].slice(0, maxHeard),
    });
    for (const event of events) if (event.type === 'cluster.leader-changed') this.#told(event);
    for (const { type, body } of events)
      if (type === 'endpoint.attached') this.#attachedAt.set(String(body['networkId']), now);
    if (needsLists(events)) this.#askListsSoon();
  }

  #told({ body }: StreamedEvent): void {
    const leaderId = typeof body['leaderId'] === 'string' ? body['leaderId'] : null;
    this.#see({ kind: 'leaderChanged', at: Date.now(), term: Number(body['term']), leaderId });
    this.#repeats.cluster.now();
  }

  #askListsSoon(): void {
    window.clearTimeout(this.#listsTimer);
    this.#listsTimer = window.setTimeout(() => void this.#askLists(), listsAfterMs);
  }

  async #askLists(): Promise<void> {
    try {
      const [hosts, networks] = await Promise.all([
        readHosts(this.#client),
        readNetworks(this.#client),
      ]);
      const { world } = this.#state;
      // The store was replaced or restored, so the known state is no longer valid.
      if (Math.max(hosts.revision, networks.revision) < world.revision) {
        this.#stream?.close();
        await this.#begin(0);
        return;
      }
      this.#set({ world: withParts(world, { hosts: hosts.items, networks: networks.items }) });
    } catch {
      // Ignored: the event stream reports a lost connection, and the lists are read again after the next event.
    }
  }

  async #askHosts(): Promise<void> {
    if (!this.#wants('hosts')) return;
    const [hosts, reachability] = await Promise.all([
      readHosts(this.#client),
      this.#client.ask('/v1/reachability', {}, limitMs),
    ]);
    const world = withParts(this.#state.world, { hosts: hosts.items });
    this.#set({ world, reachability });
  }

  async #askDetails(): Promise<void> {
    for (const [network, at] of [...this.#attachedAt]) {
      if (Date.now() - at > detailsForMs) this.#attachedAt.delete(network);
      const { items } = await readEndpoints(this.#client, network);
      this.#set({ world: withDetails(this.#state.world, items) });
    }
  }

  /** Polled only until it is known, since the role of a token never changes. */
  async #askRole(): Promise<void> {
    const { role } = await this.#client.ask('/v1/tokens/self', {}, limitMs);
    this.#set({ role });
    this.#repeats.role.close();
  }

  async #askCluster(): Promise<void> {
    const status = await this.#client.ask('/v1/cluster', {}, limitMs).catch(noAnswer);
    const at = Date.now();
    this.#see(status === null ? { kind: 'noLeader', at } : { kind: 'cluster', at, status });
    if (this.#wants('raft') || status === null) await this.#askReplicas();
  }

  async #askReplicas(): Promise<void> {
    await Promise.all(
      this.#state.raft.managers.map(async ({ id }) => {
        const status = await this.#client
          .ask('/v1/cluster/replicas/{replica}', { replica: id }, limitMs)
          .catch(noAnswer);
        this.#see({ kind: 'replica', at: Date.now(), id, status });
      }),
    );
  }

  #see(observation: RaftObservation): void {
    this.#set({ raft: afterObservation(this.#state.raft, observation) });
  }

  #set(change: Partial<LiveState>): void {
    if (this.#closed && change.connection === undefined) return;
    this.#state = { ...this.#state, ...change };
    for (const listener of this.#listeners) listener();
  }
}

/** Null if the gateway answered with an error. If it is unreachable, the state of the managers is unknown, so this throws. */
function noAnswer(thrown: unknown): null {
  if (thrown instanceof GatewayUnreachable) throw thrown;
  return null;
}

function keyOf({ revision, position }: Partial<HistoryEvent>): string {
  return `${revision}.${position ?? 0}`;
}
