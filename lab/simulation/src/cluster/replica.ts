// One simulated replica: runs the production replica core on a simulated disk, network and clock.
import {
  type Configuration,
  type Envelope,
  type LogWrite,
  type NodeId,
  type RaftInput,
  type RaftMessage,
  type RaftStatus,
  type RaftTrace,
} from '@skein/raft';
import {
  replicaDefaults,
  ReplicaCore,
  type ReplicaListener,
  type ReplicaNotice,
  type ReplicaSettings,
} from '@skein/replica';
import { createStore, type Store } from '@skein/store';
import { SimulatedDisk } from '../disk';
import type { EventQueue } from '../event-queue';
import { Place } from '../place';
import type { Random } from '../random';
import { LogView } from './log-view';
import type { ReplicaConditions } from './options';
import type { PlantedClusterFault } from './planted-faults';
import { loadStore, SnapshotDisk, type DiskJob } from './snapshot-disk';
import { StoredReplica, type Damage, type RestoredReplica } from './stored-replica';
import { WatchServer } from './watch-server';

/** What the network carries between replicas. */
export type Payload = { readonly message: RaftMessage } | { readonly notice: ReplicaNotice };

export interface ReplicaWorld {
  readonly queue: EventQueue;
  readonly random: Random;
  readonly conditions: ReplicaConditions;
  readonly planted: PlantedClusterFault | null;
  readonly send: (from: ClusterReplica, envelope: Envelope) => void;
  readonly notify: (from: ClusterReplica, to: NodeId, notice: ReplicaNotice) => void;
  readonly observer: ReplicaObserver;
  /** Serves clients. Default: only watches, at every replica. */
  readonly listenerOf?: (replica: ClusterReplica) => ReplicaListener;
}

/** Receives everything that the checkers need, in the order of events. */
export interface ReplicaObserver {
  started(replica: ClusterReplica, restored: RestoredReplica): void;
  /** Called after each step of the replica. */
  stepped(replica: ClusterReplica, what: string): void;
  appending(replica: ClusterReplica, write: LogWrite): void;
  persisted(replica: ClusterReplica, write: LogWrite): void;
  traced(replica: ClusterReplica, fact: RaftTrace): void;
  failed(replica: ClusterReplica, error: Error): void;
}

export interface ReplicaIdentity {
  readonly id: NodeId;
  /** Valid until the log contains a newer one. Empty for a replica that joins later. */
  readonly configuration: Configuration;
  /** Speed of its clock. */
  readonly rate: number;
}

export class ClusterReplica extends Place {
  readonly id: NodeId;
  readonly disk: SimulatedDisk<DiskJob>;
  /** Its disk is lost, or it was removed and switched off: it never returns under this name. */
  isGone = false;
  /** Part of its disk was damaged, and no leader has repaired it since. */
  isDamaged = false;
  hasBeenMember = false;
  /** It starts with an old program version and is upgraded later than others. */
  private isLate: boolean;
  /** The log that it holds in memory. */
  memory = new LogView();
  stored: StoredReplica;
  core: ReplicaCore | null = null;
  readonly watches: WatchServer;
  private readonly snapshots: SnapshotDisk;
  private connectionChecks = 0;
  private restUntilMs = 0;

  constructor(
    private readonly identity: ReplicaIdentity,
    private readonly world: ReplicaWorld,
  ) {
    const { queue, random, conditions, planted } = world;
    super(identity.id, queue, random, () => undefined, identity.rate);
    this.id = identity.id;
    this.stored = this.emptyDisk();
    this.watches = new WatchServer(
      () => (this.core as ReplicaCore).store,
      () => this.time.monotonicMs(),
    );
    this.disk = new SimulatedDisk(
      queue,
      random.fork(),
      conditions.disk,
      {
        persist: (job) => job.persist(),
        completed: (jobs) => this.whenAwake(() => this.completed(jobs)),
        tear: (job) => {
          if (job.tear?.() === true) this.isDamaged = true;
        },
        failed: () => this.crash(),
      },
      planted === 'disk-lies',
    );
    this.snapshots = new SnapshotDisk(this, {
      random,
      chunkBytes: conditions.snapshotChunkBytes,
      ignoresCrc: planted === 'snapshot-crc-ignored',
    });
    this.isLate = conditions.upgradedAtMs !== undefined && random.chance(0.4);
    this.tickForever();
  }

  private emptyDisk(): StoredReplica {
    return new StoredReplica({ ignoresSnapshotCrc: this.world.planted === 'snapshot-crc-ignored' });
  }

  get status(): RaftStatus | null {
    return this.core?.status() ?? null;
  }

  get isResting(): boolean {
    return this.isUp && this.nowMs < this.restUntilMs;
  }

  get store(): Store | null {
    return this.core?.store ?? null;
  }

