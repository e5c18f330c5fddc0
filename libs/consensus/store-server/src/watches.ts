// The leader's watches: which client watches which keys, and up to which revision it has received events. A watch
// that its client stops renewing is closed.

import {
  SkeinError,
  subjectPrefix,
  type ParsedRequestOf,
  type watchContract,
  type WatchMessage,
} from '@skein/contracts';
import {
  charactersOf,
  spanOf,
  type EventFilter,
  type KeyValue,
  type RevisionEvents,
  type Span,
  type Store,
  type StoreEvent,
} from '@skein/store';

/** Time until a watch expires after it was opened or renewed. */
export const watchTtlMs = 30_000;
/** The renewal interval that clients are told. */
export const renewWithinMs = 15_000;
/**
 * Interval of progress messages to a watch without events. A client that misses two assumes that the leader is gone.
 */
export const progressMs = 500;
/**
 * The same while the store is idle. A client renews its watch when it gets a message, so this must
 * stay well below the expiry.
 */
export const idleProgressMs = 4_000;
export const maxWatches = 4_096;
/**
 * Event queries per watch and iteration. A watch that is further behind continues in the next
 * iteration.
 */
const maxLooksPerIteration = 4;
/**
 * Characters found by one query. More would block the leader and fill the NATS server's buffer for the client (64
 * MiB).
 */
const maxCharactersPerLook = 2 * 1024 * 1024;
export interface WatchLimits {
  readonly revisionsPerMessage: number;
  /** Larger revisions are split into several messages. */
  readonly charactersPerMessage: number;
}
export const watchLimits: WatchLimits = {
  revisionsPerMessage: 1_000,
  /** Below NATS' default payload limit of 1 MiB for any text: in JSON a character takes at most six bytes. */
  charactersPerMessage: 160 * 1024,
};
/** JSON bytes of a single event that is larger than the above. */
const maxChunkBytes = 960 * 1024;
/**
 * Subjects that events may be sent to. The leader may publish to any subject, so the client's choice must be checked.
 */
const deliverPattern = new RegExp(`^${subjectPrefix.replaceAll('.', '\\.')}\\.watch(\\.[-\\w]+)+$`);

export type WatchOpening = ParsedRequestOf<typeof watchContract>;

interface Watch {
  readonly id: string;
  readonly span: Span;
  readonly deliver: string;
  readonly previous: boolean;
  readonly filters: readonly EventFilter[] | undefined;
  /** The first revision not yet read for this watch. */
  next: number;
  /** The revision that the client was last told. Its next message follows this one. */
  told: number;
  renewedAt: number;
  toldAt: number;
  /** Its last message has announced the long interval of an idle store. */
  isIdle: boolean;
}

export interface Delivery {
  readonly deliver: string;
  readonly message: WatchMessage;
}

export class Watches {
  private readonly watches = new Map<string, Watch>();

  /** `store`: returns the current store, which changes when a snapshot is installed. */
  constructor(
    private readonly storeOf: () => Store,
    private readonly limits: WatchLimits = watchLimits,
  ) {}

  private get store(): Store {
    return this.storeOf();
  }

  get size(): number {
    return this.watches.size;
  }

  /** Opens a watch, or renews the one with this id at its position. Throws if it is refused. */
  open(opening: WatchOpening, nowMs: number): void {
    const known = this.watches.get(opening.watch);
    if (known !== undefined) {
      known.renewedAt = nowMs;
      return;
    }
    if (!deliverPattern.test(opening.deliver)) {
      const message = `Events can only be delivered to ${subjectPrefix}.watch.<name>`;
      throw new SkeinError('invalid_request', message, { field: 'deliver' });
    }
    if (this.watches.size >= maxWatches) {
      throw new SkeinError('overloaded', 'Too many watches', { facts: { limit: maxWatches } });
    }
    const { revision, compactRevision } = this.store.status;
    const next = opening.fromRevision || revision + 1;
    if (next <= compactRevision) {
      const message = 'Revision has been compacted';
      const facts = { compactRevision };
      throw new SkeinError('revision_compacted', message, { field: 'fromRevision', facts });
    }
    this.watches.set(opening.watch, {
      id: opening.watch,
      span: spanOf(opening),
      deliver: opening.deliver,
      previous: opening.previous === true,
      filters: opening.filters?.length ? opening.filters : undefined,
      next,
      told: Math.min(next - 1, revision),
      renewedAt: nowMs,
      toldAt: nowMs,
      isIdle: false,
    });
  }

  close(id: string): void {
    this.watches.delete(id);
  }

  clear(): void {
    this.watches.clear();
  }

  /** Sends progress to this watch with the next call of `progress`. */
  askProgress(id: string): void {
    const watch = this.watches.get(id);
    if (watch !== undefined) watch.toldAt = -Infinity;
  }

  /**
   * New events for all watches, within limits, so that one that is far behind doesn't block the others or the leader.
   */
  *deliveries(nowMs: number): Generator<Delivery> {
    const { revision } = this.store;
    for (const watch of this.watches.values()) {
      for (let looks = 0; watch.next <= revision && looks < maxLooksPerIteration; looks += 1) {
        const found = this.look(watch);
        if (found === undefined) {
          yield this.cancel(watch);
          break;
        }
        if (found.length > 0) yield* this.eventsFor(watch, found, nowMs);
      }
    }
  }

