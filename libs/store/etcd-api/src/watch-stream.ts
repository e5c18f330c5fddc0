// The Watch service: one stream with any number of watches. Events come from the leader through the store's own watches, which continue
// after a change of leaders. Little is queued for a client that reads too slowly: it gets the rest from the history later. As in etcd,
// watches go on after the client has sent its last request.

import type { RevisionEvents, StoreEvent } from '@skein/contracts';
import {
  Event,
  Event_EventType as EventType,
  WatchCreateRequest_FilterType as FilterType,
  WatchResponse,
  type WatchCreateRequest,
  type WatchRequest,
} from '@skein/etcd-protocol';
import type { StoreClient, Watch } from '@skein/store-client';
import type { Headers } from './headers';
import { keyValueOf } from './requests';
import { spanText } from './text';

/** What this class uses of a gRPC call. */
export interface WatchCall {
  write(response: WatchResponse): boolean;
}

/** Responses that are larger are split, if the client wants that. */
const fragmentBytes = 2 * 1_024 * 1_024;
/**
 * What may wait in memory for a slow client. Less would stop and restart all watches of a stream with each burst of
 * events.
 */
const maxQueuedBytes = 1_024 * 1_024;
/** Of a response or an event, without its key and values. */
const headBytes = 64;
/** A watch with `progress_notify` is told the revision after this time without events. */
export const progressNotifyMs = 600_000;
const noWatch = -1n;
const firstKey = Buffer.from([0]);

const emptyResponse = WatchResponse.fromPartial({});

export class WatchStream {
  private readonly watches = new Map<bigint, StreamWatch>();
  private nextId = 0n;
  private isPaused = false;
  /** Sent since the client has last read everything. */
  private queuedBytes = 0;
  private isClosed = false;
  /** Requests take effect one after the other, so that responses have their order. */
  private last: Promise<void> = Promise.resolve();
  /** Revisions that the client has asked to hear about when all watches have reached them. */
  private progressTo: number | undefined;
  private readonly timer = setInterval(() => this.notify(), progressNotifyMs);

  constructor(
    private readonly call: WatchCall,
    private readonly store: Pick<StoreClient, 'watch'>,
    private readonly headers: Headers,
  ) {}

  /** Resolves when the request has taken effect. */
  receive({ createRequest, cancelRequest, progressRequest }: WatchRequest): Promise<void> {
    this.last = this.last.then(async () => {
      if (this.isClosed) return;
      if (createRequest !== undefined) await this.create(createRequest);
      else if (cancelRequest !== undefined) this.cancel(cancelRequest.watchId);
      else if (progressRequest !== undefined) this.askProgress();
    });
    return this.last;
  }

  close(): void {
    this.isClosed = true;
    clearInterval(this.timer);
    for (const watch of this.watches.values()) watch.close();
    this.watches.clear();
  }

  /** The client has read what it was sent. */
  drained(): void {
    this.queuedBytes = 0;
    if (!this.isPaused || this.isClosed) return;
    this.isPaused = false;
    for (const watch of this.watches.values()) watch.resume();
  }

  private async create(request: WatchCreateRequest): Promise<void> {
    const reason = this.reasonAgainst(request);
    if (reason !== undefined) {
      const refusal = { watchId: noWatch, created: true, canceled: true, cancelReason: reason };
      this.send({ header: this.headers.now(), ...refusal });
      return;
    }
    const watchId = request.watchId === 0n ? this.freeId() : request.watchId;
    const watch = new StreamWatch(request, this.store, {
      events: (revisions, revision) => this.sendEvents(watchId, request, revisions, revision),
      progress: () => this.answerProgress(),
      compacted: (revision) => {
        this.watches.delete(watchId);
        const header = { ...this.headers.now(), revision: 0n };
        // The store has no events of the compacted revision itself, so a new watch can start only after it.
        this.send({ header, watchId, canceled: true, compactRevision: BigInt(revision) + 1n });
      },
    });
    this.watches.set(watchId, watch);
    const revision = await watch.open();
    if (this.isClosed) return;
    const header = revision === undefined ? this.headers.now() : this.headers.at(revision);
    this.send({ header, watchId, created: true });
    watch.created();
    if (this.isPaused) watch.pause();
  }

