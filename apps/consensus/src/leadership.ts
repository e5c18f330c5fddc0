// Serves the store's subjects on NATS while this replica is the leader, sends applied changes to watches, and logs what concerns an
// operator.

import { leaderChangedEvent, replicaRepairedEvent } from '@skein/contracts';
import { stopServing, type Messenger, type Serving } from '@skein/messaging';
import type { RaftStatus } from '@skein/raft';
import type { ReplicaFact, ReplicaListener } from '@skein/replica';
import type { ServiceLogger } from '@skein/service-boot';
import { StoreServer, type Delivery, type Endpoint } from '@skein/store-server';
import type { ConsensusConfiguration } from './consensus.config';
import type { RaftReplica } from './raft-replica';
import { serveCluster } from './requests';

export interface LeadershipOptions {
  readonly replica: RaftReplica;
  readonly config: ConsensusConfiguration;
  readonly messenger: Messenger;
  readonly logger: ServiceLogger;
}

/** Without a queue group, since only the leader serves these subjects. `maxPending` applies to each subject. */
const served = { queue: null, maxPending: 4_096 } as const;

export class Leadership implements ReplicaListener {
  private readonly storeServer: StoreServer;
  private servings: readonly Serving[] = [];
  private isLeader = false;
  private announced = '';

  constructor(private readonly options: LeadershipOptions) {
    this.storeServer = new StoreServer({
      core: () => options.replica.core,
      monotonicMs: () => performance.now(),
      soon: (run) => void setImmediate(run),
      serve: (endpoint) => this.serve(endpoint),
      publish: (delivery) => this.publish(delivery),
    });
  }

  becameLeader(term: number): void {
    const { messenger, replica, logger } = this.options;
    this.isLeader = true;
    this.storeServer.start();
    this.servings = serveCluster(messenger, this.options, served);
    logger.info({ term, revision: replica.store.revision }, 'became leader');
    this.announce(replica.core.status());
  }

  steppedDown(): void {
    this.isLeader = false;
    this.storeServer.stop();
    void stopServing(this.servings);
    this.options.logger.info('stepped down as leader');
  }

  caughtUp(): void {
    this.storeServer.deliver();
  }

  tick(nowMs: number): void {
    this.storeServer.tick(nowMs);
  }

  /** Announces that the leader has stepped down. A new leader announces itself when it can serve requests. */
  roleChanged(status: RaftStatus): void {
    if (this.isLeader && status.role !== 'leader') this.announce(status);
  }

  said(fact: ReplicaFact): void {
    const { logger } = this.options;
    const { kind, ...facts } = fact;
    switch (kind) {
      case 'stateDiffers':
        return logger.error(facts, 'the states of replicas differ');
      case 'removed':
        return logger.warn(facts, 'this replica is no longer a member and is now inactive');
      case 'snapshotDamaged':
        return logger.error(facts, 'the newest snapshot is missing on disk: saving another one');
      case 'snapshotFailed':
        return logger.warn(facts, 'failed to save a snapshot');
      case 'recovered':
        return this.repaired();
      default:
        return logger.info(facts, factMessages[kind]);
    }
  }

  storeReplaced(): void {
    this.storeServer.forgetWatches();
  }

  private repaired(): void {
    const { replica, config, messenger, logger } = this.options;
    const { clusterId, replicaId } = config;
    const { repair } = replica;
    const { appliedIndex, revision } = replica.store.status;
    logger.info(
      { ...repair, appliedIndex },
      'the log is complete again: lost entries were fetched from the leader',
    );
    messenger.publishEvent(replicaRepairedEvent, {
      revision,
      at: Date.now(),
      clusterId,
      replicaId,
      appliedIndex,
      ...(repair === null ? {} : { reason: repair.reason, lostFrom: repair.lostFrom }),
    });
  }

  private serve({ contract, handler }: Endpoint): () => void {
    const serving = this.options.messenger.serve(contract, handler, served);
    return () => void serving.stop();
  }

  private publish({ deliver, message }: Delivery): void {
    this.options.messenger.publishBytes(deliver, encoder.encode(JSON.stringify(message)));
  }

  private announce({ leader, term }: RaftStatus): void {
    const { messenger, replica, config } = this.options;
    const { clusterId, replicaId } = config;
    const announcement = `${leader} ${term}`;
    if (announcement === this.announced) return;
    this.announced = announcement;
    messenger.publishEvent(leaderChangedEvent, {
      revision: replica.store.revision,
      at: Date.now(),
      clusterId,
      leaderId: leader,
      term,
      replicaId,
    });
  }
}

const encoder = new TextEncoder();

const factMessages = {
  leaseExpired: 'lease expired',
  snapshotSaved: 'snapshot saved',
  snapshotInstalled: 'installed a snapshot from the leader',
  logCompacted: 'log compacted',
  historyCompacted: 'history compacted',
  configurationApplied: 'cluster configuration changed',
  removalEnded: 'the leader contacted this replica again',
  protocolAgreed: 'protocol version changed',
} as const;
