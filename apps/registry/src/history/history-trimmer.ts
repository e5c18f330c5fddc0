// Keeps the history within its limits of age and size by removing its oldest part. Current holders always stay.

import type { Logger } from '@skein/messaging';
import { Rounds, type Time } from '@skein/basics';
import type { HistoryStore } from './history-store';

export interface HistoryLimits {
  readonly maxAgeMs: number;
  readonly maxBytes: number;
}

export interface HistoryTrimmerOptions extends HistoryLimits {
  readonly store: HistoryStore;
  /** `historyMs` of the cluster's settings. 0: no limit. */
  readonly clusterMaxAgeMs: () => Promise<number>;
  readonly time: Time;
  readonly logger: Logger;
}

/** Each round asks the store for its settings, which wakes all managers. */
const intervalMs = 60_000;

export class HistoryTrimmer {
  readonly #rounds: Rounds;
  #isStopped = false;

  constructor(private readonly options: HistoryTrimmerOptions) {
    this.#rounds = new Rounds(() => this.trim(), options);
  }

  start(): void {
    this.#rounds.every(intervalMs);
  }

  stop(): void {
    this.#isStopped = true;
    void this.#rounds.stop();
  }

  /** Never rejects. */
  async trim(): Promise<void> {
    const { store, maxAgeMs, maxBytes, clusterMaxAgeMs, time, logger } = this.options;
    try {
      // An external etcd has no such setting, and a store without a leader is asked again next time.
      const ofCluster = await clusterMaxAgeMs().catch(() => 0);
      const keptFrom = time.wallMs() - Math.min(maxAgeMs, ofCluster || Infinity);
      if (this.#isStopped) return;
      const [oldestAt, bytes] = await Promise.all([store.oldestAt(), store.bytes()]);
      let mayHaveMore = oldestAt < keptFrom || bytes > maxBytes;
      while (mayHaveMore && !this.#isStopped)
        mayHaveMore = await store.removeOldest(keptFrom, maxBytes);
    } catch (thrown) {
      logger.failed('remove old history', { error: String(thrown) }, 'error');
    }
  }
}
