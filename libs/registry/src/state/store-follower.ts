// Follows the committed state of the store: reads everything once, then watches for changes. If the store has compacted the next revision,
// reads everything again and reports the gap.

import { keys, stateRoot, type KeyValue, type RevisionEvents } from '@skein/contracts';
import { readAll, type Watch } from '@skein/store-client';
import type { Needs } from '../needs';
import { viewedPrefixes } from './fresh-view';

export interface Following {
  /** Called with all records that the view holds, as they are at `revision`. */
  readonly onState: (revision: number, kvs: KeyValue[]) => void;
  readonly onEvents: (revisions: RevisionEvents[]) => void;
  readonly onProgress: (revision: number) => void;
  /** First revision that the history needs, or undefined. The watch starts there if it is still available. */
  readonly resumeAt: () => number | undefined;
  /** Whether all addresses must be read at the start. */
  readonly wantsAddresses?: () => boolean;
  /** Called after `onState` for the same revision. */
  readonly onAddresses?: (revision: number, addresses: KeyValue[]) => void;
  /** The events before `revision` are lost. */
  readonly onGap: (revision: number, addresses: KeyValue[]) => void;
}

const retryMs = 200;

export class StoreFollower {
  #watch: Watch | undefined;
  #stopped = false;
  #cancelRetry: (() => void) | undefined;

  constructor(
    private readonly options: Needs<'store' | 'time' | 'logger'>,
    private readonly following: Following,
  ) {}

  /** Resolves when the state has been read. Retries until then. */
  start(): Promise<void> {
    return this.#untilRead(() => this.#readAndWatch());
  }

  /** Like `start`, with the store's current state. */
  restart(): Promise<void> {
    this.#watch?.close();
    return this.start();
  }

  stop(): void {
    this.#stopped = true;
    this.#cancelRetry?.();
    this.#watch?.close();
  }

  async #readAndWatch(): Promise<void> {
    const { wantsAddresses, onAddresses } = this.following;
    const { revision, kvs } = await this.#readState();
    const addresses =
      wantsAddresses?.() === true ? await this.#readPrefix(keys.allAddresses, revision) : undefined;
    if (this.#stopped) return;
    this.following.onState(revision, kvs);
    if (addresses !== undefined) onAddresses?.(revision, addresses);
    this.#watchFrom(Math.min(this.following.resumeAt() ?? revision + 1, revision + 1));
  }

  #watchFrom(fromRevision: number): void {
    const { onEvents, onProgress } = this.following;
    const onCompacted = (): void => void this.#restartAfterCompaction();
    const prefix = stateRoot;
    const request = { prefix, fromRevision, previous: true, onEvents, onProgress, onCompacted };
    // A restart may have overlapped a start.
    this.#watch?.close();
    this.#watch = this.options.store.watch(request);
    this.#watch.opened.catch((thrown: unknown) => {
      this.options.logger.failed('open the watch', { error: String(thrown) });
    });
  }

  /** The next revisions are compacted: reads the current state and reports the gap. */
  #restartAfterCompaction(): Promise<void> {
    this.#watch?.close();
    return this.#untilRead(async () => {
      const { revision, kvs } = await this.#readState();
      const addresses = await this.#readPrefix(keys.allAddresses, revision);
      if (this.#stopped) return;
      this.following.onGap(revision, addresses);
      this.following.onState(revision, kvs);
      this.#watchFrom(revision + 1);
    });
  }

  async #untilRead(read: () => Promise<void>): Promise<void> {
    while (!this.#stopped) {
      try {
        return await read();
      } catch (thrown) {
        this.options.logger.failed('read the state from the store', { error: String(thrown) });
        const { time } = this.options;
        // This never resolves if the follower is stopped meanwhile.
        await new Promise<void>((resolve) => (this.#cancelRetry = time.after(retryMs, resolve)));
      }
    }
  }

  async #readState(): Promise<{ revision: number; kvs: KeyValue[] }> {
    const { store } = this.options;
    const { revision } = await store.range({ key: stateRoot, prefix: true, countOnly: true });
    const kvs: KeyValue[][] = [];
    for (const prefix of viewedPrefixes) kvs.push(await this.#readPrefix(prefix, revision));
    return { revision, kvs: kvs.flat() };
  }

  async #readPrefix(prefix: string, revision: number): Promise<KeyValue[]> {
    // The store is empty at revision 0, and would interpret 0 as the current revision.
    return revision === 0 ? [] : (await readAll(this.options.store, { prefix, revision })).kvs;
  }
}
