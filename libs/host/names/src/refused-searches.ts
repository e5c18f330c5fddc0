// A client that does not find `db` tries it with each of its search domains, and a wildcard there
// would lead it to a stranger (P16). So such names are refused for a moment too.

import type { ViewAnswer } from './view';

/** A client goes through its search domains within this time. */
const searchMs = 2_000;

export class RefusedSearches {
  /** When each name was refused, by the client and the name, the oldest first. */
  readonly #refusedAtMs = new Map<string, number>();

  /** Returns the answer that the client gets. */
  check(asker: string | undefined, asked: string, answer: ViewAnswer, nowMs: number): ViewAnswer {
    for (const [key, atMs] of this.#refusedAtMs) {
      if (nowMs - atMs < searchMs) break;
      this.#refusedAtMs.delete(key);
    }
    if (asker === undefined) return answer;
    if (answer.code === 'unserved') {
      const key = `${asker} ${answer.name}.`;
      this.#refusedAtMs.delete(key);
      this.#refusedAtMs.set(key, nowMs);
    }
    if (answer.code !== 'forward' || this.#refusedAtMs.size === 0) return answer;
    const full = `${asker} ${asked.toLowerCase()}`;
    const isSearch = [...this.#refusedAtMs.keys()].some((start) => full.startsWith(start));
    return isSearch ? { code: 'nameUnknown' } : answer;
  }
}
