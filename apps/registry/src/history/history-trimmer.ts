// Keeps the history within its limits of age and size by removing its oldest part. Current holders always stay.

import type { Logger } from '@skein/messaging';
import { every, type Time } from '@skein/basics';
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

const intervalMs = 10_000;

export class HistoryTrimmer {
  readonly #options: HistoryTrimmerOptions;
  #cancel: (() => void) | undefined;
  #isTrimming = false;
  #isStopped = false;

  constructor(options: HistoryTrimmerOptions) {
    this.#options = options;
  }

  start(): void {
    if (this.#isStopped) return;
    this.#cancel = every(this.#options.time, intervalMs, () => void this.trim());
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  /** Never rejects. */
  async trim(): Promise<void> {
    const { store, maxAgeMs, maxBytes, clusterMaxAgeMs, time, logger } = this.#options;
    if (this.#isTrimming) return;
    this.#isTrimming = true;
    try {
      // An external etcd has no such setting, and a store without a leader is asked again next time.
      const ofCluster = await clusterMaxAgeMs().catch(() => 0);
      const keptFrom = time.wallMs() - Math.min(maxAgeMs, ofCluster || Infinity);
      let hasRemoved = true;
      while (hasRemoved && !this.#isStopped)
        hasRemoved = await store.removeOldest(keptFrom, maxBytes);
    } catch (thrown) {
      logger.error({ error: String(thrown) }, 'failed to remove old history');
    } finally {
      this.#isTrimming = false;
    }
  }
}
