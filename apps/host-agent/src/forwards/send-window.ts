// Limits how much forwarded data waits in the agent's connection to NATS. Heartbeats and attaches wait behind that data, so the window
// shrinks as soon as a chunk takes noticeably longer than the fastest one has.

import type { Time } from '@skein/basics';

export interface SendWindowOptions {
  /** Resolves when the server has all that was sent before. */
  readonly flush: () => Promise<void>;
  /** The window has room again. */
  readonly onRoom: () => void;
  readonly time: Pick<Time, 'monotonicMs' | 'soon'>;
}

/** A tenth of the time in which a heartbeat must be answered. */
const maxDelayMs = 100;
/** The smallest takes that time on a link of 1 Mbit/s. The largest fills a link of 100 Mbit/s with a round trip of 30 ms. */
const windowBytes = { least: 8 * 1_024, most: 512 * 1_024 };

export class SendWindow {
  #sizeBytes = windowBytes.least;
  #sentBytes = 0;
  #fastestMs = Infinity;

  constructor(private readonly options: SendWindowOptions) {}

  /** How much of the waiting data may be sent now. A small rest of the window stays unused, since each chunk has a cost on every hop. */
  roomFor(waitingBytes: number): number {
    const roomBytes = this.#sizeBytes - this.#sentBytes;
    if (waitingBytes <= roomBytes) return waitingBytes;
    return roomBytes * 2 >= this.#sizeBytes ? roomBytes : 0;
  }

  /** To be called with each chunk, just before it is sent. */
  take(bytes: number): void {
    const { flush, onRoom, time } = this.options;
    this.#sentBytes += bytes;
    const startMs = time.monotonicMs();
    const arrived = (): void => {
      const tookMs = time.monotonicMs() - startMs;
      this.#fastestMs = Math.min(this.#fastestMs, tookMs);
      const size =
        tookMs > this.#fastestMs + maxDelayMs ? this.#sizeBytes >> 1 : this.#grown(bytes);
      this.#sizeBytes = Math.max(windowBytes.least, Math.min(windowBytes.most, size));
      this.#sentBytes -= bytes;
      onRoom();
    };
    time.soon(() => void flush().then(arrived, arrived));
  }

  /** Only a window that is in use grows, so that many short answers do not prepare a burst. */
  #grown(bytes: number): number {
    return this.#sentBytes * 2 >= this.#sizeBytes
      ? this.#sizeBytes + (bytes >> 2)
      : this.#sizeBytes;
  }
}
