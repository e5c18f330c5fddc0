// Whether a manager answers this host, since when none has, and which reports are overdue.

import type { Needs } from '../needs';

export interface ManagerLinkOptions extends Needs<'mailbox' | 'time'> {
  /** From the agent's last run, if that had no manager either. */
  readonly aloneSince: number | undefined;
}

/** A failover takes less. It must not make all hosts ask each other for their containers. */
const aloneAfterMs = 3_000;
/** Longer than a start of the agent or a change of leaders takes, and short enough for Docker, which is blocked while it waits. */
const outageMs = 10_000;

export class ManagerLink {
  /** The keys of the uses whose reports have waited too long. */
  readonly overdueKeys = new Set<string>();
  #isUp = false;
  /** When the last manager was lost, or the agent started. */
  #lostAtWallMs: number;
  #isAlone = false;
  /** When the registry last answered, even if only with a refusal. */
  #answeredAtMs: number;
  #cancelTimer: (() => void) | undefined;

  constructor(private readonly options: ManagerLinkOptions) {
    const { time, aloneSince } = options;
    this.#lostAtWallMs = aloneSince ?? time.wallMs();
    this.#answeredAtMs = aloneSince === undefined ? time.monotonicMs() : -Infinity;
  }

  get isUp(): boolean {
    return this.#isUp;
  }

  /** Since when the host runs from its saved state, in milliseconds since the epoch. Undefined if it does not, or only for a moment. */
  get aloneSince(): number | undefined {
    return this.#isAlone ? this.#lostAtWallMs : undefined;
  }

  /** How much longer the registry may be silent until new containers are refused at once. 0 during an outage. */
  get untilOutageMs(): number {
    return Math.max(0, this.#answeredAtMs + outageMs - this.options.time.monotonicMs());
  }

  /** To be called with each answer of the registry. Returns true if it ends an outage. */
  answered(): boolean {
    const wasOutage = this.untilOutageMs === 0;
    this.#answeredAtMs = this.options.time.monotonicMs();
    return wasOutage;
  }

  /** Whether the store will not have a use soon, so that the other hosts must be told directly. */
  isOverdue(key: string): boolean {
    return !this.#isUp || this.overdueKeys.has(key);
  }

  update(isUp: boolean): void {
    const { time, mailbox } = this.options;
    if (isUp === this.#isUp) return;
    this.#isUp = isUp;
    this.#cancelTimer?.();
    if (isUp) this.#isAlone = false;
    else {
      this.#lostAtWallMs = time.wallMs();
      this.#cancelTimer = time.after(aloneAfterMs, () => this.goAlone());
    }
    mailbox.post({ kind: 'linkChanged' });
  }

  goAlone(): void {
    this.#isAlone = true;
    this.options.mailbox.post({ kind: 'linkChanged' });
  }

  stop(): void {
    this.#cancelTimer?.();
  }
}
