// Recovery from a permanently lost quorum: shows an operator the state of this replica, and on confirmation makes it the only voter of
// a new epoch. Messages from replicas of the old epoch are then ignored.

import { createHash, randomInt } from 'node:crypto';
import { Inject, Injectable } from '@nestjs/common';
import {
  asksForRetry,
  recoveryMark,
  SkeinError,
  withRetry,
  type ParsedRequestOf,
  type recoverContract,
  type ReplyOf,
} from '@skein/contracts';
import { epochRandomLimit, nextEpoch } from '@skein/replica';
import { CONFIG, LOGGER, type ServiceLogger } from '@skein/service-boot';
import { answerOf } from '@skein/store-server';
import { elapsed } from '@skein/basics';
import { systemTime } from '@skein/machine';
import { timingOf, type ConsensusConfiguration } from './consensus.config';
import { RaftReplica } from './raft-replica';
import { configurationOf } from './replica-status';

type RecoverReply = ReplyOf<typeof recoverContract>;
type RecoverOrder = ParsedRequestOf<typeof recoverContract>;

const leaderWithinMs = 3_000;

@Injectable()
export class Recovery {
  /** Random part of the next epoch. Kept until it is used, so that the confirmation creates the epoch of the preview. */
  private randomBits: number;

  constructor(
    @Inject(RaftReplica) private readonly replica: RaftReplica,
    @Inject(CONFIG) private readonly config: ConsensusConfiguration,
    @Inject(LOGGER) private readonly logger: ServiceLogger,
    private readonly draw: () => number = () => randomInt(epochRandomLimit),
  ) {
    this.randomBits = draw();
  }

  async recover({ action, token, force }: RecoverOrder): Promise<RecoverReply> {
    const preview = this.preview();
    if (action === 'preview') return preview;
    const { leader, role } = this.replica.core.status();
    if (force !== true && (leader !== null || role === 'leader')) {
      const facts = { leader };
      throw new SkeinError('quorum_present', 'Cluster has a leader: no recovery needed', { facts });
    }
    if (token !== preview.token) {
      const message = 'Replica has changed since the preview';
      throw new SkeinError('preview_outdated', message, { field: 'token' });
    }
    return this.confirm(preview);
  }

  private async confirm(preview: RecoverReply): Promise<RecoverReply> {
    const { replicaId, clusterId } = this.config;
    this.checkCanLead();
    await this.replica.raiseEpoch(preview.nextEpoch);
    const alone = { incoming: [replicaId], outgoing: [], learners: [] };
    const outcome = this.replica.core.forceConfiguration(alone);
    if (outcome?.accepted !== true) {
      const facts = { reason: outcome?.code ?? 'no answer' };
      throw new SkeinError('unavailable', 'Replica rejected the new configuration', { facts });
    }
    const { nextEpoch: epoch, configuration: before } = preview;
    this.randomBits = this.draw();
    this.logger.error(
      { clusterId, replicaId, epoch, before },
      'an operator made this replica the only voter of a new epoch',
    );
    await this.markRestored();
    return { ...this.preview(), nextEpoch: epoch, confirmed: true };
  }

  /** Writes may have been lost, so the registry must ask the hosts for their endpoints. */
  private async markRestored(): Promise<void> {
    const { core } = this.replica;
    const endMs = systemTime.monotonicMs() + leaderWithinMs;
    // The replica becomes the leader when its vote is on disk.
    await withRetry(() => answerOf((answer) => core.submit(recoveryMark, answer)), {
      mayRepeat: asksForRetry,
      pauses: { from: 1, to: 1 },
      pause: (ms) => elapsed(systemTime, ms),
      remainingMs: () => endMs - systemTime.monotonicMs(),
    }).catch((thrown: unknown) => {
      const facts = { error: String(thrown) };
      this.logger.error(facts, 'failed to mark the store as restored: hosts may lose endpoints');
    });
  }

  /** Invariant: only a replica that can lead the new epoch creates it. Otherwise it would lock out the working replicas. */
  private checkCanLead(): void {
    const { fencedBy, core } = this.replica;
    const facts = { fencedBy };
    if (fencedBy > 0) {
      throw new SkeinError('unavailable', 'A later epoch of the cluster exists', { facts });
    }
    if (core.status().isInstalling) {
      throw new SkeinError('unavailable', 'A snapshot is being installed: try again');
    }
  }

  private preview(): RecoverReply {
    const { replica, config } = this;
    const { core, epoch } = replica;
    const status = core.status();
    const configuration = configurationOf(status);
    const { term, lastIndex, lastTerm, commitIndex, appliedIndex, isRecovering } = status;
    const { clusterId, replicaId } = config;
    const { electionTicks, tickMs, restMs } = timingOf(config);
    const next = nextEpoch(Math.max(epoch, replica.fencedBy), this.randomBits);
    const facts = [next, term, lastIndex, lastTerm, configuration.index];
    return {
      replicaId,
      clusterId,
      epoch,
      nextEpoch: next,
      term,
      lastIndex,
      lastTerm,
      commitIndex,
      appliedIndex,
      revision: replica.store.revision,
      configuration,
      heard: core.heardWithin(restMs + electionTicks * tickMs),
      isRecovering,
      confirmed: false,
      token: createHash('sha256').update(facts.join(' ')).digest('hex').slice(0, 32),
    };
  }
}