  private reasonAgainst({ key, rangeEnd, startRevision, watchId }: WatchCreateRequest) {
    if (startRevision < 0n) return 'etcdserver: mvcc: required revision has been compacted';
    const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0;
    const from = key.length === 0 ? firstKey : key;
    if (rangeEnd.length > 0 && !isOpen && Buffer.compare(from, rangeEnd) >= 0) {
      return 'mvcc: watcher range is empty';
    }
    if (watchId !== 0n && this.watches.has(watchId)) {
      return 'mvcc: duplicate watch ID provided on the WatchStream';
    }
    return undefined;
  }

  private freeId(): bigint {
    while (this.watches.has(this.nextId)) this.nextId += 1n;
    this.nextId += 1n;
    return this.nextId - 1n;
  }

  /** An unknown watch gets no answer. */
  private cancel(watchId: bigint): void {
    const watch = this.watches.get(watchId);
    if (watch === undefined) return;
    watch.close();
    this.watches.delete(watchId);
    this.send({ header: this.headers.now(), watchId, canceled: true });
  }

  private askProgress(): void {
    if (this.watches.size === 0) return;
    const revision = Number(this.headers.now().revision);
    this.progressTo = revision;
    for (const watch of this.watches.values()) {
      if (watch.through < revision) watch.askProgress();
    }
    this.answerProgress();
  }

  /** Invariant: progress is neither behind an event that the watch was sent, nor ahead of the store. Clients resume after it. */
  private answerProgress(): void {
    if (this.progressTo === undefined || this.watches.size === 0) return;
    const watches = [...this.watches];
    const reached = Math.min(...watches.map(([, { through }]) => through));
    if (reached < this.progressTo) return;
    this.progressTo = undefined;
    if (watches.every(([, { lastSent }]) => lastSent <= reached)) {
      this.sendProgress(noWatch, reached);
    } else for (const [watchId, { through }] of watches) this.sendProgress(watchId, through);
  }

  private notify(): void {
    for (const [watchId, watch] of this.watches) {
      if (watch.wantsNotice()) this.sendProgress(watchId, watch.through);
    }
  }

  /** A watch that starts in the future is through with revisions that do not exist yet. */
  private sendProgress(watchId: bigint, through: number): void {
    const revision = Math.min(through, Number(this.headers.now().revision));
    this.send({ header: this.headers.at(revision), watchId });
  }

  private sendEvents(
    watchId: bigint,
    { fragment }: WatchCreateRequest,
    revisions: readonly RevisionEvents[],
    revision: number,
  ): void {
    const header = this.headers.at(revision);
    const events = revisions.flatMap((each) => each.events.map(eventOf));
    const chunks = fragment ? chunksOf(events) : [events];
    for (const [at, chunk] of chunks.entries()) {
      this.send({ header, watchId, events: chunk, fragment: at < chunks.length - 1 });
    }
  }

  private send(response: Partial<WatchResponse>): void {
    if (this.isClosed || this.call.write({ ...emptyResponse, ...response })) return;
    this.queuedBytes += bytesOf(response);
    if (this.isPaused || this.queuedBytes <= maxQueuedBytes) return;
    this.isPaused = true;
    for (const watch of this.watches.values()) watch.pause();
  }
}

interface StreamWatchPorts {
  readonly events: (revisions: readonly RevisionEvents[], revision: number) => void;
  readonly progress: () => void;
  readonly compacted: (compactRevision: number) => void;
}

