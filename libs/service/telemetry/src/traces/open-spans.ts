// The current part of the trace for each request: the latest one that has started and not ended. Requests are
// identified by their ids, because several can share a message, a batch or a transaction, where the call stack would
// belong to only one of them. `AsyncLocalStorage` has that fault too, and slows down every promise.

import { append } from '@skein/basics';

export class OpenSpans<Place> {
  readonly #places = new Map<string, Place[]>();

  /**
   * Until the returned function is called, further work for these requests belongs to this span.
   */
  enter(requestIds: readonly string[], place: Place): () => void {
    for (const id of requestIds) append(this.#places, id, place);
    return () => this.#leave(requestIds, place);
  }

  at(requestId: string): Place | undefined {
    return this.#places.get(requestId)?.at(-1);
  }

  /** Number of requests with an open span. */
  get size(): number {
    return this.#places.size;
  }

  #leave(requestIds: readonly string[], place: Place): void {
    for (const id of requestIds) {
      const left = (this.#places.get(id) ?? []).filter((each) => each !== place);
      if (left.length === 0) this.#places.delete(id);
      else this.#places.set(id, left);
    }
  }
}
