// A watch of keys on an external etcd: picks its events out of those that the process reads.

import {
  pauseMs,
  servicePauses,
  stateRoot,
  undefinedIf,
  type RevisionEvents,
} from '@skein/contracts';
import { spanHolds, spanOf, type Span } from '@skein/store';
import type { RangeReply, RangeRequest, Watch, WatchRequest } from '@skein/store-client';
import type { Time } from '@skein/basics';
import { anything, beforeRevision } from './etcd-event-stream';
import type { Reader, SharedEvents } from './shared-events';

export interface EtcdWatchPorts {
  readonly events: SharedEvents;
  readonly time: Time;
  readonly range: (request: RangeRequest) => Promise<RangeReply>;
  readonly onClosed: () => void;
}

export class EtcdWatch implements Watch, Reader {
  readonly opened: Promise<number>;
  readonly root: string;
  next = 0;
  #resolveOpened: (revision: number) => void = () => undefined;
  readonly #span: Span;
  #isClosed = false;
  #failures = 0;
  #cancelRetry: () => void = () => undefined;

  constructor(
    private readonly request: WatchRequest,
    private readonly ports: EtcdWatchPorts,
  ) {
    const { key, prefix, rangeEnd } = request;
    if ((key === undefined) === (prefix === undefined)) {
      throw new Error('a watch takes a key or a prefix');
    }
    const end = rangeEnd === undefined ? {} : { rangeEnd };
    this.#span = spanOf(key === undefined ? { key: prefix ?? '', prefix: true } : { key, ...end });
    // An etcd that others use too is not watched as a whole without need.
    const isOwn = rangeEnd === undefined && (prefix ?? key)?.startsWith(stateRoot) === true;
    this.root = isOwn ? stateRoot : '';
    this.opened = new Promise((resolve) => (this.#resolveOpened = resolve));
    void this.#start();
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#cancelRetry();
    this.ports.events.leave(this);
    this.ports.onClosed();
  }

  wants(key: string, type: 'put' | 'delete'): boolean {
    const { filters = [] } = this.request;
    return spanHolds(this.#span, key) && !filters.includes(type === 'put' ? 'noput' : 'nodelete');
  }

  read(revisions: readonly RevisionEvents[], through: number): void {
    if (through < this.next) return;
    const fresh = revisions.flatMap(({ events, ...rest }) => {
      if (rest.revision < this.next) return [];
      const wanted = events.filter(({ kv, type }) => this.wants(kv.key, type));
      return wanted.length === 0
        ? []
        : { ...rest, events: wanted.map((each) => this.#shown(each)) };
    });
    this.next = through + 1;
    if (fresh.length > 0) this.request.onEvents(fresh);
    if (!this.#isClosed) this.request.onProgress?.(through);
  }

  lost(revision: number): void {
    if (this.#isClosed) return;
    this.close();
    this.request.onCompacted?.(revision);
  }

  #shown({ previous, ...event }: RevisionEvents['events'][number]) {
    const isWanted = this.request.previous === true && previous !== undefined;
    return isWanted ? { ...event, previous } : event;
  }

  /** `opened` resolves only if the history from there is still available. */
  async #start(): Promise<void> {
    try {
      const { revision } = await this.ports.range(anything);
      const next = this.request.fromRevision || revision + 1;
      const isAvailable = next > revision || (await this.#isAvailable(next));
      if (this.#isClosed) return;
      this.next = next;
      this.ports.events.follow(this);
      if (isAvailable) this.#resolveOpened(revision);
    } catch {
      if (this.#isClosed) return;
      this.#failures += 1;
      const ms = pauseMs(this.#failures, servicePauses);
      this.#cancelRetry = this.ports.time.after(ms, () => void this.#start());
    }
  }

  async #isAvailable(revision: number): Promise<boolean> {
    const read = this.ports.range({ ...anything, revision: beforeRevision(revision) });
    return (await read.catch(undefinedIf('revision_compacted'))) !== undefined;
  }
}
