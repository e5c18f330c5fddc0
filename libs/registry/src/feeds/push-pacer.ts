// Spreads the requests of all feeds over several iterations of the event loop. A batch of attaches
// in a network of a thousand hosts takes seconds to send, and meanwhile the registry must answer
// heartbeats and renew its own lease.

import type { Time } from '@skein/basics';
import { shareKinds } from '@skein/share';
import { deltaIn, type ProgramRequest } from './agent-programs';

/** The items and backends that are sent before other work can run: 10 to 20 ms. */
const itemsPerIteration = 5_000;
/** A request without items costs as much as this many. */
const itemsPerRequest = 25;

export class PushPacer {
  readonly #waiting = new Set<() => void>();
  #items = 0;

  constructor(private readonly time: Pick<Time, 'soon'>) {}

  /**
   * Whether a request may be sent now. If not, `retry` is called once in a later iteration, in the
   * order of arrival.
   */
  admits(retry: () => void): boolean {
    if (this.#items < itemsPerIteration) return true;
    this.#waiting.add(retry);
    return false;
  }

  /** To be called with each request that was admitted. */
  count(request: ProgramRequest): void {
    const { put, removed } = deltaIn(request);
    this.#items += itemsPerRequest;
    for (const kind of shareKinds)
      this.#items += (put[kind]?.length ?? 0) + (removed[kind]?.length ?? 0);
    for (const { backends } of put.services ?? []) this.#items += backends.length;
    if (this.#items >= itemsPerIteration) this.time.soon(() => this.#nextIteration());
  }

  #nextIteration(): void {
    this.#items = 0;
    for (const retry of this.#waiting) {
      if (this.#items >= itemsPerIteration) return;
      this.#waiting.delete(retry);
      retry();
    }
  }
}
