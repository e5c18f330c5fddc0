// One replica: connects the Raft core to its log, peers and clock, opens the log when its key is available, and stops everything in
// order. Raft itself is in the core, and requests of clients are in the controllers.

import { join } from 'node:path';
import { Mutex } from '@skein/basics';
import { SkeinError } from '@skein/contracts';
import type { Messenger } from '@skein/messaging';
import { membersOf, type HardState, type RaftMessage, type RestoredState } from '@skein/raft';
import { RaftLog, RaftLogError, type LogSize, type RepairReport } from '@skein/raft-sqlite';
import { originOf, ReplicaCore, type ReplicaListener, type ReplicaNotice } from '@skein/replica';
import type { ServiceLogger } from '@skein/service-boot';
import type { Store } from '@skein/store';
import { Bootstrap } from './bootstrap';
import { StuckRecovery } from './stuck-recovery';
import { timingOf, type ConsensusConfiguration } from './consensus.config';
import { decodeKey, keyFileName, KeyFile } from './keys';
import { LogEdge } from './log-edge';
import { Peers } from './peers';
import { logTrace } from './raft-traces';
import {
  directoryLost,
  hardStateLost,
  initialConfiguration,
  isEmpty,
  loadStore,
  settingsOf,
} from './replica-start';
import { Ticker } from './ticker';

export interface RaftReplicaOptions {
  readonly config: ConsensusConfiguration;
  readonly messenger: Messenger;
  readonly logger: ServiceLogger;
  /** The log or the core has failed, and the process must end. Called once; the replica does nothing afterwards. */
  readonly onFailure: (error: Error) => void;
  /** See the log's option `worker`. */
  readonly logWorker?: URL | null;
}

/** How long `stop` waits for a new leader, and then for the outcome of the last writes. */
const handOverMs = 1_000;
const lastWritesMs = 1_500;
const sizeEveryMs = 5_000;
/** The only member sends no heartbeats. Its ticks just end leases and tell watchers that it lives. */
const loneTickMs = 200;

export class RaftReplica {
  /** Sizes on disk, updated every few seconds. */
  size: LogSize | undefined;
  /** A later epoch of the cluster, which has replaced this replica. 0: none. */
  fencedBy = 0;
  private opened: { core: ReplicaCore; log: RaftLog; edge: LogEdge } | undefined;
  private opening: Promise<void> | undefined;
  /** Set until it is clear whether an empty directory belongs to a new cluster. Until then, the core gets and sends no messages. */
  private bootstrap: Bootstrap | undefined;
  private lost: RepairReport | null = null;
  private readonly rotations = new Mutex();
  /** Set by `start`. */
  private listener: ReplicaListener | undefined;
  private hasFailed = false;
  private sizeAt = 0;
  private readonly stuckRecovery: StuckRecovery;
  private readonly keyFile: KeyFile | undefined;
  private readonly peers: Peers;
  private readonly ticker: Ticker;

  private constructor(private readonly options: RaftReplicaOptions) {
    const { messenger, config, logger } = options;
    const { clusterId, replicaId, protocolMax, encryption, keyFile, dataDir } = config;
    this.peers = new Peers({
      messenger,
      clusterId,
      replicaId,
      protocolMax,
      receive: (message) => this.receive(message),
      heard: (notice) => this.heard(notice),
      onUnreachable: (peer) => this.core.input({ kind: 'unreachable', peer }),
      onMalformed: (fault) => logger.warn({ fault }, 'received an invalid message from a peer'),
      onOlderEpoch: (from, epoch) =>
        logger.warn(
          { from, epoch, ownEpoch: this.peers.epoch },
          'ignoring a replica of an earlier epoch of the cluster',
        ),
      onNewerEpoch: (from, epoch) => this.newerEpoch(from, epoch),
    });
    this.stuckRecovery = new StuckRecovery(logger);
    this.ticker = new Ticker(timingOf(config).tickMs, (nowMs, lateMs) => this.tick(nowMs, lateMs));
    if (encryption === 'keyfile') {
      this.keyFile = new KeyFile(keyFile ?? join(dataDir, keyFileName));
    }
  }

  /** Opens the log and restores its state, unless the replica is locked. Receives no messages before `start`. */
  static async open(options: RaftReplicaOptions): Promise<RaftReplica> {
    const replica = new RaftReplica(options);
    if (options.config.encryption === 'locked') {
      options.logger.warn('the replica is locked: waiting for the key of its log');
      return replica;
    }
    await replica.openLog();
    return replica;
  }

  get isLocked(): boolean {
    return this.opened === undefined;
  }

  /** Throws `locked` until the log is open. */
  get core(): ReplicaCore {
    return this.components.core;
  }

  get log(): RaftLog {
    return this.components.log;
  }

  get store(): Store {
    return this.core.store;
  }

  get epoch(): number {
    return this.peers.epoch;
  }

  /** The data loss that was found at this start; null if there was none. */
  get repair(): RepairReport | null {
    return this.lost ?? this.log.repair;
  }

