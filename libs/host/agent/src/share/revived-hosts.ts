// The hosts that the committed share has as down, although they send statements. Their containers
// have their names and serve again. The timer only suspects that such a host has failed again.

import type { Time } from '@skein/basics';
import type { Poster } from '../mailbox';
import { isFenced, type UseSource } from './current-share';
import type { NewerUse } from './newer-uses';
import { unnamed } from './own-endpoint';
import type { ShareIntake } from './share-intake';

/** Hosts without a manager greet each other every second. */
const revivedForMs = 5_000;

export class RevivedHosts implements UseSource {
  /** By host: cancels the timer that runs from its last answer. */
  readonly #answering = new Map<string, () => void>();

  constructor(
    private readonly committed: ShareIntake,
    private readonly time: Pick<Time, 'after'>,
    private readonly mailbox: Poster,
  ) {}

  /** To be called when the host has confirmed that this one has its present statement. */
  answered(host: string): void {
    const cancel = this.#answering.get(host);
    const changed = (): void => {
      if (this.#downHosts().includes(host)) this.mailbox.post({ kind: 'program' });
    };
    const forget = (): void => {
      this.#answering.delete(host);
      changed();
    };
    this.#answering.set(host, this.time.after(revivedForMs, forget));
    if (cancel === undefined) changed();
    else cancel();
  }

  revived(): string[] {
    if (this.#answering.size === 0) return [];
    return this.#downHosts().filter((host) => this.#answering.has(host));
  }

  /** A host that is down has no lease, so its endpoints in fenced networks get no names back. */
  newerUses(): NewerUse[] {
    const revived = this.revived();
    if (revived.length === 0) return [];
    const { share } = this.committed;
    return share.endpoints
      .filter(({ host, networkId }) => revived.includes(host) && isFenced(share, networkId))
      .filter(({ isKept }) => isKept !== true)
      .map(({ given: _given, service: _service, ...row }) => ({
        networkId: row.networkId,
        replaces: row.id,
        endpoint: { ...row, name: unnamed(row.id), aliases: [], unready: 'stopped' },
      }));
  }

  stop(): void {
    for (const cancel of this.#answering.values()) cancel();
  }

  #downHosts(): string[] {
    return this.committed.share.hosts.flatMap(({ id, live }) => (live ? [] : id));
  }
}
