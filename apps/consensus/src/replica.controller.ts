// Requests that a replica answers about itself, on subjects with its id, and as leader about the cluster.

import { Controller, Inject } from '@nestjs/common';
import {
  backupContract,
  changeMembersContract,
  clusterStatusContract,
  recoverContract,
  replicaHashContract,
  replicaRangeContract,
  replicaStatusContract,
  rotateKeyContract,
  transferLeadershipContract,
  unlockContract,
  type ParsedRequestOf,
  type ReplyOf,
} from '@skein/contracts';
import { CONFIG, Serve } from '@skein/service-boot';
import { answerOf, readAt } from '@skein/store-server';
import { Backups } from './backups';
import type { ConsensusConfiguration } from './consensus.config';
import { EtcdEndpoint } from './etcd-endpoint';
import { RaftReplica } from './raft-replica';
import { Recovery } from './recovery';
import { configurationOf, statusOf } from './replica-status';
import { leader } from './store.controller';

@Controller()
export class ReplicaController {
  constructor(
    @Inject(CONFIG) private readonly config: ConsensusConfiguration,
    @Inject(RaftReplica) private readonly replica: RaftReplica,
    @Inject(Backups) private readonly backups: Backups,
    @Inject(Recovery) private readonly recovery: Recovery,
    @Inject(EtcdEndpoint) private readonly etcd: EtcdEndpoint,
  ) {}

  @Serve(replicaStatusContract)
  status() {
    return { ...statusOf(this.replica, this.config), etcdUrl: this.etcd.url };
  }

  @Serve(replicaRangeContract)
  range(request: ParsedRequestOf<typeof replicaRangeContract>) {
    return readAt(this.replica.core, request);
  }

  @Serve(replicaHashContract)
  hash() {
    const { status, hashPoints } = this.replica.store;
    const { appliedIndex, revision, stateHash: hash } = status;
    const { replicaId } = this.config;
    return { replicaId, appliedIndex, revision, hash, points: [...hashPoints] };
  }

  @Serve(backupContract)
  backup(request: ParsedRequestOf<typeof backupContract>) {
    return this.backups.piece(request);
  }

  @Serve(recoverContract)
  recover(request: ParsedRequestOf<typeof recoverContract>) {
    return this.recovery.recover(request);
  }

  @Serve(unlockContract)
  async unlock({ key }: ParsedRequestOf<typeof unlockContract>) {
    return { replicaId: this.config.replicaId, wasLocked: await this.replica.unlock(key) };
  }

  @Serve(rotateKeyContract)
  async rotateKey(request: ParsedRequestOf<typeof rotateKeyContract>) {
    await this.replica.rotateKey(request.kind === 'data' ? null : request.newKey);
    return { replicaId: this.config.replicaId, kind: request.kind };
  }

  @Serve(clusterStatusContract, leader)
  clusterStatus() {
    return statusOf(this.replica, this.config);
  }

  @Serve(transferLeadershipContract, leader)
  transferLeadership({ to }: ParsedRequestOf<typeof transferLeadershipContract>) {
    return answerOf<ReplyOf<typeof transferLeadershipContract>>((answer) =>
      this.replica.core.transfer(to ?? null, answer),
    );
  }

  @Serve(changeMembersContract, leader)
  async changeMembers(request: ParsedRequestOf<typeof changeMembersContract>) {
    const reply = await answerOf<Parameters<typeof configurationOf>[0]>((answer) =>
      this.replica.core.changeMembers(request, answer),
    );
    const configuration = configurationOf(reply);
    return { configuration, index: configuration.index };
  }
}
