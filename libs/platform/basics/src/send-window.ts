// Limits how much bulk data waits in an agent's connection to NATS. Heartbeats and attaches wait
// behind that data, so the window shrinks as soon as a chunk takes noticeably longer than the
// fastest one has.

import type { Time } from './time';

/** A tenth of the time in which a heartbeat must be answered. */
const maxDelayMs = 100;
/** It takes that time on a link of 1 Mbit/s. */
const smallestBytes = 8 * 1_024;
/** It fills a link of 500 Mbit/s with a round trip of 30 ms. */
const largestBytes = 2_160 * 1_024;

export class SendWindow {
  #sizeBytes: number;
  #sentBytes = 0;
  #fastestMs = Infinity;
  #shrunkAtMs = -Infinity;

  constructor(
    private readonly time: Pick<Time, 'monotonicMs'>,
    private readonly leastBytes = smallestBytes,
  ) {
    this.#sizeBytes = leastBytes;
  }

  /**
   * How much of the waiting data may be sent now. A small rest of the window stays unused, since
   * each chunk has a cost on every hop.
   */
  roomFor(waitingBytes: number): number {
    const roomBytes = this.#sizeBytes - this.#sentBytes;
    if (waitingBytes <= roomBytes) return waitingBytes;
    return roomBytes * 2 >= this.#sizeBytes ? roomBytes : 0;
  }

  /** To be called just before a chunk is sent. Returns a function to call when it has arrived. */
  take(bytes: number): () => void {
    const { time } = this;
    this.#sentBytes += bytes;
    const startMs = time.monotonicMs();
    return () => {
      const tookMs = time.monotonicMs() - startMs;
      this.#fastestMs = Math.min(this.#fastestMs, tookMs);
      const isLate = tookMs > this.#fastestMs + maxDelayMs;
      const size = isLate ? this.#shrunk(startMs) : this.#grown(bytes);
      this.#sizeBytes = Math.max(this.leastBytes, Math.min(largestBytes, size));
      this.#sentBytes -= bytes;
    };
  }

  /** One pause of a busy machine makes all chunks in transit late. It counts only once. */
  #shrunk(sentAtMs: number): number {
    if (sentAtMs < this.#shrunkAtMs) return this.#sizeBytes;
    this.#shrunkAtMs = this.time.monotonicMs();
    return this.#sizeBytes >> 1;
  }

  /** Only a window that is in use grows, so that many short answers do not prepare a burst. */
  #grown(bytes: number): number {
    return this.#sentBytes * 2 >= this.#sizeBytes
      ? this.#sizeBytes + (bytes >> 1)
      : this.#sizeBytes;
  }
}
