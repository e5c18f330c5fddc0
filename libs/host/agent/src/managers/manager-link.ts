// Whether a manager answers this host, and since when none has.

import type { Time } from '@skein/basics';

export interface ManagerLinkOptions {
  /** The registry answered the last heartbeat, and has sent this run of the agent a share. */
  readonly isAnswered: () => boolean;
  /** Sends a heartbeat, if the host rests. */
  readonly ask: () => void;
  /** From the agent's last run, if that had no manager either. */
  readonly aloneSince: number | undefined;
  /** `isUp` or `aloneSince` has changed. */
  readonly onChange: () => void;
  readonly time: Time;
}

/** A failover takes less. It must not make all hosts ask each other for their containers. */
const aloneAfterMs = 3_000;
/** Longer than a start of the agent or a change of leaders takes, and short enough for Docker, which is blocked while it waits. */
const outageMs = 10_000;

export class ManagerLink {
  readonly #options: ManagerLinkOptions;
  #isUp = false;
  /** When the last manager was lost, or the agent started. */
  #lostAtWallMs: number;
  #isAlone = false;
  /** When the registry last answered, even if only with a refusal. */
  #answeredAtMs: number;
  #cancelTimer: (() => void) | undefined;

  constructor(options: ManagerLinkOptions) {
    const { time, aloneSince } = options;
    this.#options = options;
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
    return Math.max(0, this.#answeredAtMs + outageMs - this.#options.time.monotonicMs());
  }

  /** To be called with each answer of the registry. Returns true if it ends an outage. */
  answered(): boolean {
    const wasOutage = this.untilOutageMs === 0;
    this.#answeredAtMs = this.#options.time.monotonicMs();
    return wasOutage;
  }

  /** To be called when `isAnswered` may have changed. */
  update(): void {
    const { isAnswered, time, onChange } = this.#options;
    if (isAnswered() === this.#isUp) return;
    this.#isUp = !this.#isUp;
    this.#cancelTimer?.();
    if (this.#isUp) this.#isAlone = false;
    else {
      this.#lostAtWallMs = time.wallMs();
      this.#cancelTimer = time.after(aloneAfterMs, () => this.goAlone());
    }
    onChange();
  }

  goAlone(): void {
    this.#isAlone = true;
    this.#options.onChange();
  }

  /** For a request that has waited too long: finds out whether the managers are only slow. */
  check(): void {
    this.#options.ask();
  }

  stop(): void {
    this.#cancelTimer?.();
  }
}
