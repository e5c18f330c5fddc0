// Reads the messages of a watch and returns each revision once, in order and whole. Messages may be
// lost, repeated, or contain only a chunk of a large revision. Pure: the caller opens the watch
// again when a message is missing.

import type { KeyValue, RevisionEvents, WatchMessage } from '@skein/contracts';

type EventsOrProgress = Exclude<WatchMessage, { kind: 'canceled' }>;

export interface WatchUpdate {
  /** Everything up to this revision has been read. */
  readonly through: number;
  readonly revisions: RevisionEvents[];
}

export class WatchReader {
  /** A revision of which only the first `chunkCount` chunks have arrived. */
  private partial: RevisionEvents | undefined;
  private chunkCount = 0;
  /** Came in the last chunk, and belongs to the next event. */
  private previous: KeyValue | undefined;

  /** `seen`: last revision read. Undefined until a watch that starts at the current revision knows that revision. */
  constructor(public seen: number | undefined) {}

  /** Returns the new revisions of a message, or null if an earlier message is missing. Then the watch must be opened again after `seen`. */
  read(message: EventsOrProgress): WatchUpdate | null {
    const seen = (this.seen ??= message.after);
    const revisions = message.after > seen ? null : this.wholeRevisions(message);
    if (revisions === null) return null;
    const { through } = message;
    if (through < seen) return { through: seen, revisions: [] };
    this.seen = through;
    return { through, revisions: revisions.filter(({ revision }) => revision > seen) };
  }

  /** To be called when the watch is opened again. It then starts with a whole revision. */
  restart(): void {
    this.partial = undefined;
    this.chunkCount = 0;
    this.previous = undefined;
  }

  private wholeRevisions(message: EventsOrProgress): RevisionEvents[] | null {
    const { partial, chunkCount, previous } = this;
    this.restart();
    if (message.kind === 'progress') return partial === undefined ? [] : null;
    const [first, ...rest] = message.revisions;
    const isNext = partial === undefined || first?.revision === partial.revision;
    // Managers of version 0.1 do not number the chunks.
    if (!isNext || (message.part ?? chunkCount + 1) !== chunkCount + 1) return null;
    if (first === undefined) return [];
    const [event] = first.events;
    if (previous !== undefined && event !== undefined) event.previous = previous;
    const joined = partial === undefined ? first : joinedWith(partial, first.events);
    if (joined.revision <= message.through) return [joined, ...rest];
    this.partial = joined;
    this.chunkCount = chunkCount + 1;
    this.previous = message.previous;
    return [];
  }
}

function joinedWith(partial: RevisionEvents, events: RevisionEvents['events']): RevisionEvents {
  for (const event of events) partial.events.push(event);
  return partial;
}
