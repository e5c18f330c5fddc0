// The client side of a watch: opens it at the leader and renews it. Opens it again after the last revision seen if a message is missing or
// the leader has changed.

import {
  SkeinError,
  type watchContract,
  watchMessageSchema,
  type RequestOf,
  type ReplyOf,
  type WatchMessage,
} from '@skein/contracts';
import type { Messenger, Subscription } from '@skein/messaging';
import type { Time } from '@skein/basics';
import type { LeaderSignal } from './retry';
import type { Watch, WatchRequest } from './store';
import { WatchReader } from './watch-reader';

/** Without a message from the leader for this long, the watch is opened again. This is a little more than two progress messages. */
const silenceMs = 1_300;
const reopenMs = { from: 10, to: 200 } as const;

export interface WatchPorts {
  readonly messenger: Pick<Messenger, 'subscribeBytes'>;
  readonly time: Time;
  readonly signal: LeaderSignal;
  /** Id and subject of this watch. They are never reused. */
  readonly id: string;
  readonly deliver: string;
  readonly open: (
    request: RequestOf<typeof watchContract>,
  ) => Promise<ReplyOf<typeof watchContract>>;
  readonly askProgress: (id: string) => void;
  readonly close: (id: string) => void;
  readonly onClosed: () => void;
}

export class ClientWatch implements Watch {
  readonly opened: Promise<number>;
  private resolveOpened: (revision: number) => void = () => undefined;
  private readonly subscription: Subscription;
  private readonly reader: WatchReader;
  private generation = 0;
  private isOpening = false;
  private isClosed = false;
  private failures = 0;
  private cancelTimer: () => void = () => undefined;
  private renewAt = 0;
  /** The pause that the leader's last message has announced. */
  private restMs = 0;
  private cancelSignal: () => void = () => undefined;

  constructor(
    private readonly request: WatchRequest,
    private readonly ports: WatchPorts,
  ) {
    if ((request.key === undefined) === (request.prefix === undefined)) {
      throw new Error('a watch needs either a key or a prefix');
    }
    this.opened = new Promise((resolve) => (this.resolveOpened = resolve));
    const { fromRevision } = request;
    this.reader = new WatchReader(fromRevision ? fromRevision - 1 : undefined);
    this.subscription = ports.messenger.subscribeBytes(ports.deliver, (data) => this.receive(data));
    this.awaitLeader();
    this.reopen();
  }

  askProgress(): void {
    if (!this.isClosed) this.ports.askProgress(this.watchId);
  }

  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.cancelTimer();
    this.cancelSignal();
    this.subscription.unsubscribe();
    this.ports.close(this.watchId);
    this.ports.onClosed();
  }

  /** Each opening has its own id, to ignore messages of earlier ones. */
  private get watchId(): string {
    return `${this.ports.id}-${this.generation}`;
  }

  private awaitLeader(): void {
    this.cancelSignal = this.ports.signal.next(() => {
      this.awaitLeader();
      this.reopen();
    });
  }

  private reopen(): void {
    if (this.generation > 0) this.ports.close(this.watchId);
    this.generation += 1;
    this.restMs = 0;
    this.reader.restart();
    void this.sendOpening();
  }

  /** Opens or renews the watch, with one request at a time. If the watch was reopened meanwhile, sends another request afterwards. */
  private async sendOpening(): Promise<void> {
    if (this.isOpening || this.isClosed) return;
    this.isOpening = true;
    const { generation } = this;
    try {
      const reply = await this.ports.open(this.openingRequest());
      this.failures = 0;
      if (generation === this.generation) this.accepted(reply);
    } catch (thrown) {
      this.refused(SkeinError.from(thrown));
    } finally {
      this.isOpening = false;
    }
    if (generation !== this.generation) void this.sendOpening();
  }

  private openingRequest(): RequestOf<typeof watchContract> {
    const { key, prefix, rangeEnd, previous, filters } = this.request;
    const { seen } = this.reader;
    return {
      watch: this.watchId,
      deliver: this.ports.deliver,
      key: key ?? prefix ?? '',
      ...(prefix === undefined ? {} : { prefix: true }),
      ...(rangeEnd === undefined ? {} : { rangeEnd }),
      ...(seen === undefined ? {} : { fromRevision: seen + 1 }),
      ...(previous === undefined ? {} : { previous }),
      ...(filters === undefined ? {} : { filters }),
    };
  }

  private accepted({ revision, renewWithinMs }: ReplyOf<typeof watchContract>): void {
    this.reader.seen ??= revision;
    this.renewAt = this.ports.time.monotonicMs() + renewWithinMs;
    this.resolveOpened(revision);
    this.expectMessage();
  }

  private refused(error: SkeinError): void {
    if (this.isClosed) return;
    if (error.code === 'revision_compacted') {
      const { compactRevision } = error.facts;
      this.compacted(typeof compactRevision === 'number' ? compactRevision : 0);
      return;
    }
    this.failures += 1;
    const waitMs = Math.min(reopenMs.to, reopenMs.from * 2 ** Math.min(this.failures, 10));
    this.schedule(waitMs, () => void this.sendOpening());
  }

  private compacted(compactRevision: number): void {
    this.close();
    this.request.onCompacted?.(compactRevision);
  }

  private receive(data: Uint8Array): void {
    if (this.isClosed) return;
    const parsed = watchMessageSchema.safeParse(JSON.parse(decoder.decode(data)));
    if (!parsed.success || parsed.data.watch !== this.watchId) return;
    this.handle(parsed.data);
  }

  private handle(message: WatchMessage): void {
    if (message.kind === 'canceled') {
      if (message.code === 'revision_compacted') this.compacted(message.compactRevision ?? 0);
      else this.reopen();
      return;
    }
    const update = this.reader.read(message);
    if (update === null) {
      this.reopen();
      return;
    }
    this.restMs = message.kind === 'progress' ? (message.restMs ?? 0) : 0;
    if (update.revisions.length > 0) this.request.onEvents(update.revisions);
    if (this.isClosed) return;
    this.request.onProgress?.(update.through);
    if (!this.isClosed) this.expectMessage();
  }

  private expectMessage(): void {
    const untilRenewal = this.renewAt - this.ports.time.monotonicMs();
    if (untilRenewal <= 0) void this.sendOpening();
    this.schedule(this.restMs + silenceMs, () => this.reopen());
  }

  private schedule(ms: number, act: () => void): void {
    this.cancelTimer();
    if (!this.isClosed) this.cancelTimer = this.ports.time.after(ms, act);
  }
}

const decoder = new TextDecoder();
