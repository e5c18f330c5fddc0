// Tells which background tasks of a process keep failing, so that the list of problems has what
// only the journal would (P15). Each such task calls `logger.failed` at each attempt.

import type { Time } from '@skein/basics';
import type { Logger } from './logger';

interface Series {
  readonly firstMs: number;
  readonly lastMs: number;
  /** The time between its last two failures. */
  readonly gapMs: number;
  readonly count: number;
  readonly error: string;
}

/** Most tasks fail for a few seconds while a manager, an agent or an engine restarts. */
const lasting = { ms: 15_000, count: 3 };
/** A failure after a longer pause begins a new series. */
const maxGapMs = 70_000;
/** A series is over when the task has not failed for this long, and for two of its gaps. */
const quietMs = 10_000;
const maxErrorLength = 300;

export class FailingTasks {
  readonly #series = new Map<string, Series>();

  constructor(private readonly time: Pick<Time, 'monotonicMs'>) {}

  /** Returns a logger that also notes failures here. */
  withLogger(logger: Logger): Logger {
    return {
      debug: (facts, message) => logger.debug(facts, message),
      info: (facts, message) => logger.info(facts, message),
      warn: (facts, message) => logger.warn(facts, message),
      error: (facts, message) => logger.error(facts, message),
      isLevelEnabled: (level) => logger.isLevelEnabled?.(level) === true,
      failed: (task, facts, level) => {
        this.#note(task, facts.fault ?? facts.error ?? 'see the journal');
        logger.failed(task, facts, level);
      },
    };
  }

  /** Returns each task that keeps failing, with its last error. */
  failures(): { readonly task: string; readonly error: string }[] {
    const nowMs = this.time.monotonicMs();
    return [...this.#series].flatMap(([task, { firstMs, lastMs, gapMs, count, error }]) => {
      const hasLasted = count >= lasting.count && lastMs - firstMs >= lasting.ms;
      const isOver = nowMs - lastMs > Math.max(quietMs, 2 * gapMs);
      return hasLasted && !isOver ? { task, error } : [];
    });
  }

  #note(task: string, error: string): void {
    const nowMs = this.time.monotonicMs();
    const before = this.#series.get(task);
    const series = before !== undefined && nowMs - before.lastMs <= maxGapMs ? before : undefined;
    // One attempt may fail for several networks or containers.
    if (series !== undefined && nowMs - series.lastMs < 1_000) return;
    this.#series.set(task, {
      firstMs: series?.firstMs ?? nowMs,
      lastMs: nowMs,
      gapMs: nowMs - (series?.lastMs ?? nowMs),
      count: (series?.count ?? 0) + 1,
      error: error.slice(0, maxErrorLength),
    });
  }
}
