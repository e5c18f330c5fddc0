// The managers: replicas of the cluster simulation, each with the store's service.

import type { KeyValue } from '@skein/contracts';
import type { Conversations } from '@skein/messaging';
import type { RevisionEvents, Store as StoreCore } from '@skein/store';
import { StoreClient, type Store } from '@skein/store-client';
import { ClusterReplica, type ReplicaWorld } from '../cluster/replica';
import type { ReplicaConditions } from '../cluster/options';
import type { EventQueue } from '../event-queue';
import type { Place } from '../place';
import type { Random } from '../random';
import type { SimulatedNats } from './simulated-nats';
import type { StoreCluster } from './store-cluster';
import { StoreService } from './store-service';

export interface ManagersWorld {
  readonly queue: EventQueue;
  readonly random: Random;
  readonly nats: SimulatedNats;
  readonly conditions: ReplicaConditions;
  /** Default: 3. */
  readonly managerCount?: number;
  /** Maximum size of a watch message. */
  readonly watchCharacters: number;
  /** Called once for each revision, in order, when the first replica applies it. */
  readonly onCommit: (revision: RevisionEvents) => void;
  readonly onStep: (replica: string, what: string) => void;
  readonly onFailure: (message: string) => void;
  readonly onRun: () => void;
  readonly trace: (line: string) => void;
}

export class Managers implements StoreCluster {
  readonly members: ClusterReplica[];
  private readonly services = new Map<string, StoreService>();
  private seenRevision = 0;

  constructor(private readonly world: ManagersWorld) {
    const ids = ['m1', 'm2', 'm3'].slice(0, world.managerCount);
    const configuration = { incoming: ids, outgoing: [], learners: [] };
    const replicaWorld = this.replicaWorld();
    this.members = ids.map(
      (id) => new ClusterReplica({ id, configuration, rate: 1 }, replicaWorld),
    );
  }

  start(): void {
    for (const replica of this.members) replica.start();
  }

  get hasLeader(): boolean {
    return this.members.some((each) => each.isUp && each.core?.isLeading === true);
  }

  read(prefix: string): { kvs: readonly KeyValue[]; revision: number } {
    const stores = this.members.flatMap(({ store }) => store ?? []);
    const newest = stores.sort((a, b) => b.status.revision - a.status.revision)[0];
    const outcome = newest?.range({ key: prefix, prefix: true });
    return outcome?.ok === true ? outcome.reply : { kvs: [], revision: 0 };
  }

  client(place: Place, messenger: Conversations, random: Random): Store {
    return StoreClient.connect(messenger, {
      time: place.time,
      random: () => random.next(),
      clientId: `${place.name}-${place.life}`,
      batching: false,
    });
  }

  differences(): string[] {
    const hashes = new Map<number, string>();
    return this.members.flatMap(({ id, store }) => {
      if (store === null) return [];
      const { appliedIndex, stateHash } = store.status;
      const other = hashes.get(appliedIndex);
      hashes.set(appliedIndex, stateHash);
      return other === undefined || other === stateHash ? [] : [`${id} at ${appliedIndex}`];
    });
  }

  private replicaWorld(): ReplicaWorld {
    const { queue, random, conditions, nats } = this.world;
    const carry = (from: string, to: string, run: (replica: ClusterReplica) => void): void =>
      nats.send(from, {
        kind: 'direct',
        to,
        run: () => {
          const replica = this.members.find((each) => each.id === to);
          if (replica !== undefined) run(replica);
        },
      });
    return {
      queue,
      random: random.fork(),
      conditions,
      planted: null,
      send: (from, { to, message }) =>
        carry(from.id, to, (replica) => replica.receive({ message })),
      listenerOf: (replica) => this.serviceOf(replica).listener(),
      notify: (from, to, notice) => carry(from.id, to, (replica) => replica.receive({ notice })),
      observer: {
        started: ({ id }) => this.world.trace(`${id} starts`),
        stepped: (replica, what) => this.stepped(replica, what),
        appending: () => undefined,
        persisted: () => undefined,
        traced: ({ id }, fact) => this.world.trace(`${id} ! ${JSON.stringify(fact)}`),
        failed: ({ id }, error) => this.world.onFailure(`${id}: ${error.stack ?? error.message}`),
      },
    };
  }

  private serviceOf(replica: ClusterReplica): StoreService {
    const known = this.services.get(replica.id);
    if (known !== undefined) return known;
    const made = new StoreService(replica, this.world);
    this.services.set(replica.id, made);
    return made;
  }

  private stepped(replica: ClusterReplica, what: string): void {
    this.world.onStep(replica.id, what);
    const { store } = replica;
    if (store !== null && store.status.revision > this.seenRevision) this.learn(store);
    this.services.get(replica.id)?.stepped();
  }

  private learn(store: StoreCore): void {
    const span = { single: false as const, from: '', end: undefined };
    while (this.seenRevision < store.status.revision) {
      const from = this.seenRevision + 1;
      const outcome = store.eventsSince({ from, span, previous: true });
      if (!outcome.ok) throw new Error('history was compacted before it was looked at');
      this.seenRevision = outcome.reply.through;
      for (const revision of outcome.reply.revisions) this.world.onCommit(revision);
    }
  }
}