  /**
   * Call regularly: closes watches that were not renewed, and sends progress to those without
   * events.
   */
  *progress(nowMs: number, isStoreIdle = false): Generator<Delivery> {
    // The calls are rare while the store is idle, so each watch learns of that at once.
    const intervalMsOf = ({ isIdle }: Watch): number => {
      if (!isStoreIdle) return progressMs;
      return isIdle ? idleProgressMs : 0;
    };
    for (const watch of this.watches.values()) {
      if (nowMs - watch.renewedAt > watchTtlMs) this.watches.delete(watch.id);
      else if (nowMs - watch.toldAt >= intervalMsOf(watch)) {
        const { deliver, message } = tell(watch, nowMs, this.reached(watch));
        watch.isIdle = isStoreIdle;
        yield { deliver, message: { ...message, ...(isStoreIdle && { restMs: idleProgressMs }) } };
      }
    }
  }

  /**
   * Invariant: progress is never ahead of the store's revision, although a watch may wait for a future one
   * (etcd#15220).
   */
  private reached({ next }: Watch): number {
    return Math.min(next - 1, this.store.revision);
  }

  /** Events that the client has not received were compacted. This can happen right after opening. */
  private cancel({ id: watch, deliver }: Watch): Delivery {
    this.watches.delete(watch);
    const { compactRevision } = this.store.status;
    const code = 'revision_compacted';
    return { deliver, message: { kind: 'canceled', watch, code, compactRevision } };
  }

  private look(watch: Watch): RevisionEvents[] | undefined {
    const { next: from, span, previous, filters } = watch;
    const outcome = this.store.eventsSince({
      from,
      span,
      previous,
      limit: this.limits.revisionsPerMessage,
      maxCharacters: maxCharactersPerLook,
      filters,
    });
    if (!outcome.ok) return undefined;
    watch.next = outcome.reply.through + 1;
    return outcome.reply.revisions;
  }

  /** One message, or several if the events are too large. */
  private *eventsFor(
    watch: Watch,
    found: readonly RevisionEvents[],
    nowMs: number,
  ): Generator<Delivery> {
    const { charactersPerMessage } = this.limits;
    let revisions: RevisionEvents[] = [];
    let characters = 0;
    for (const entry of found) {
      const size = charactersOf(entry.events);
      if (characters + size > charactersPerMessage && revisions.length > 0) {
        yield tell(watch, nowMs, revisions.at(-1)?.revision ?? 0, { revisions });
        [revisions, characters] = [[], 0];
      }
      if (size > charactersPerMessage) yield* this.tellInChunks(watch, nowMs, entry);
      else {
        revisions.push(entry);
        characters += size;
      }
    }
    const through = watch.next - 1;
    if (revisions.length > 0) yield tell(watch, nowMs, through, { revisions });
    else if (watch.told < through) yield tell(watch, nowMs, through);
  }

  /**
   * Only the last chunk advances the client's revision: if it misses a chunk, it requests the whole
   * revision again.
   */
  private *tellInChunks(watch: Watch, nowMs: number, entry: RevisionEvents): Generator<Delivery> {
    const chunks = chunksOf(entry.events, this.limits.charactersPerMessage);
    for (const [at, { events, ...rest }] of chunks.entries()) {
      const through = at === chunks.length - 1 ? entry.revision : entry.revision - 1;
      const revisions = [{ ...entry, events }];
      yield tell(watch, nowMs, through, { revisions, part: at + 1, ...rest });
    }
  }
}

/** Invariant: `after` is the revision that the client was last told, so that it notices any missed message. */
function tell(
  watch: Watch,
  nowMs: number,
  through: number,
  events?: {
    readonly revisions: RevisionEvents[];
    readonly part?: number;
    readonly previous?: KeyValue;
  },
): Delivery {
  const head = { watch: watch.id, after: watch.told, through };
  watch.told = through;
  watch.toldAt = nowMs;
  watch.isIdle = false;
  const message: WatchMessage =
    events === undefined ? { kind: 'progress', ...head } : { kind: 'events', ...head, ...events };
  return { deliver: watch.deliver, message };
}

interface Chunk {
  readonly events: StoreEvent[];
  /** That of the first event of the next chunk. */
  readonly previous?: KeyValue;
}

/**
 * Splits events into chunks that fit into one message each. An event that is too large follows its
 * previous value.
 */
function chunksOf(events: readonly StoreEvent[], maxCharacters: number): Chunk[] {
  const chunks: Chunk[] = [];
  let characters = Infinity;
  for (const whole of events) {
    const { previous, ...bare } = whole;
    const isSplit = previous !== undefined && isTooLarge(whole);
    if (isSplit) chunks.push({ events: [], previous });
    const event = isSplit ? bare : whole;
    const size = charactersOf([event]);
    if (isSplit || characters + size > maxCharacters) {
      chunks.push({ events: [] });
      characters = 0;
    }
    chunks.at(-1)?.events.push(event);
    characters += size;
  }
  return chunks;
}

/** Measures only events that could be too large: most revisions that are split have many small events. */
function isTooLarge(event: StoreEvent): boolean {
  if (charactersOf([event]) * 6 <= maxChunkBytes) return false;
  return Buffer.byteLength(JSON.stringify(event)) > maxChunkBytes;
}
