// Selects the namespaces that the next check for drift reads: those in which the kernel has announced a change, and from time to time all.
// It takes a few at a time, so that a check takes the same time on hosts with many networks.

export const namespacesPerCheck = 16;
/** An unchanged namespace is still read once in this many rounds, since the kernel does not announce counters and sysctls. */
const roundsPerIdleRead = 16;
/** Nor does it announce that a program has begun to listen at a published port. */
const checksPerPortsRead = 4;

export class DriftSchedule {
  /** The longest waiting first. */
  readonly #due = new Set<string>();
  #checksSinceAll = 0;

  get arePortsDue(): boolean {
    return this.#checksSinceAll % checksPerPortsRead === 0;
  }

  /** A namespace is returned again until `done` is called for it. */
  next(all: ReadonlySet<string>, changed: Iterable<string>): string[] {
    for (const netns of this.#due) if (!all.has(netns)) this.#due.delete(netns);
    for (const netns of changed) this.#due.add(netns);
    this.#checksSinceAll += 1;
    if (this.#checksSinceAll >= roundsPerIdleRead * Math.ceil(all.size / namespacesPerCheck)) {
      this.#checksSinceAll = 0;
      for (const netns of all) this.#due.add(netns);
    }
    return [...this.#due].slice(0, namespacesPerCheck);
  }

  /** Call when the namespace was read and the result was used. */
  done(netns: string): void {
    this.#due.delete(netns);
  }
}