  get diskLatencyMs(): number {
    return this.components.edge.latencyMs();
  }

  start(listener: ReplicaListener): void {
    this.listener = listener;
    if (!this.isLocked) this.run(listener);
  }

  /** Opens a locked log. Returns false if it was already open. Throws `wrong_key`. */
  async unlock(key: string): Promise<boolean> {
    if (!this.isLocked) return false;
    if (this.opening !== undefined)
      throw new SkeinError('unavailable', 'Replica is being unlocked');
    this.opening = this.openLog(decodeKey(key));
    try {
      await this.opening;
    } catch (thrown) {
      if (thrown instanceof RaftLogError && thrown.code === 'locked') {
        throw new SkeinError('wrong_key', 'Wrong key for the encrypted log');
      }
      throw thrown;
    } finally {
      this.opening = undefined;
    }
    this.options.logger.info('the replica was unlocked');
    if (this.listener !== undefined) this.run(this.listener);
    return true;
  }

  /** Changes keys one after the other, so that the key in the file is always the key of the log. */
  rotateKey(newKey: string | null): Promise<void> {
    return this.rotations.pass(() => this.rotateKeyAlone(newKey));
  }

  private async rotateKeyAlone(newKey: string | null): Promise<void> {
    const { encryption } = this.options.config;
    const { log } = this.components;
    if (encryption === 'off') throw new SkeinError('not_encrypted', 'Log is not encrypted');
    if (newKey === null) {
      await log.rotateDataKey();
      return;
    }
    const key = decodeKey(newKey);
    // The file comes first: after a crash in between, it contains both keys, and one of them opens the log.
    this.keyFile?.prepare(key);
    await log.changeKey(key);
    this.keyFile?.commit();
  }

  /** From now on, messages of the current epoch are ignored. Durable before the core acts on it. */
  async raiseEpoch(epoch: number): Promise<void> {
    if (this.bootstrap !== undefined) {
      throw new SkeinError('unavailable', 'Replica is empty and waits for the other voters');
    }
    await this.components.log.setEpoch(epoch);
    this.peers.epoch = epoch;
    this.fencedBy = 0;
  }

  /** Transfers leadership if possible, which spares clients an election, and waits until the last writes are answered. */
  async stop(): Promise<void> {
    const core = this.opened?.core;
    if (core?.status().role === 'leader') {
      core.transfer(null, () => undefined);
      await until(() => core.status().role !== 'leader', handOverMs);
      await until(() => core.writesInFlight === 0, lastWritesMs);
    }
    this.halt();
    await this.opened?.log.close();
  }

  private get components(): NonNullable<RaftReplica['opened']> {
    if (this.opened === undefined) {
      const facts = { replicaId: this.options.config.replicaId };
      throw new SkeinError('locked', 'Replica is locked: its log is encrypted', { facts });
    }
    return this.opened;
  }

  private run(listener: ReplicaListener): void {
    this.core.listener = listener;
    this.peers.listen();
    if (this.bootstrap === undefined) this.ticker.start();
    else this.bootstrap.start();
  }

  private halt(): void {
    this.bootstrap?.stop();
    this.bootstrap = undefined;
    this.ticker.stop();
    this.peers.stop();
  }

  private receive(message: RaftMessage): void {
    if (this.bootstrap === undefined) this.core.receive(message);
    else this.bootstrap.received(message);
  }

  private heard(notice: ReplicaNotice): void {
    if (notice.kind === 'origin') {
      if (notice.asks) this.tellOrigin(notice.from, false);
      this.bootstrap?.heard(notice.from, notice.origin);
    } else if (this.bootstrap === undefined) this.core.heard(notice);
  }

  /** A replica that was started with SKEIN_JOIN knows that the cluster exists. */
  private tellOrigin(to: string, asks: boolean): void {
    const { replicaId: from, join: joins } = this.options.config;
    const origin = joins ? 'begun' : originOf(this.core.status());
    this.peers.tell(to, { kind: 'origin', from, origin, asks });
  }

  private async openLog(given?: Uint8Array): Promise<void> {
    const keys = given === undefined ? (this.keyFile?.candidates() ?? [null]) : [given];
    for (const [at, key] of keys.entries()) {
      try {
        await this.openWith(key);
        if (given === undefined) this.keyFile?.settle(at);
        return;
      } catch (thrown) {
        const isOther = thrown instanceof RaftLogError && thrown.code === 'locked';
        if (!isOther || at === keys.length - 1) throw thrown;
      }
    }
  }