  override start(): void {
    const { planted, observer } = this.world;
    super.start();
    this.restUntilMs = 0;
    const restored = this.stored.restore();
    observer.started(this, restored);
    this.memory = new LogView();
    const { snapshot, entries } = restored;
    const header = snapshot?.header;
    this.memory.install(header?.index ?? 0, header?.term ?? 0, false);
    for (const entry of entries) this.memory.push(entry);
    let { hardState } = restored;
    if (planted === 'forgets-votes') hardState = { ...hardState, vote: null };
    if (planted === 'recovering-ignored') hardState = { ...hardState, isRecovering: false };
    this.core = new ReplicaCore({
      settings: this.settings(),
      restored: {
        hardState,
        entries,
        ...(header === undefined ? {} : { snapshot: header }),
        configuration: this.identity.configuration,
      },
      store: snapshot === null ? createStore() : loadStore(snapshot),
      ports: {
        clock: {
          nowMs: () => this.nowMs,
          wallMs: () => this.time.wallMs(),
        },
        log: {
          write: (write) => this.write(write),
          compact: (index) => this.snapshots.compact(index),
          saveSnapshot: (saved, source) => this.snapshots.save(saved, source),
          readSnapshot: (task) => this.snapshots.read(task),
          storeChunk: (task) => this.snapshots.storeChunk(task),
          install: (task) => this.snapshots.install(task),
          latencyMs: () => 0,
        },
        send: (envelope) => this.world.send(this, envelope),
        tell: (to, notice) => this.world.notify(this, to, notice),
        checkConnection: (peer) => this.checkConnection(peer),
        pauseTicks: (untilMs) => (this.restUntilMs = untilMs),
        defer: () => this.time.soon(() => this.call('flush', (core) => core.flush())),
        trace: (fact) => observer.traced(this, fact),
        failed: (error) => observer.failed(this, error),
      },
    });
    this.core.listener = this.world.listenerOf?.(this) ?? this.watches.listener();
    observer.stepped(this, 'start');
  }

  /** Reports every second peer as unreachable, whether it is or not: no promise may depend on the answer. */
  private checkConnection(peer: NodeId): void {
    this.connectionChecks += 1;
    if (this.connectionChecks % 2 === 0) return;
    const input = { kind: 'unreachable', peer } as const;
    this.time.soon(() => this.call('unreachable', (core) => core.input(input)));
  }

  private get nowMs(): number {
    const { time, world } = this;
    return world.planted === 'lease-clock-jumps' ? time.wallMs() : time.monotonicMs();
  }

  private settings(): ReplicaSettings {
    const { conditions, random, queue } = this.world;
    const chance = random.fork();
    const { limits, electionTicks, tickMs, leaseMs } = conditions;
    const isUpgraded = !this.isLate || queue.nowMs > (conditions.upgradedAtMs ?? 0);
    return {
      ...replicaDefaults,
      id: this.id,
      random: () => chance.next(),
      tickMs,
      electionTicks,
      heartbeatTicks: 1,
      leaseMs,
      restMs: isUpgraded ? conditions.restMs : 0,
      diskStallMs: electionTicks * tickMs,
      historyRevisions: conditions.historyRevisions,
      snapshotEntries: conditions.snapshotEntries,
      trailingEntries: conditions.trailingEntries,
      protocolMax: isUpgraded ? replicaDefaults.protocolMax : 1,
      limits,
    };
  }

  /** `isTorn`: leaves half of the current write on the disk. */
  override crash(isTorn = false): void {
    if (!this.isUp) return;
    super.crash();
    this.core = null;
    this.disk.crash(isTorn);
    this.watches.clear();
  }

  /** Damages the disk while the replica is down. The next start finds it. */
  damage(kind: Damage): void {
    if (this.stored.damage(kind, this.world.random)) this.isDamaged = true;
  }

  loseDisk(): void {
    this.crash();
    this.stored = this.emptyDisk();
    this.memory = new LogView();
    this.isDamaged = true;
  }

  /** Installs a program version that supports all protocol versions. */
  upgrade(): void {
    this.isLate = false;
  }

  receive(payload: Payload): void {
    this.whenAwake(() => {
      if ('notice' in payload) this.call('notice', (core) => core.heard(payload.notice));
      else this.call(payload.message.kind, (core) => core.receive(payload.message));
    });
  }

  input(input: RaftInput): void {
    this.call(input.kind, (core) => core.input(input));
  }

  /** Every call of the core goes through here, so that the checkers see its effects. */
  call(what: string, act: (core: ReplicaCore) => void): void {
    const { core } = this;
    if (core === null) return;
    act(core);
    const { firstIndex, configurationIndex } = core.status();
    if (firstIndex - 1 > this.memory.baseIndex) this.memory.compact(firstIndex - 1);
    if (configurationIndex > 0) this.hasBeenMember = true;
    this.world.observer.stepped(this, what);
  }

  private tickForever(): void {
    const { queue, conditions } = this.world;
    queue.after(conditions.tickMs / this.rate, () => {
      if (!this.isGone) this.tickForever();
      if (!this.isUp || this.isPaused || this.isResting) return;
      this.call('tick', (core) => core.tick(this.disk.waitedMs));
    });
  }

  private write(write: LogWrite): void {
    const { observer, planted, random } = this.world;
    observer.appending(this, write);
    if (write.truncateFrom !== null) this.memory.truncateFrom(write.truncateFrom);
    for (const entry of write.entries) this.memory.push(entry);
    if (planted === 'acks-before-sync') {
      for (const envelope of write.then) this.world.send(this, envelope);
    }
    this.disk.write({
      write,
      persist: () => {
        this.stored.write(write);
        const isWhole = write.hardState !== null && write.hardState.isRecovering !== true;
        if (isWhole && this.isUp) this.isDamaged = false;
        observer.persisted(this, write);
      },
      tear: () => this.stored.tear(write, random),
    });
  }

  private completed(jobs: readonly DiskJob[]): void {
    let writes: LogWrite[] = [];
    const flush = (): void => {
      const done = writes;
      writes = [];
      if (done.length > 0) this.call('durable', (core) => core.durable(done));
    };
    for (const job of jobs) {
      if (job.write !== undefined) {
        writes.push(job.write);
        continue;
      }
      flush();
      job.done?.();
    }
    flush();
  }
}
