// Reads all events of the cluster from one revision on. It watches all keys and not only the wanted ones: the marker in each write then
// shows how far it has read, on every release of etcd. When the stream ends or is silent, it is opened again from the next revision.

import {
  KVService,
  RangeRequest as EtcdRangeRequest,
  WatchRequest as EtcdWatchRequest,
  WatchService,
  type WatchResponse,
} from '@skein/etcd-protocol';
import { pauseMs, servicePauses, stateRoot, type RevisionEvents } from '@skein/contracts';
import type { RangeReply, RangeRequest } from '@skein/store-client';
import type { Time } from '@skein/basics';
import type { EtcdConnection, MemberStream } from './connection';
import { EventReader, type EventReaderOptions } from './event-reader';
import type { Wire } from './wire';

export interface EtcdEventStreamPorts {
  readonly connection: EtcdConnection;
  readonly wire: Wire;
  readonly time: Time;
  readonly range: (request: RangeRequest) => Promise<RangeReply>;
  /** Writes a marker, which the stream then receives. Returns its revision. */
  readonly writeMarker: () => Promise<number>;
}

export interface EventListener {
  /** Whether events of this key and type are needed. */
  readonly wants: EventReaderOptions['wants'];
  /** Everything up to `through` has been read. Also called when the stream is open, without news. */
  readonly received: (revisions: readonly RevisionEvents[], through: number) => void;
  /** The next revisions are gone: compacted up to this one, or the whole etcd was replaced. */
  readonly lost: (revision: number, isReplaced: boolean) => void;
}

/** How long a stream may lag behind a known revision before a marker is written, which ends the lag if other users of etcd caused it. */
const markerAfterMs = 50;
/** After this, the member that serves the stream counts as cut off. */
const reopenAfterMs = 1_500;
/** After this time without an event, the member is asked for a sign of life. */
const silenceMs = 1_000;

type Opened = MemberStream<EtcdWatchRequest>;

export class EtcdEventStream {
  readonly #reader: EventReader;
  #clusterId: bigint | undefined;
  #open: Opened | undefined;
  /** The revision of etcd when the stream was opened. */
  #openedAt = Infinity;
  #isClosed = false;
  #failures = 0;
  #cancelRetry: () => void = () => undefined;
  #cancelSilence: () => void = () => undefined;
  /** The latest revision that the store is known to have. */
  #wanted = 0;
  /** The revision that the stream is being checked for. */
  #awaited: number | undefined;
  #cancelCheck: () => void = () => undefined;

  /** `from`: the first revision to read. `root`: all keys that start with it are watched. */
  constructor(
    from: number,
    private readonly root: string,
    private readonly ports: EtcdEventStreamPorts,
    private readonly listener: EventListener,
  ) {
    const { wire, time } = ports;
    const { wants } = listener;
    this.#reader = new EventReader({ wire, wants, wallMs: () => time.wallMs() }, from);
    void this.#start();
  }

  /** The first revision that was not read yet. */
  get next(): number {
    return this.#reader.next;
  }

  /** Has read all that there was when it was opened. */
  get isLive(): boolean {
    return this.next > this.#openedAt;
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelRetry();
    this.#cancelSilence();
    this.#endCheck();
    this.#open?.cancel();
  }

  /** The store has this revision: unless it is read soon, a marker shows whether the stream is cut off or only has nothing to read. */
  expect(revision: number): void {
    this.#wanted = Math.max(this.#wanted, revision);
    if (this.#awaited !== undefined || this.#isClosed || this.next > this.#wanted) return;
    this.#awaited = this.#wanted;
    this.#cancelCheck = this.ports.time.after(markerAfterMs, () => void this.#lags());
  }

  async #lags(): Promise<void> {
    const awaited = this.#awaited ?? 0;
    const { next } = this;
    let marker = await this.ports.writeMarker().catch(() => undefined);
    // It may have been under way already, for another stream.
    if (marker !== undefined && marker < awaited) {
      marker = await this.ports.writeMarker().catch(() => undefined);
    }
    if (this.#awaited !== awaited) return;
    this.#cancelCheck = this.ports.time.after(reopenAfterMs, () => {
      // A stream that catches up with much history reads on: only a silent one is opened again.
      if (marker !== undefined && this.next === next) {
        this.#open?.leaveMember();
        this.#reopen(this.#open);
      }
      this.#endCheck();
      this.expect(this.#wanted);
    });
  }

