// Finds out whether this host reaches no other host. Gossip alone cannot tell: it also suspects a
// host whose agent is stopped, and in a large cluster it needs minutes to suspect them all.

import type { Time } from '@skein/basics';

export interface CutOffOptions {
  /** The gossip addresses of the other hosts, by id. */
  readonly others: () => ReadonlyMap<string, string>;
  /** The same for those that are suspect, dead or down. */
  readonly suspects: () => ReadonlyMap<string, string>;
  /** Whether the kernel at this address accepts or refuses a connection. Never rejects. */
  readonly answers: (address: string) => Promise<boolean>;
  readonly time: Pick<Time, 'monotonicMs'>;
}

/** A host with only one other host cannot tell which of the two has failed, and must go on. */
const minOthers = 2;
const maxAsked = 5;
/** Callers within this time share one result, so that they cause little traffic. */
const reuseMs = 1_000;

export class CutOff {
  #last: { readonly atMs: number; readonly result: Promise<boolean> } | undefined;

  constructor(private readonly options: CutOffOptions) {}

  /** Sends nothing while gossip suspects no host. Never rejects. */
  check(): Promise<boolean> {
    const atMs = this.options.time.monotonicMs();
    if (this.#last === undefined || atMs - this.#last.atMs >= reuseMs)
      this.#last = { atMs, result: this.#ask() };
    return this.#last.result;
  }

  async #ask(): Promise<boolean> {
    const { others, answers } = this.options;
    const suspects = this.options.suspects();
    if (suspects.size === 0) return false;
    const alive = [...others()].flatMap(([id, address]) => (suspects.has(id) ? [] : address));
    const asked = [...alive, ...suspects.values()].slice(0, maxAsked);
    if (asked.length < minOthers) return false;
    // The first answer decides, so a dead host does not delay the result.
    return new Promise((resolve) => {
      const ask = async (address: string): Promise<void> => {
        if (await answers(address)) resolve(false);
      };
      void Promise.all(asked.map(ask)).then(() => resolve(true));
    });
  }
}