/** One watch of a stream. While it is paused, it only knows where to continue. */
class StreamWatch {
  /** All events up to this revision were sent. */
  through = 0;
  /** Revision of the last event that was sent. */
  lastSent = 0;
  private watch: Watch | undefined;
  private isCreated = false;
  private hadEvents = false;
  /** What arrives before the client knows the watch. */
  private early: (() => void)[] = [];

  constructor(
    private readonly request: WatchCreateRequest,
    private readonly store: Pick<StoreClient, 'watch'>,
    private readonly ports: StreamWatchPorts,
  ) {
    this.through = Number(request.startRevision) - 1;
  }

  /** Resolves with the store's revision when the watch is open, or `undefined` if its start is compacted. */
  async open(): Promise<number | undefined> {
    const revision = await this.start();
    if (revision !== undefined && this.through < 0) this.through = revision;
    return revision;
  }

  created(): void {
    this.isCreated = true;
    for (const tell of this.early.splice(0)) tell();
  }

  /** A watch that is still opening continues, since it would never open if it were closed. */
  pause(): void {
    if (this.isCreated) this.close();
  }

  close(): void {
    this.watch?.close();
    this.watch = undefined;
  }

  resume(): void {
    if (this.watch === undefined) void this.start();
  }

  askProgress(): void {
    this.watch?.askProgress?.();
  }

  /** True if there were no events since the last call. */
  wantsNotice(): boolean {
    const wants = this.request.progressNotify && !this.hadEvents;
    this.hadEvents = false;
    return wants && this.watch !== undefined;
  }

  private start(): Promise<number | undefined> {
    const { key, rangeEnd, prevKv, filters } = this.request;
    return new Promise((resolve) => {
      const watch = this.store.watch({
        ...spanText(key.length === 0 ? firstKey : key, rangeEnd),
        ...(this.through < 0 ? {} : { fromRevision: this.through + 1 }),
        previous: prevKv,
        filters: filters.flatMap((filter) => filterNames[filter] ?? []),
        onEvents: (revisions) =>
          this.tell(() => {
            if (watch !== this.watch) return;
            const { revision = 0 } = revisions.at(-1) ?? {};
            this.through = Math.max(this.through, revision);
            this.lastSent = revision;
            this.hadEvents = true;
            this.ports.events(revisions, revision);
          }),
        onProgress: (revision) =>
          this.tell(() => {
            if (watch !== this.watch) return;
            this.through = Math.max(this.through, revision);
            this.ports.progress();
          }),
        onCompacted: (revision) => {
          resolve(undefined);
          this.tell(() => this.ports.compacted(revision));
        },
      });
      this.watch = watch;
      void watch.opened.then(resolve);
    });
  }

  private tell(act: () => void): void {
    if (this.isCreated) act();
    else this.early.push(act);
  }
}

const filterNames: { readonly [filter in FilterType]?: 'noput' | 'nodelete' } = {
  [FilterType.NOPUT]: 'noput',
  [FilterType.NODELETE]: 'nodelete',
};

function bytesOf({ events = [] }: Partial<WatchResponse>): number {
  return events.reduce((sum, { kv, prevKv }) => {
    const values = (kv?.value.length ?? 0) + (prevKv?.value.length ?? 0);
    return sum + headBytes + (kv?.key.length ?? 0) + values;
  }, headBytes);
}

function eventOf({ type, kv, previous }: StoreEvent): Event {
  return {
    type: type === 'put' ? EventType.PUT : EventType.DELETE,
    kv: keyValueOf(kv),
    prevKv: previous === undefined ? undefined : keyValueOf(previous),
  };
}

function chunksOf(events: readonly Event[]): Event[][] {
  const chunks: Event[][] = [];
  let size = Infinity;
  for (const event of events) {
    const bytes = Event.encode(event).finish().length + 8;
    if (size + bytes > fragmentBytes) {
      chunks.push([]);
      size = 0;
    }
    chunks.at(-1)?.push(event);
    size += bytes;
  }
  return chunks;
}
