// Logs an error, once, when a recovering replica has no leader. Perhaps too few members are intact; then an operator must act.

import type { RaftStatus } from '@skein/raft';
import type { ServiceLogger } from '@skein/service-boot';

export class StuckRecovery {
  /** Consecutive checks without a leader. */
  private checksWithoutLeader = 0;

  constructor(private readonly logger: ServiceLogger) {}

  /** To be called every few seconds. */
  check(status: Pick<RaftStatus, 'isRecovering' | 'leader' | 'configuration'>): void {
    const { isRecovering, leader, configuration } = status;
    this.checksWithoutLeader = isRecovering && leader === null ? this.checksWithoutLeader + 1 : 0;
    if (this.checksWithoutLeader !== 2) return;
    this.logger.error(
      { voters: configuration.incoming },
      'the log is damaged and there is no leader: start the other members; if most of them are damaged or lost, run `skein cluster recover REPLICA` for an intact one',
    );
  }
}
