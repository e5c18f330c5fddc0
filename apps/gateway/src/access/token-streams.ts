// Ends streams when the token that opened them is revoked, expires or gets a lower role. The token cache decides whether a token is
// still valid.

import { SkeinError, type Role } from '@skein/contracts';

/** Node's timers are limited to 24 days, and the system clock can jump, so each token is checked again after this long. */
const maxTimerMs = 60_000;

interface Stream {
  readonly token: string;
  readonly role: Role;
  readonly ended: (refusal: SkeinError) => void;
  timer: NodeJS.Timeout | undefined;
}

/** Remaining lifetime of a token in milliseconds. Throws if it is no longer valid for the role. */
export type RemainingMs = (token: string, role: Role) => number;

export class TokenStreams {
  readonly #streams = new Set<Stream>();

  constructor(private readonly remainingMs: RemainingMs) {}

  /** Calls `ended` once, possibly during this call. Returns a function that cancels this. */
  add(token: string, role: Role, ended: (refusal: SkeinError) => void): () => void {
    const stream: Stream = { token, role, ended, timer: undefined };
    this.#streams.add(stream);
    this.#check(stream);
    return () => this.#remove(stream);
  }

  /** To be called whenever tokens have changed. */
  check(): void {
    for (const stream of this.#streams) this.#check(stream);
  }

  close(): void {
    for (const stream of this.#streams) this.#remove(stream);
  }

  #check(stream: Stream): void {
    clearTimeout(stream.timer);
    try {
      const remainingMs = this.remainingMs(stream.token, stream.role);
      if (remainingMs === Infinity) return;
      const timerMs = Math.min(remainingMs, maxTimerMs);
      stream.timer = setTimeout(() => this.#check(stream), timerMs).unref();
    } catch (thrown) {
      this.#remove(stream);
      stream.ended(SkeinError.from(thrown));
    }
  }

  #remove(stream: Stream): void {
    clearTimeout(stream.timer);
    this.#streams.delete(stream);
  }
}
