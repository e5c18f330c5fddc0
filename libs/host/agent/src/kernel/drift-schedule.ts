// Selects the namespaces that the next check for drift reads: those in which the kernel has announced a change, and from time to time all.
// It takes a few at a time, so that a check takes the same time on hosts with many networks.

import { hostNetns } from '@skein/kernel';

export const namespacesPerCheck = 16;
/** Unchanged namespaces are still read, since the kernel does not announce counters and sysctls. */
const checksPerIdleRead = 16;
/** If the host has more networks, they take turns. Its own namespace is read each time. */
const networksPerIdleRead = 4;
/** Nor does it announce that a program has begun to listen at a published port. */
const checksPerPortsRead = 4;

export class DriftSchedule {
  /** The longest waiting first. */
  readonly #due = new Set<string>();
  /** The unchanged namespaces in the order of their turns. */
  #unread: string[] = [];
  #checks = 0;

  get arePortsDue(): boolean {
    return this.#checks % checksPerPortsRead === 0;
  }

  /** A namespace is returned again until `done` is called for it. */
  next(all: ReadonlySet<string>, changed: Iterable<string>): string[] {
    for (const netns of this.#due) if (!all.has(netns)) this.#due.delete(netns);
    for (const netns of changed) this.#due.add(netns);
    this.#checks += 1;
    if (this.#checks % checksPerIdleRead === 0) this.#addIdle(all);
    return [...this.#due].slice(0, namespacesPerCheck);
  }

  #addIdle(all: ReadonlySet<string>): void {
    const unread = this.#unread.filter((netns) => all.has(netns));
    const networks = [...all].filter((netns) => netns !== hostNetns);
    this.#unread = [...new Set([...unread, ...networks])];
    for (const netns of this.#unread.splice(0, networksPerIdleRead)) this.#due.add(netns);
    if (all.has(hostNetns)) this.#due.add(hostNetns);
  }

  /** Call when the namespace was read and the result was used. */
  done(netns: string): void {
    this.#due.delete(netns);
  }
}
