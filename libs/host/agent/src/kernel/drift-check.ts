// Reads the kernel regularly to find drift (P2). Pushes do not wait for a reading: they outdate it,
// and it then repairs nothing. While pushes go on, they wait now and then for a short reading, and
// for a long one only if there is drift to repair.

import type { Needs } from '../needs';
import { LookBudget } from './look-budget';
import type { Reconciler } from './reconciler';

export interface DriftCheckOptions extends Needs<'committed' | 'mailbox' | 'time' | 'logger'> {
  readonly reconcileMs: number;
  readonly reconciler: Reconciler;
}

/** After this many checks without a usable result, pushes wait for the next one if it is short. */
const maxDiscardedLooks = 3;
const shortLookMs = 50;
/** A push this recent is probably followed by another, so a check is not even begun. */
const recentPushMs = 500;

export class DriftCheck {
  readonly #budget = new LookBudget();
  #startMs = 0;
  #pushedAtMs = -Infinity;
  #isOutdated = false;
  /** The number of checks in a row that were outdated. */
  #discarded = 0;
  /** How long the last reading of the kernel took. */
  #lookMs = 0;
  /** The differences that the last check has found, if it was outdated. */
  #suspects: ReadonlySet<string> = new Set();
  /** Two outdated checks in a row have found the same difference. */
  #isDriftLikely = false;
  #cancel: (() => void) | undefined;
  #isStopped = false;

  constructor(private readonly options: DriftCheckOptions) {}

  /** Later calls have no effect. */
  start(): void {
    if (this.#cancel === undefined) this.#schedule(0);
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  /** To be called when the kernel is about to change. */
  outdate(isPush: boolean): void {
    this.#isOutdated = true;
    if (isPush) this.#pushedAtMs = this.options.time.monotonicMs();
  }

  /** Begins a check while the kernel is idle. Resolves when the kernel may be changed again. */
  async check(): Promise<void> {
    if (this.#isStopped) return;
    const isOverdue = this.#discarded >= maxDiscardedLooks;
    const holdsPushes = this.#isDriftLikely || (isOverdue && this.#lookMs <= shortLookMs);
    this.#startMs = this.options.time.monotonicMs();
    this.#isDriftLikely = this.#isOutdated = false;
    if (!holdsPushes && !isOverdue && this.#startMs - this.#pushedAtMs < recentPushMs) {
      this.#discarded += 1;
      return this.end();
    }
    const reading = this.#read(holdsPushes).catch((thrown: unknown) => this.end(thrown));
    if (holdsPushes) await reading;
  }

  /** Ends the check, and schedules the next one. After `kernelRead`, call it after the repairs. */
  end(thrown?: unknown): void {
    const { committed, time, logger } = this.options;
    const fault = thrown instanceof Error ? thrown.stack : String(thrown);
    if (thrown !== undefined) logger.failed('check for drift', { fault }, 'error');
    const look = { startMs: this.#startMs, endMs: time.monotonicMs(), share: committed.share };
    const pauseMs = this.#budget.spend(look);
    this.#schedule(this.#isDriftLikely ? 0 : pauseMs);
  }

  async #read(holdsPushes: boolean): Promise<void> {
    const { reconciler, mailbox, time } = this.options;
    const look = await reconciler.look();
    const isStale = this.#isOutdated && !holdsPushes;
    this.#discarded = isStale ? this.#discarded + 1 : 0;
    if (look === null) return this.end();
    this.#lookMs = time.monotonicMs() - this.#startMs;
    const suspects = isStale ? reconciler.suspectsIn(look) : new Set<string>();
    this.#isDriftLikely = [...suspects].some((key) => this.#suspects.has(key));
    this.#suspects = suspects;
    if (isStale) this.end();
    else mailbox.post({ kind: 'kernelRead', look });
  }

  #schedule(pauseMs: number): void {
    const { mailbox, time, reconcileMs } = this.options;
    if (this.#isStopped) return;
    const post = (): void => mailbox.post({ kind: 'checkDue' });
    this.#cancel = time.after(Math.max(reconcileMs, pauseMs), post, pauseMs <= reconcileMs);
  }
}
