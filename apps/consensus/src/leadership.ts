// Starts and stops the store's service with the leadership of this replica, announces the leader, and logs what concerns an operator.

import { Inject, Injectable } from '@nestjs/common';
import { leaderChangedEvent, replicaRepairedEvent } from '@skein/contracts';
import { Messenger } from '@skein/messaging';
import type { RaftStatus } from '@skein/raft';
import type { ReplicaFact, ReplicaListener } from '@skein/replica';
import { CONFIG, LOGGER, type ServiceLogger } from '@skein/service-boot';
import { StoreServer } from '@skein/store-server';
import type { ConsensusConfiguration } from './consensus.config';
import { RaftReplica } from './raft-replica';

@Injectable()
export class Leadership implements ReplicaListener {
  private isLeader = false;
  private announced = '';

  constructor(
    @Inject(RaftReplica) private readonly replica: RaftReplica,
    @Inject(StoreServer) private readonly storeServer: StoreServer,
    @Inject(CONFIG) private readonly config: ConsensusConfiguration,
    @Inject(Messenger) private readonly messenger: Messenger,
    @Inject(LOGGER) private readonly logger: ServiceLogger,
  ) {}

  becameLeader(term: number): void {
    const { replica, logger } = this;
    this.isLeader = true;
    this.storeServer.start();
    logger.info({ term, revision: replica.store.revision }, 'became leader');
    this.announce(replica.core.status());
  }

  steppedDown(): void {
    this.isLeader = false;
    this.storeServer.stop();
    this.logger.info('stepped down as leader');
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
    const { logger } = this;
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
    const { replica, config, messenger, logger } = this;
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

  private announce({ leader, term }: RaftStatus): void {
    const { messenger, replica, config } = this;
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
