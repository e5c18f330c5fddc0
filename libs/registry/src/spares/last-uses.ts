// When each host with spares last had a container in a network. A start replaces a spare, so the
// newest one tells of short containers. For those that run or stay for long, the store has a note
// that is renewed once a day. The time decides only whether a host is asked for its spares.

import type { Time } from '@skein/basics';
import { keys, type Operation } from '@skein/contracts';
import { parseValue, readAll } from '@skein/store-client';
import type { Needs } from '../needs';
import type { HostEntry, NetworkEntry } from '../state/entries';

export interface LastUsesOptions extends Needs<'view' | 'store' | 'fence'> {
  readonly time: Pick<Time, 'wallMs'>;
}

/** Times by host. */
type Note = Readonly<Record<string, number>>;

const dayMs = 86_400_000;
/** A job that runs once a month keeps the spares of its host. */
const unusedAfterMs = 35 * dayMs;

export class LastUses {
  /** By network, as of the last look. */
  #notes = new Map<string, Note>();
  #lookedAt = 0;

  constructor(private readonly options: LastUsesOptions) {}

  /** Whether a host that has only spares in the network has long had no container there. */
  isUnused(networkId: string, host: HostEntry, newestSpareAt: number): boolean {
    const note = this.#notes.get(networkId);
    // A host that has just come back may not have reported its last containers yet.
    if (note === undefined || host.since > this.#lookedAt) return false;
    return this.#lookedAt - Math.max(newestSpareAt, note[host.id] ?? 0) > unusedAfterMs;
  }

  /** Renews the notes that are due, and deletes those of networks without spares. */
  async look(): Promise<void> {
    const { view, store, time } = this.options;
    if (view.isRestored) return;
    const now = time.wallMs();
    const { kvs } = await readAll(store, { prefix: keys.allLastUses });
    const stored = new Map(kvs.map((kv) => [kv.key, parseValue<Note>(kv)]));
    const notes = new Map<string, Note>();
    for (const network of view.state.networks().filter(({ spares }) => spares)) {
      const key = keys.lastUses(network.id);
      const before = stored.get(key);
      const note = this.#renewed(network, before, now);
      if (note !== before) await this.#write({ type: 'put', key, value: JSON.stringify(note) });
      notes.set(network.id, note);
      stored.delete(key);
    }
    for (const key of stored.keys()) await this.#write({ type: 'delete', key });
    this.#notes = notes;
    this.#lookedAt = now;
  }

  /** Returns `before` if it is recent enough. */
  #renewed(network: NetworkEntry, before: Note | undefined, now: number): Note {
    const hosts = this.options.view.state.hostsOf(network.id);
    // Nothing is known of the time before the first note, so all hosts count from then.
    const isUser = (id: string): boolean => !before || hosts.has(id, ['containers', 'stopped']);
    const ids = hosts.ids(['containers', 'stopped', 'spares']);
    const isDue = ids.some((id) => isUser(id) && now - (before?.[id] ?? 0) > dayMs);
    if (before !== undefined && !isDue) return before;
    return Object.fromEntries(ids.map((id) => [id, isUser(id) ? now : (before?.[id] ?? 0)]));
  }

  async #write(operation: Operation): Promise<void> {
    const { store, fence } = this.options;
    await store.txn({ compare: [fence()], success: [operation] });
  }
}
