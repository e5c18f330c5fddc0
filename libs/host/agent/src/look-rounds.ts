// Selects the networks that the next check for drift reads: a few at a time, in turn, so that a check takes the same
// time on hosts with many networks.

/** Each takes two or three processes, so this many use about 50 ms of CPU time. */
export const networksPerLook = 16;
/**
 * Filters are read only in each fourth round: that takes another process for each network, at twice the cost of the
 * others, and they hardly ever change.
 */
const roundsPerFilter = 4;
/** An unchanged kernel is still read in each such round, since it does not announce counters of dropped frames and sysctls. */
const roundsPerIdleRead = 4 * roundsPerFilter;

export interface LookPart {
  /** Namespaces of the networks that are not read now. */
  readonly skipped: ReadonlySet<string>;
  readonly readsFilters: boolean;
  /** Whether to read even if all devices have been read since their last change. */
  readonly isRequired: boolean;
  /** Whether a round starts. The filter of the whole host is read once a round. */
  readonly isFirst: boolean;
}

export class LookRounds {
  #round = 1;
  #from = 0;
  #changedInRound = -Infinity;

  /** The kernel has announced a change, so the next whole round that reads filters is required. */
  noteChange(): void {
    this.#changedInRound = this.#round;
  }

  /** Returns the same until `advance` is called. `always`: namespaces that are read every time. */
  next(networks: readonly string[], always: ReadonlySet<string>): LookPart {
    if (this.#from >= networks.length) this.#startRound();
    const end = this.#from + networksPerLook;
    const skipped = networks.filter(
      (netns, at) => (at < this.#from || at >= end) && !always.has(netns),
    );
    const readsFilters = this.#round % roundsPerFilter === 0;
    const isRecent = this.#round <= this.#changedInRound + roundsPerFilter;
    const isRequired = (readsFilters && isRecent) || this.#round % roundsPerIdleRead === 0;
    return { skipped: new Set(skipped), readsFilters, isRequired, isFirst: this.#from === 0 };
  }

  /** Call when the networks returned by `next` were read and the result was used. */
  advance(): void {
    this.#from += networksPerLook;
  }

  #startRound(): void {
    if (this.#from === 0) return;
    this.#from = 0;
    this.#round += 1;
  }
}
