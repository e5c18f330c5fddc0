// One suspicion: its accusers, and when the member is declared dead (Lifeguard, dynamic suspicion).

import { suspicionTimeoutMs } from './formulas';

export class Suspicion {
  /** Each accuser counts once. The first one is no confirmation. */
  readonly #accusers: Set<string>;
  readonly #terms: { readonly minMs: number; readonly maxMs: number; readonly wanted: number };
  /** From the start of the suspicion, given the confirmations so far. */
  timeoutMs: number;
  /** Only postponed by stalls. Hearing no other member doesn't extend a suspicion beyond its longest timeout. */
  #bornAt: number;
  #startedAt: number;

  constructor(terms: {
    accuser: string;
    startedAt: number;
    minMs: number;
    maxMs: number;
    wanted: number;
  }) {
    this.#accusers = new Set([terms.accuser]);
    this.#terms = terms;
    this.#bornAt = terms.startedAt;
    this.#startedAt = terms.startedAt;
    this.timeoutMs = suspicionTimeoutMs({ ...terms, confirmations: 0 });
  }

  get confirmations(): number {
    return this.#accusers.size - 1;
  }

  get deadlineAt(): number {
    return Math.min(this.#startedAt + this.timeoutMs, this.longestAt);
  }

  /** The deadline without any confirmation. */
  get longestAt(): number {
    return this.#bornAt + this.#terms.maxMs;
  }

  /** Returns true if the accuser is new and a confirmation was still needed. */
  confirm(accuser: string): boolean {
    if (this.confirmations >= this.#terms.wanted || this.#accusers.has(accuser)) return false;
    this.#accusers.add(accuser);
    const { confirmations } = this;
    this.timeoutMs = suspicionTimeoutMs({ ...this.#terms, confirmations });
    return true;
  }

  /** Postpones the whole suspicion: time in which this process did not run doesn't count. */
  shift(byMs: number): void {
    this.#bornAt += byMs;
    this.#startedAt += byMs;
  }

  /** A suspicion that overlaps with a time without a message from any member restarts at its end. */
  excuseSilence(silence: { from: number; to: number }): void {
    this.#startedAt += silence.to - Math.max(silence.from, this.#startedAt);
  }
}
