// Reads the gateway's event stream while the page is open. After an interruption, it resumes after the last revision that it has
// received, with growing pauses between attempts. Uses fetch, since the browser's own EventSource cannot send a token.

import { SkeinError } from '@skein/contracts';
import { readEvents, type GatewayClient, type StreamedEvent } from '@skein/gateway-client';
import { backoffMs } from '../model/backoff';

/** A stream without data for this long is closed, since the gateway sends a heartbeat every 15 seconds. */
const silenceLimitMs = 40_000;

export interface StreamListener {
  /** The stream is open. */
  readonly opened: () => void;
  readonly heard: (events: readonly StreamedEvent[]) => void;
  /** The stream ended or could not be opened. */
  readonly lost: (error: SkeinError) => void;
}

export class EventStream {
  readonly #closed = new AbortController();
  #attempt = 0;
  #endPause: () => void = () => undefined;

  /** `after`: the stream starts after this revision. */
  constructor(
    private readonly client: Pick<GatewayClient, 'open'>,
    private after: number,
    private readonly listener: StreamListener,
  ) {}

  async run(): Promise<void> {
    while (!this.#closed.signal.aborted) {
      const error = await this.#read().catch(SkeinError.from);
      if (this.#closed.signal.aborted) return;
      const waitMs = backoffMs(this.#attempt, Math.random());
      this.#attempt += 1;
      this.listener.lost(error);
      await this.#pause(waitMs);
    }
  }

  /** Ends the pause before the next attempt. */
  retryNow(): void {
    this.#endPause();
  }

  close(): void {
    this.#closed.abort();
    this.#endPause();
  }

  /** Resolves with the reason why the stream ended. */
  async #read(): Promise<SkeinError> {
    const silence = new AbortController();
    let timer = 0;
    const resetTimer = () => {
      window.clearTimeout(timer);
      timer = window.setTimeout(() => silence.abort(), silenceLimitMs);
    };
    resetTimer();
    try {
      const signal = AbortSignal.any([this.#closed.signal, silence.signal]);
      const after = { 'last-event-id': String(this.after) };
      const reply = await this.client.open('/v1/events', {}, signal, 'text/event-stream', after);
      this.#attempt = 0;
      this.listener.opened();
      for await (const received of readEvents(reply)) {
        resetTimer();
        for (const { id = this.after } of received) this.after = id;
        if (received.length > 0) this.listener.heard(received.map(({ event }) => event));
      }
      return new SkeinError('unavailable', 'The gateway closed the event stream');
    } finally {
      window.clearTimeout(timer);
    }
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = window.setTimeout(resolve, ms);
      this.#endPause = () => {
        window.clearTimeout(timer);
        resolve();
      };
    });
  }
}
