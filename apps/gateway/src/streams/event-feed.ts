// `GET /v1/events`: past events from a revision on, then new ones. Both are read from the registry's history; an event published
// on NATS only signals that the history may have grown. Events that are not in the history (kernel repairs, elections) are
// forwarded as they arrive. The next page is read only when the last one has been sent, so no pages accumulate for a slow client.

import type { ServerResponse } from 'node:http';
import { Waiters } from '@skein/basics';
import {
  SkeinError,
  eventTypeOf,
  isInHistory,
  type eventsContract,
  type HistoryEvent,
  type ReplyOf,
  type RequestOf,
} from '@skein/contracts';
import { systemTime } from '@skein/machine';
import type { EventHandler, Subscription } from '@skein/messaging';
import { beginEvents, cutOff, tooSlow, untilDrained } from './streams';

export const maxReaders = 256;
const heartbeatMs = 15_000;
/** The history is read again after this long even if no event was published. */
const pollMs = 2_000;
/** A published event can arrive before the history contains it, so the history is then read this often, at this interval. */
const eagerPolls = 5;
const eagerPollMs = 100;
const pageSize = 500;
/** Events outside of the history that are buffered for a slow client; the oldest are dropped. */
const maxWaiting = 256;
/** A client that reads nothing for this long is disconnected. It gets as long again to read the reason. */
export const stallLimitMs = 30_000;

export interface FeedRequest {
  /** First revision to send. Undefined: only new events. */
  readonly from: number | undefined;
  readonly prefix: string | undefined;
  /** The name of an author. Events that are not in the history have none. */
  readonly by?: string | undefined;
  /** Default: all events. */
  readonly isShown?: ((event: TransientEvent) => boolean) | undefined;
  readonly requestId: string;
  /** Aborts when the client's token is no longer valid, with the error as its reason. */
  readonly tokenEnd: AbortSignal;
}

/** An event that is published but not in the history. */
export interface TransientEvent {
  readonly type: string;
  readonly body: Record<string, unknown>;
}

type EventsPage = ReplyOf<typeof eventsContract>;

export interface EventSources {
  readonly history: (
    request: RequestOf<typeof eventsContract>,
    requestId: string,
  ) => Promise<EventsPage>;
  /** Subscribes to all published events. */
  readonly subscribe: (handler: EventHandler<unknown>) => Subscription;
  /** Default `stallLimitMs`. */
  readonly stallLimitMs?: number;
}

export class EventFeed {
  readonly #readers = new Set<Reader>();
  #subscription: Subscription | undefined;

  constructor(private readonly sources: EventSources) {}

  get readers(): number {
    return this.#readers.size;
  }

  /** Resolves when the stream has ended. `takeOver` is called before the first byte; errors thrown earlier are answered as usual. */
  async stream(
    response: ServerResponse,
    request: FeedRequest,
    takeOver: () => void,
  ): Promise<void> {
    if (this.#readers.size >= maxReaders) {
      const message = `Too many event streams: the gateway already serves ${maxReaders}`;
      throw new SkeinError('overloaded', message);
    }
    const limitMs = this.sources.stallLimitMs ?? stallLimitMs;
    const reader = new Reader(response, request.prefix ?? '', limitMs);
    this.#readers.add(reader);
    const { tokenEnd } = request;
    tokenEnd.addEventListener('abort', () => reader.cutOff(SkeinError.from(tokenEnd.reason)));
    this.#listen();
    try {
      await this.#feed(reader, request, takeOver);
    } finally {
      this.#readers.delete(reader);
      reader.end();
    }
  }

  close(): void {
    this.#subscription?.unsubscribe();
    this.#subscription = undefined;
    for (const reader of this.#readers) reader.end();
  }

  #listen(): void {
    this.#subscription ??= this.sources.subscribe((body, subject) => {
      const type = eventTypeOf(subject, body);
      if (type === undefined) return;
      const fields = typeof body === 'object' && body !== null ? body : {};
      const event = { type, body: fields as Record<string, unknown> };
      for (const reader of this.#readers) reader.notify(event);
    });
  }

  async #feed(reader: Reader, request: FeedRequest, takeOver: () => void): Promise<void> {
    const { isShown = () => true } = request;
    let next = request.from ?? (await this.#page(request, 0, 1)).revision + 1;
    request.tokenEnd.throwIfAborted();
    takeOver();
    if (!reader.open) return;
    reader.begin(request.requestId, Math.max(0, next - 1));
    while (reader.open) {
      if (request.by === undefined) await reader.sendTransient(isShown);
      const page = await this.#page(request, next, pageSize).catch((thrown: unknown) => {
        const { code } = SkeinError.from(thrown);
        if (code !== 'revision_future') reader.comment(`history: ${code}`);
        return undefined;
      });
      const { events, resumeAt } = wholeRevisions(page?.events ?? [], pageSize, next);
      next = resumeAt;
      if (events.length === 0) await reader.wait();
      else await reader.send(events.filter(isShown));
    }
  }

  #page(request: FeedRequest, from: number, limit: number): Promise<EventsPage> {
    const { prefix, by, requestId } = request;
    const asked = { from, limit, ...(prefix === undefined ? {} : { prefix }), ...(by && { by }) };
    return this.sources.history(asked, requestId);
  }
}

