// Start of a replica with an empty data directory: asks the other voters until it is clear whether this is a new cluster, or
// whether the replica has lost its data. Independent of the Raft core and the network.

import type { RaftMessage } from '@skein/raft';
import { startAfter, type Origin } from '@skein/replica';
import type { ServiceLogger } from '@skein/service-boot';
import type { ConsensusConfiguration } from './consensus.config';

export interface BootstrapOptions {
  readonly config: Pick<ConsensusConfiguration, 'replicaId' | 'voters'>;
  readonly logger: ServiceLogger;
  readonly ask: (voter: string) => void;
  /** Called once. */
  readonly decided: (start: 'begin' | 'recover') => void;
}

const askEveryMs = 100;
const warnEveryMs = 10_000;

export class Bootstrap {
  private readonly heardOf = new Map<string, Origin>();
  private startedAt = 0;
  private warnAt = 0;
  private isDecided = false;
  private timer: NodeJS.Timeout | undefined;

  constructor(private readonly options: BootstrapOptions) {}

  start(): void {
    this.startedAt = performance.now();
    this.warnAt = this.startedAt + warnEveryMs;
    this.timer = setInterval(() => this.round(), askEveryMs);
    this.round();
  }

  stop(): void {
    this.isDecided = true;
    clearInterval(this.timer);
  }

  heard(from: string, origin: Origin): void {
    this.heardOf.set(from, origin);
    this.decide();
  }

  /** A message from a leader proves that the cluster exists. All other Raft messages are ignored until the decision. */
  received({ kind, from }: RaftMessage): void {
    const isLeaders = kind === 'append' || kind === 'heartbeat' || kind === 'installSnapshot';
    if (isLeaders) this.heard(from, 'begun');
  }

  private round(): void {
    const { config, logger, ask } = this.options;
    const { replicaId: id, voters } = config;
    this.decide();
    if (this.isDecided) return;
    for (const voter of voters) if (voter !== id) ask(voter);
    const now = performance.now();
    if (now < this.warnAt) return;
    this.warnAt = now + warnEveryMs;
    const missing = voters.filter((voter) => voter !== id && !this.heardOf.has(voter));
    logger.warn({ missing }, 'the data directory is empty: waiting for the other voters');
  }

  private decide(): void {
    if (this.isDecided) return;
    const { config, logger, decided } = this.options;
    const { replicaId: id, voters } = config;
    const waitedMs = performance.now() - this.startedAt;
    const start = startAfter({ id, voters, heard: this.heardOf, waitedMs });
    if (start === 'wait') return;
    this.stop();
    const startedWithout = voters.filter((voter) => voter !== id && !this.heardOf.has(voter));
    if (start === 'begin')
      logger.info({ voters, startedWithout, waitedMs }, 'starting a new cluster');
    decided(start);
  }
}
