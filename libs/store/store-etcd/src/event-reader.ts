// Reads what a watch of etcd sends: each revision once, in order and whole, although some releases repeat events or send old ones. Pure.

import { Event_EventType as EventType, type Event, type WatchResponse } from '@skein/etcd-protocol';
import type { RevisionEvents, StoreEvent } from '@skein/contracts';
import { decodeMarker, markerRoot } from './markers';
import type { Wire } from './wire';

export interface EventNews {
  /** Everything up to this revision has been read. */
  readonly through: number;
  readonly revisions: RevisionEvents[];
}

export interface EventReaderOptions {
  readonly wire: Wire;
  /** Whether the watch delivers an event of this key and type. */
  readonly wants: (key: string, type: StoreEvent['type']) => boolean;
  readonly wallMs: () => number;
}

export class EventReader {
  /** Parts of a response that was split. */
  #events: Event[] = [];
  /** Time of the last revision that had one. */
  #at = 0;

  /** `next`: the first revision that was not read yet. */
  constructor(
    private readonly options: EventReaderOptions,
    public next: number,
  ) {}

  /** The watch was opened again: it starts with a whole revision. */
  restart(): void {
    this.#events = [];
  }

  read({ header, events, fragment }: WatchResponse): EventNews {
    for (const event of events) this.#events.push(event);
    if (fragment) return { through: this.next - 1, revisions: [] };
    const whole = this.#events;
    this.#events = [];
    const revisions: RevisionEvents[] = [];
    for (let from = 0; from < whole.length;) {
      const revision = revisionOf(whole[from]);
      let end = from + 1;
      while (end < whole.length && revisionOf(whole[end]) === revision) end += 1;
      if (revision >= this.next) {
        const isLatest = revision >= Number(header?.revision ?? 0);
        revisions.push(this.#revision(revision, whole.slice(from, end), isLatest));
        this.next = revision + 1;
      }
      from = end;
    }
    const wanted = revisions.filter((each) => each.events.length > 0);
    return { through: this.next - 1, revisions: wanted };
  }

  #revision(revision: number, all: readonly Event[], isLatest: boolean): RevisionEvents {
    const { wire, wants, wallMs } = this.options;
    const events: StoreEvent[] = [];
    let at: number | undefined;
    for (const { type, kv, prevKv } of all) {
      if (kv === undefined) continue;
      const key = wire.textOf(kv.key);
      const isPut = type === EventType.PUT;
      if (key.startsWith(markerRoot)) {
        if (isPut) at = decodeMarker(kv.value.toString())?.at;
      } else if (wants(key, isPut ? 'put' : 'delete')) {
        events.push({
          type: isPut ? 'put' : 'delete',
          kv: wire.keyValue(kv),
          ...(prevKv === undefined ? {} : { previous: wire.keyValue(prevKv) }),
        });
      }
    }
    // The expiry of a lease has no writer: it is known to be recent only if nothing came after it.
    at ??= isLatest || this.#at === 0 ? wallMs() : this.#at;
    this.#at = Math.max(this.#at, at);
    return { revision, at: this.#at, events };
  }
}

function revisionOf(event: Event | undefined): number {
  return Number(event?.kv?.modRevision ?? 0);
}