/**
 * A full page may end inside a revision. That last part is left for the next page, so that a client which resumes after a
 * revision has received all of it. Of a revision that is longer than a page, only the first page is sent.
 */
export function wholeRevisions(
  events: readonly HistoryEvent[],
  limit: number,
  from: number,
): { events: readonly HistoryEvent[]; resumeAt: number } {
  const last = events.at(-1);
  if (last === undefined) return { events, resumeAt: from };
  const whole = events.filter((event) => event.revision < last.revision);
  if (events.length < limit || whole.length === 0) return { events, resumeAt: last.revision + 1 };
  return { events: whole, resumeAt: last.revision };
}

/** Only the last event of a revision has an id, so a client that was disconnected within a revision gets all of it again. */
export function formatEvents(events: readonly HistoryEvent[]): string {
  return events
    .map((event, index) => {
      const ends = events[index + 1]?.revision !== event.revision;
      return `${ends ? `id: ${event.revision}\n` : ''}data: ${JSON.stringify(event)}\n\n`;
    })
    .join('');
}

class Reader {
  readonly #transient: TransientEvent[] = [];
  #heartbeat: NodeJS.Timeout | undefined;
  readonly #waiters = new Waiters(systemTime);
  #isNotified = false;
  #eagerPollsLeft = 0;
  open = true;

  constructor(
    private readonly response: ServerResponse,
    private readonly prefix: string,
    private readonly limitMs: number,
  ) {
    response.on('close', () => this.end());
  }

  /** Sends `after`, the revision to resume after, as the first id: a client may reconnect before the first event. */
  begin(requestId: string, after: number): void {
    beginEvents(this.response, requestId);
    this.response.write(`id: ${after}\n\n`);
    this.#heartbeat = setInterval(() => this.comment('heartbeat'), heartbeatMs);
  }

  notify(event: TransientEvent): void {
    if (!isInHistory(event.type) && event.type.startsWith(this.prefix)) {
      this.#transient.push(event);
      if (this.#transient.length > maxWaiting) this.#transient.shift();
    }
    this.#isNotified = true;
    this.#eagerPollsLeft = eagerPolls;
    this.#waiters.check();
  }

  async sendTransient(isShown: (event: TransientEvent) => boolean): Promise<void> {
    const waiting = this.#transient.splice(0).filter(isShown);
    if (waiting.length === 0) return;
    await this.#write(waiting.map((event) => `data: ${JSON.stringify(event)}\n\n`).join(''));
  }

  send(events: readonly HistoryEvent[]): Promise<void> {
    return this.#write(formatEvents(events));
  }

  comment(text: string): void {
    if (this.open && !this.response.writableNeedDrain) this.response.write(`: ${text}\n\n`);
  }

  /** Waits until an event is published, the stream ends, or it is time to poll. */
  async wait(): Promise<void> {
    if (!this.open || this.#isNotified) {
      this.#isNotified = false;
      return;
    }
    const ms = this.#eagerPollsLeft > 0 ? eagerPollMs : pollMs;
    this.#eagerPollsLeft -= 1;
    await this.#waiters.until(() => !this.open || this.#isNotified, ms);
    this.#isNotified = false;
  }

  end(): void {
    if (!this.open) return;
    this.open = false;
    clearInterval(this.#heartbeat);
    this.#waiters.check();
    if (this.response.headersSent && !this.response.writableEnded) this.response.end();
  }

  /** Ends the stream with the reason as its last event. */
  cutOff(reason: SkeinError): void {
    if (!this.open) return;
    if (this.response.headersSent) cutOff(this.response, reason, this.limitMs);
    this.end();
  }

  async #write(text: string): Promise<void> {
    if (!this.open || this.response.write(text)) return;
    if ((await untilDrained(this.response, this.limitMs)) === 'stalled') this.cutOff(tooSlow);
  }
}
