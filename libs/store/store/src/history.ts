// The writes of each revision since the last compaction, from which watches read. Three lists, indexed by revision,
// hold what was written, when, and how much it made obsolete. Events are created when they are read.

import { search } from '@skein/basics';
import { type KeyIndex } from './key-index';
import { charactersOf } from './reply-size';
import { spanHolds, type Span } from './span';
import { refuse, type KeyValue, type Outcome, type RevisionEvents, type StoreEvent } from './types';

export type EventFilter = 'noput' | 'nodelete';

export interface EventsQuery {
  /** The first revision to return. */
  readonly from: number;
  readonly span?: Span;
  /** Include the previous value of each key. Default false. */
  readonly previous?: boolean;
  /** Maximum number of revisions to read. */
  readonly limit?: number;
  /** Stop after the revision with which the events reach this size, as measured by `charactersOf`. */
  readonly maxCharacters?: number;
  /** Kinds of events to leave out. */
  readonly filters?: readonly EventFilter[];
}

export interface EventsSlice {
  /** The last revision that was read. The next query starts after it. */
  readonly through: number;
  /** Revisions with at least one event in the span, ascending. */
  readonly revisions: RevisionEvents[];
}

/** What a revision wrote. A list only if it wrote several keys. */
export type Written = KeyValue | KeyValue[];

/** A part of the history at one moment. Later writes and compactions don't change it. */
export interface HistoryView {
  readonly first: number;
  readonly next: number;
  at(revision: number): { readonly at: number; readonly written: Written };
}

/**
 * The lists are shortened once this many entries, and at least half, are unused. Shortening them at each compaction
 * would take quadratic time.
 */
const leastCut = 4_096;

export class History {
  // Index 0 of the lists is revision `base`. Entries below `swept` are empty.
  private writes: (Written | undefined)[] = [];
  private times: number[] = [];
  private obsolete: number[] = [];
  private base: number;
  private swept: number;

  /** `first`: the lowest readable revision, one above the compacted one. */
  constructor(private first = 1) {
    this.base = first;
    this.swept = first;
  }

  get next(): number {
    return this.base + this.writes.length;
  }

  get length(): number {
    return this.next - this.first;
  }

  /** `obsoleteBytes`: total size of everything replaced up to this revision. */
  add(revision: number, at: number, written: Written, obsoleteBytes: number): void {
    if (revision !== this.next) {
      throw new Error(`history: revision ${revision} where ${this.next} was due`);
    }
    this.writes.push(written);
    this.times.push(at);
    this.obsolete.push(obsoleteBytes);
  }

  since(query: EventsQuery, index: KeyIndex): Outcome<EventsSlice> {
    if (query.from < this.first) {
      const message = `Events before revision ${this.first} have been compacted`;
      const facts = { compactRevision: this.first - 1 };
      return refuse('revision_compacted', message, { field: 'fromRevision', facts });
    }
    const end = Math.min(this.next, query.from + (query.limit ?? Infinity));
    const { maxCharacters = Infinity } = query;
    const revisions: RevisionEvents[] = [];
    let revision = query.from;
    for (let characters = 0; revision < end && characters < maxCharacters; revision += 1) {
      const { at, written } = this.at(revision);
      const events = eventsOf(written, query, index);
      if (events.length === 0) continue;
      revisions.push({ revision, at, events });
      if (maxCharacters !== Infinity) characters += charactersOf(events);
    }
    return { ok: true, reply: { through: revision - 1, revisions } };
  }

  /** Total size of everything replaced up to a kept revision. */
  obsoleteAt(revision: number): number {
    return this.obsolete[revision - this.base] ?? 0;
  }

  /** The newest kept revision that was committed at `timeMs` or before. */
  revisionAt(timeMs: number): number | undefined {
    const start = this.first - this.base;
    const next = search(start, this.times.length, (at) => (this.times[at] ?? 0) <= timeMs);
    return next === start ? undefined : this.base + next - 1;
  }

  /** Revisions up to this one can't be read any more. `sweep` releases their memory. */
  compact(revision: number): void {
    this.first = revision + 1;
  }

  /** Removes and returns the oldest compacted revision still in memory, or `undefined`. */
  sweep(): Written | undefined {
    if (this.swept >= this.first) return undefined;
    const place = this.swept - this.base;
    const written = this.writes[place];
    this.writes[place] = undefined;
    this.swept += 1;
    if (place > leastCut && place * 2 > this.writes.length) this.cut(place + 1);
    return written;
  }

  view(): HistoryView {
    const { writes, times, base } = this;
    return {
      first: this.first,
      next: this.next,
      at: (revision) => {
        const place = revision - base;
        return { at: times[place]!, written: writes[place]! };
      },
    };
  }

  private cut(count: number): void {
    this.writes = this.writes.slice(count);
    this.times = this.times.slice(count);
    this.obsolete = this.obsolete.slice(count);
    this.base += count;
  }

  private at(revision: number): { at: number; written: Written } {
    const place = revision - this.base;
    return { at: this.times[place]!, written: this.writes[place]! };
  }
}

function eventsOf(written: Written, query: EventsQuery, index: KeyIndex): StoreEvent[] {
  if (!Array.isArray(written)) {
    return isWanted(written, query) ? [eventOf(written, query, index)] : [];
  }
  const events: StoreEvent[] = [];
  for (const kv of written) if (isWanted(kv, query)) events.push(eventOf(kv, query, index));
  return events;
}

function isWanted(kv: KeyValue, { span, filters }: EventsQuery): boolean {
  if (span !== undefined && !spanHolds(span, kv.key)) return false;
  return filters === undefined || !filters.includes(kv.version === 0 ? 'nodelete' : 'noput');
}

/** The replaced version stays in the index until this revision is compacted. */
function eventOf(kv: KeyValue, query: EventsQuery, index: KeyIndex): StoreEvent {
  const type = kv.version === 0 ? 'delete' : 'put';
  const before = query.previous === true ? index.get(kv.key, kv.modRevision - 1) : undefined;
  return before === undefined ? { type, kv } : { type, kv, previous: before };
}
