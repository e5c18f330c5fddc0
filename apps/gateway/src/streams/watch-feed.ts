// `GET /v1/kv/watch`: a watch of the store as server-sent events. Each revision is one event with the revision as its id, so that a
// client with `Last-Event-ID` resumes exactly after it. `progress` updates the id while nothing changes. A client that reads too slowly
// is disconnected and can resume.

import type { ServerResponse } from 'node:http';
import { SkeinError, withHiddenValues, type RevisionEvents } from '@skein/contracts';
import type { Store, Watch, WatchRequest } from '@skein/store-client';
import { beginEvents, cutOff, tooSlow, type StreamContext } from './streams';

export const maxWatchReaders = 256;
/** Unread data after which a slow client is disconnected. */
export const maxWaitingBytes = 8 * 1_024 * 1_024;
/** How long a client that is disconnected may take to read the reason. */
const cutOffGraceMs = 30_000;
const heartbeatMs = 15_000;
const openTimeoutMs = 5_000;

export interface WatchFeedRequest extends Pick<
  WatchRequest,
  'key' | 'prefix' | 'fromRevision' | 'previous' | 'filters'
> {
  /** Leave out what a viewer may not read. */
  readonly hides?: boolean | undefined;
  /** Send `progress` too. */
  readonly progress?: boolean | undefined;
}

let readers = 0;

/** Resolves when the client has disconnected or the watch has ended. */
export async function streamWatch(
  store: Pick<Store, 'watch'>,
  asked: WatchFeedRequest,
  context: StreamContext,
): Promise<void> {
  if (readers >= maxWatchReaders) {
    const message = `Too many watches: the gateway already serves ${maxWatchReaders}`;
    throw new SkeinError('overloaded', message);
  }
  readers += 1;
  const feed = new WatchFeed(asked, context);
  try {
    await feed.run(store);
  } finally {
    feed.end();
    readers -= 1;
  }
}

class WatchFeed {
  readonly #response: ServerResponse;
  #watch: Watch | undefined;
  #compacted: number | undefined;
  #isEnded = false;
  readonly #finished = Promise.withResolvers<void>();
  /** Events that arrived before the response headers were sent; undefined afterwards. */
  #early: string[] | undefined = [];

  constructor(
    private readonly asked: WatchFeedRequest,
    private readonly context: StreamContext,
  ) {
    this.#response = context.response;
  }

  async run(store: Pick<Store, 'watch'>): Promise<void> {
    const { key, prefix, fromRevision, previous, filters, progress, hides } = this.asked;
    this.#response.once('close', () => this.end());
    const { tokenEnd } = this.context;
    tokenEnd.addEventListener('abort', () => this.#cutOff(SkeinError.from(tokenEnd.reason)));
    this.#watch = store.watch({
      key,
      prefix,
      fromRevision,
      previous,
      filters,
      onEvents: (revisions) =>
        this.#write(formatRevisions(hides ? withHiddenValues(revisions) : revisions)),
      onProgress: (revision) => {
        if (progress === true) this.#write(message('progress', { revision }, revision));
      },
      onCompacted: (compactRevision) => this.#onCompacted(compactRevision),
    });
    const revision = await this.#opened(this.#watch);
    this.#begin(revision);
    const heartbeat = setInterval(() => this.#write(': heartbeat\n\n'), heartbeatMs);
    await this.#finished.promise;
    clearInterval(heartbeat);
  }

  end(): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#watch?.close();
    if (this.#response.headersSent && !this.#response.writableEnded) this.#response.end();
    this.#finished.resolve();
  }

  /** Waits until the watch is open, for `openTimeoutMs` at most. Without a leader, the client must retry. */
  async #opened(watch: Watch): Promise<number> {
    const late = Promise.withResolvers<void>();
    const timer = setTimeout(late.resolve, openTimeoutMs);
    const revision = await Promise.race([watch.opened, late.promise, this.#finished.promise]);
    clearTimeout(timer);
    this.context.tokenEnd.throwIfAborted();
    if (this.#compacted !== undefined) {
      throw new SkeinError('revision_compacted', 'Revision has been compacted', {
        field: 'from',
        facts: { compactRevision: this.#compacted },
      });
    }
    if (revision !== undefined) return revision;
    throw new SkeinError('no_leader', 'No leader');
  }

  #begin(revision: number): void {
    this.context.takeOver();
    beginEvents(this.#response, this.context.requestId);
    const early = this.#early ?? [];
    this.#early = undefined;
    // A client that reconnects before the first event resumes after this id.
    const next = this.asked.fromRevision || revision + 1;
    this.#write(message('opened', { revision }, next - 1));
    for (const text of early) this.#write(text);
  }

  #onCompacted(compactRevision: number): void {
    this.#compacted = compactRevision;
    if (this.#early === undefined)
      this.#write(message('compacted', { compactRevision }, undefined));
    this.end();
  }

  #write(text: string): void {
    if (this.#isEnded) return;
    if (this.#early !== undefined) return void this.#early.push(text);
    // Only data from before this event counts: a single revision may exceed the limit, and would disconnect every client that resumes.
    const isTooSlow = this.#response.writableLength > maxWaitingBytes;
    this.#response.write(text);
    if (isTooSlow) this.#cutOff(tooSlow);
  }

  /** Ends the stream with the reason as its last event. */
  #cutOff(reason: SkeinError): void {
    if (this.#isEnded) return;
    if (this.#response.headersSent) cutOff(this.#response, reason, cutOffGraceMs);
    this.end();
  }
}

export function formatRevisions(revisions: readonly RevisionEvents[]): string {
  return revisions.map((each) => message('revision', each, each.revision)).join('');
}

function message(event: string, data: object, id: number | undefined): string {
  const head = id === undefined ? '' : `id: ${id}\n`;
  return `event: ${event}\n${head}data: ${JSON.stringify(data)}\n\n`;
}