  #endCheck(): void {
    this.#cancelCheck();
    this.#awaited = undefined;
  }

  async #start(): Promise<void> {
    try {
      // After a failure, reading finds a member that works, and renews an expired token, which a watch does not report.
      if (this.#failures > 0) await this.ports.range(anything);
      if (this.#isClosed) return;
      const open: Opened = await this.ports.connection.stream(WatchService.watch, {
        received: (response: WatchResponse) => {
          if (open === this.#open) this.#receive(response);
        },
        ended: () => this.#reopen(open),
      });
      if (this.#isClosed) return open.cancel();
      this.#open = open;
      const { since } = this.ports.connection.revisions;
      if (this.next <= since) return this.#lose(since, false);
      this.#reader.restart();
      open.write(this.#creation());
      this.#listen(open);
      this.expect(this.#wanted);
    } catch {
      this.#retry();
    }
  }

  #creation(): EtcdWatchRequest {
    return EtcdWatchRequest.fromPartial({
      createRequest: {
        ...this.ports.wire.spanOf({ key: this.root, prefix: true }),
        startRevision: BigInt(beforeRevision(this.next)),
        prevKv: true,
        fragment: true,
        progressNotify: true,
      },
    });
  }

  /** A member that is cut off says nothing, like one that has nothing to say. Asking it anything finds out, and leaves it. */
  #listen(open: Opened): void {
    const { connection, time, wire } = this.ports;
    this.#cancelSilence();
    this.#cancelSilence = time.after(silenceMs, () => {
      const question = EtcdRangeRequest.fromPartial({ ...wire.range(anything) });
      connection
        .call(KVService.range, question, silenceMs, open.address)
        .catch(() => undefined)
        .finally(() => {
          if (open === this.#open && !this.#isClosed) this.#listen(open);
        });
    });
  }

  #receive(response: WatchResponse): void {
    const { created, canceled, compactRevision, header } = response;
    if (compactRevision > 0n) return this.#lose(Number(compactRevision), false);
    if (canceled) return this.#reopen(this.#open);
    if (this.#open !== undefined) this.#listen(this.#open);
    if (created) return void this.#created(header?.clusterId, Number(header?.revision ?? 0));
    this.#failures = 0;
    const { through, revisions } = this.#reader.read(response);
    this.listener.received(revisions, through);
    if (this.#isClosed || this.#awaited === undefined || this.next <= this.#awaited) return;
    this.#endCheck();
    this.expect(this.#wanted);
  }

  /** A restored or replaced etcd can be behind what was read: without a look at it, the stream would wait in silence. */
  async #created(clusterId: bigint | undefined, revision: number): Promise<void> {
    const isReplaced = this.#clusterId !== undefined && clusterId !== this.#clusterId;
    this.#clusterId = clusterId;
    if (isReplaced) return this.#lose(revision, true);
    this.#openedAt = revision;
    const open = this.#open;
    if (revision < this.next - 1) {
      const current = await this.ports.range(anything).catch(() => undefined);
      if (open !== this.#open || this.#isClosed) return;
      if (current !== undefined && current.revision < this.next - 1) {
        return this.#lose(current.revision, true);
      }
    }
    this.listener.received([], this.next - 1);
  }

  #lose(revision: number, isReplaced: boolean): void {
    if (this.#isClosed) return;
    this.close();
    this.listener.lost(revision, isReplaced);
  }

  #reopen(open: Opened | undefined): void {
    if (this.#isClosed || open === undefined || open !== this.#open) return;
    this.#open = undefined;
    this.#openedAt = Infinity;
    this.#cancelSilence();
    open.cancel();
    this.#retry();
  }

  #retry(): void {
    if (this.#isClosed) return;
    this.#failures += 1;
    const ms = pauseMs(this.#failures, servicePauses);
    this.#cancelRetry = this.ports.time.after(ms, () => void this.#start());
  }
}

/**
 * Where to start reading so that a revision is whole. etcd accepts a watch from the compacted revision on, but has already dropped
 * that revision's deletions.
 */
export function beforeRevision(revision: number): number {
  return Math.max(1, revision - 1);
}

/** The cheapest question to which etcd answers with its revision. */
export const anything = { key: stateRoot, countOnly: true } as const;