  private async openWith(key: Uint8Array | null): Promise<void> {
    const { config, logger, logWorker } = this.options;
    const { clusterId, replicaId, dataDir } = config;
    const initial = initialConfiguration(config);
    const onFailure = (error: Error): void => this.fail(error);
    const log = await RaftLog.open({
      directory: dataDir,
      clusterId,
      replicaId,
      configuration: initial,
      encryption: key === null ? null : { key },
      ...(logWorker === undefined ? {} : { worker: logWorker }),
      onDurable: (writes) => edge.durable(writes),
      onFailure,
    });
    const edge = new LogEdge(log, () => this.core, onFailure);
    if (log.repair !== null) {
      logger.error(log.repair, 'the log is damaged: fetching lost entries from the leader');
    }
    const store = await loadStore(log);
    const isNew = isEmpty(log.restored);
    const restored = { ...log.restored, configuration: initial, configurationIndex: 0, isNew };
    const core = this.coreWith(edge, store, restored);
    this.peers.epoch = log.meta.epoch;
    this.opened = { core, log, edge };
    if (isNew && config.voters.length > 1 && !config.join) {
      this.bootstrap = this.bootstrapOf((hardState) => ({ ...restored, hardState }));
    }
  }

  private coreWith(edge: LogEdge, store: Store, restored: RestoredState): ReplicaCore {
    return new ReplicaCore({
      settings: settingsOf(this.options.config),
      restored,
      store,
      ports: {
        clock: { nowMs: () => performance.now(), wallMs: () => Date.now() },
        log: edge,
        send: (envelope) => this.peers.send(envelope),
        tell: (to, notice) => this.peers.tell(to, notice),
        checkConnection: (peer) => this.peers.checkConnection(peer),
        pauseTicks: (untilMs) => {
          this.ticker.pause(untilMs);
          this.checkLog(performance.now());
        },
        defer: () => queueMicrotask(() => this.core.flush()),
        trace: (fact) => logTrace(this.options.logger, fact),
        failed: (error) => this.fail(error),
      },
    });
  }

  private bootstrapOf(restoredWith: (hardState: HardState) => RestoredState): Bootstrap {
    const { config, logger } = this.options;
    return new Bootstrap({
      config,
      logger,
      ask: (voter) => this.tellOrigin(voter, true),
      decided: (start) => {
        if (start === 'recover') {
          this.startLost(restoredWith(hardStateLost)).catch((thrown: Error) => this.fail(thrown));
          return;
        }
        this.bootstrap = undefined;
        this.ticker.start();
      },
    });
  }

  /** Restarts the core as a replica that has lost its vote. This is durable before the replica sends its first Raft message. */
  private async startLost(restored: RestoredState): Promise<void> {
    const { core: empty, log, edge } = this.components;
    this.lost = directoryLost;
    this.options.logger.error(this.lost, directoryLost.reason);
    await edge.keep(restored.hardState);
    if (this.bootstrap === undefined) return;
    const core = this.coreWith(edge, empty.store, restored);
    // Refuses the requests that the previous core has accepted.
    empty.retire();
    core.listener = empty.listener;
    this.opened = { core, log, edge };
    this.bootstrap = undefined;
    this.ticker.start();
  }

  private tick(nowMs: number, lateMs: number): void {
    const { core, log } = this.components;
    if (this.fencedBy === 0) core.tick(log.outstandingMs(nowMs), lateMs);
    const { tickMs } = timingOf(this.options.config);
    const { role, configuration } = core.status();
    const isAlone = role === 'leader' && membersOf(configuration).length === 1;
    this.ticker.intervalMs = isAlone ? Math.max(tickMs, loneTickMs) : tickMs;
    this.checkLog(nowMs);
  }

  private checkLog(nowMs: number): void {
    if (nowMs < this.sizeAt) return;
    const { core, log } = this.components;
    this.sizeAt = nowMs + sizeEveryMs;
    this.stuckRecovery.check(core.status());
    log.size().then(
      (size) => (this.size = size),
      () => undefined,
    );
  }

  /** An empty replica joins the new epoch. A replica with entries of the old epoch must not bring them into the new one. */
  private newerEpoch(from: string, epoch: number): boolean {
    const { core, log } = this.components;
    const { logger } = this.options;
    const { lastIndex, configuration } = core.status();
    const isEmptyReplica = lastIndex === 0 && configuration.incoming.length === 0;
    if (isEmptyReplica || this.bootstrap !== undefined) {
      logger.info({ from, epoch }, 'joining a recovered cluster');
      this.peers.epoch = epoch;
      log.setEpoch(epoch).catch((thrown: Error) => this.fail(thrown));
      this.bootstrap?.heard(from, 'begun');
      return true;
    }
    if (this.fencedBy !== epoch) {
      this.fencedBy = epoch;
      core.retire();
      logger.error(
        { from, epoch, ownEpoch: this.peers.epoch },
        'the cluster was recovered without this replica, which is now inactive; to join again, start it with an empty data directory',
      );
    }
    return false;
  }

  private fail(error: Error): void {
    if (this.hasFailed) return;
    this.hasFailed = true;
    this.halt();
    this.options.onFailure(error);
  }
}

async function until(holds: () => boolean, limitMs: number): Promise<void> {
  const limit = performance.now() + limitMs;
  while (!holds() && performance.now() < limit) {
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
}
