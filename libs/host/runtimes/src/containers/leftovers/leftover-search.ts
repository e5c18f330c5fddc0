// Releases what containers have left behind without a call of their runtime, as after a crash.
// Invariant (P14): only the evidence of its runtime or of the kernel makes an endpoint a leftover,
// and that evidence must still hold when the starts that were under way have ended.

import { Rounds, type Time } from '@skein/basics';

/** An endpoint or a kept address that no container seems to use. */
export interface Leftover {
  readonly id: string;
  /** How long its runtime may still come back for it. */
  readonly graceMs: number;
  /** The runtime that may be starting or stopping its container. Absent: none can be. */
  readonly runtime?: BusyRuntime | undefined;
  release(): Promise<unknown>;
}

export interface BusyRuntime {
  /** Resolves when the starts and stops that are under way have ended. */
  untilIdle(): Promise<unknown>;
}

export interface LeftoverSearchOptions {
  readonly find: () => Promise<Leftover[]>;
  /** Runs a search, and reports its error. Never rejects. */
  readonly attempt: (search: () => Promise<void>) => Promise<unknown>;
  readonly time: Time;
}

export class LeftoverSearch {
  /** Runs the searches one at a time. */
  readonly rounds: Rounds;
  /** Since when each leftover has been found without a break. */
  #foundSince = new Map<string, number>();

  constructor(private readonly options: LeftoverSearchOptions) {
    this.rounds = new Rounds(() => options.attempt(() => this.#search()), options);
  }

  async #search(): Promise<void> {
    const { find, time } = this.options;
    const found = await find();
    const nowMs = time.monotonicMs();
    this.#foundSince = new Map(found.map(({ id }) => [id, this.#foundSince.get(id) ?? nowMs]));
    const due = found.filter(({ id, graceMs }) => nowMs - this.#foundSince.get(id)! >= graceMs);
    // A runtime that does not answer must not keep the leftovers of another.
    const byRuntime = [...Map.groupBy(due, ({ runtime }) => runtime)];
    const outcomes = await Promise.allSettled(byRuntime.map((group) => this.#release(...group)));
    for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
  }

  async #release(runtime: BusyRuntime | undefined, due: readonly Leftover[]): Promise<void> {
    await runtime?.untilIdle();
    const confirmed = new Set((runtime ? await this.options.find() : due).map(({ id }) => id));
    await Promise.all(due.filter(({ id }) => confirmed.has(id)).map((own) => own.release()));
  }
}
