// The durable Raft log: stores the core's writes in order and reports when they are on disk. Also stores the
// snapshots that replace the start of the log.

import { crc32 } from 'node:zlib';
import { builtFile } from '@skein/machine';
import type { Configuration, LogWrite, RestoredState, SnapshotHeader } from '@skein/raft';
import type { LogSize, ResumePoint, SnapshotRead } from './log-database';
import { LogLanes } from './log-lanes';
import {
  openInThread,
  openInWorker,
  type LogAnswer,
  type LogArguments,
  type LogThread,
  type LogVerb,
} from './log-thread';
import type { LogMeta, RepairReport } from './open-database';
import { isBarrier, packWrites, unpackLog } from './packed-write';
import { RaftLogError } from './raft-log-error';
import type { LogLocation } from './schema';
import { chunkBytes } from './snapshot-table';

export interface RaftLogOptions extends LogLocation {
  /** The cluster's first configuration, used until an entry or a snapshot contains another one. */
  readonly configuration: Configuration;
  /** Incarnation of the cluster, for a new directory. Default 0. */
  readonly epoch?: number;
  /** The operator's key. If given, everything written from now on is encrypted. */
  readonly encryption?: { readonly key: Uint8Array } | null;
  /** The worker's file. Default: where the build puts it. `null` runs the log in the caller's thread. */
  readonly worker?: URL | null;
  /** Called with writes that are now durable, in order, a group at a time. */
  readonly onDurable: (writes: readonly LogWrite[]) => void;
  /** Writing failed. The replica must exit, since it doesn't know what is on disk. Called once. */
  readonly onFailure: (error: RaftLogError) => void;
}

export interface SnapshotPiece extends SnapshotRead {
  /** CRC-32 of `data`. */
  readonly crc: number;
}

export interface StoredSnapshot {
  readonly header: SnapshotHeader;
  readonly size: number;
}

/** Maximum writes in one transaction. Further ones wait for the next. */
export const maxGroupWrites = 256;

export class RaftLog {
  private hasFailed = false;
  private isRetiring = false;
  private compactTo = 0;
  private closed: Promise<void> | undefined;
  private epoch: number;
  private readonly lanes: LogLanes<LogWrite>;
  private saving: Promise<unknown> = Promise.resolve();

  private constructor(
    private readonly options: RaftLogOptions,
    private readonly thread: LogThread,
    /** The stored state. `entries` start after the snapshot. */
    readonly restored: RestoredState,
  ) {
    this.epoch = thread.restored.meta.epoch;
    this.lanes = new LogLanes<LogWrite>({
      commit: (writes) => this.commit(writes),
      committed: (writes) => this.options.onDurable(writes),
      failed: (thrown) => this.failed(RaftLogError.from(thrown)),
      maxGroup: maxGroupWrites,
    });
  }

  /** Throws a RaftLogError that says what is wrong and what to do. */
  static async open(options: RaftLogOptions): Promise<RaftLog> {
    const { directory, clusterId, replicaId, epoch = 0, encryption } = options;
    const { worker = builtFile('raft-log-worker.js') } = options;
    const location = { directory, clusterId, replicaId, epoch, key: encryption?.key ?? null };
    const thread = await (worker === null
      ? openInThread(location)
      : openInWorker(location, worker));
    const log = new RaftLog(options, thread, restoredState(thread, options.configuration));
    if (thread.restored.hasStale) log.retire();
    return log;
  }

  /** The damage found when the log was opened, or null. */
  get repair(): RepairReport | null {
    return this.thread.restored.repair;
  }

  get meta(): LogMeta {
    return { ...this.thread.restored.meta, epoch: this.epoch };
  }

  write(write: LogWrite): void {
    this.lanes.write(write);
  }

  /** How long the current disk operation has taken. 0 if idle. Times are `performance.now()`. */
  outstandingMs(nowMs: number): number {
    return this.lanes.outstandingMs(nowMs);
  }

  /** Deletes entries up to `index` that are covered by a durable snapshot, in slices between writes. */
  compact(index: number): void {
    this.compactTo = Math.max(this.compactTo, index);
    this.retire();
  }

  /**
   * Saves a snapshot of everything up to the header's index, whose entry must be durable. Calls `next` for at most
   * 256 KiB at a time until it returns null. When this resolves, the snapshot is durable and older ones are deleted.
   * If `next` throws, it rejects and saves nothing.
   */
  saveSnapshot(
    header: SnapshotHeader,
    next: (maxBytes: number) => Uint8Array | null,
  ): Promise<StoredSnapshot> {
    const saved = this.saving.then(() => this.save(header, next));
    this.saving = saved.catch(() => undefined);
    return saved;
  }

  /**
   * Reads a chunk of a snapshot to send: the one in `resume` from its offset if it still exists,
   * otherwise the newest from its start. Null if there is none. Rejects with `snapshot_damaged` if
   * the disk has lost it.
   */
  async readSnapshot(resume: ResumePoint | null, maxBytes: number): Promise<SnapshotPiece | null> {
    const read = await this.slice('readSnapshot', [resume, maxBytes]);
    return read && { ...read, crc: crc32(read.data) };
  }

  /**
   * Stores a received chunk if it is the next one and matches `crc`, if given. When it is durable,
   * resolves to the next offset needed: `size` if the snapshot is complete, 0 to start over.
   */
  storeChunk(
    header: SnapshotHeader,
    offset: number,
    size: number,
    data: Uint8Array,
    crc?: number,
  ): Promise<number> {
    const isWhole = crc === undefined || crc32(data) === crc;
    // A refused chunk is passed on as an empty one, which only returns the next offset needed.
    const own = new Uint8Array(isWhole ? data : []);
    const from = isWhole ? offset : size;
    return this.inLane(() =>
      this.thread.ask('storeChunk', [header, from, size, own], [own.buffer]),
    );
  }

  /**
   * Replaces the log up to the received snapshot's index, or all of it unless `keepSuffix`. First verifies the
   * snapshot and passes its bytes to `push`, in order; then calls `complete` before anything is changed. Rejects with
   * `snapshot_damaged`, or with what a callback throws, and then changes nothing.
   */
  async install(
    header: SnapshotHeader,
    keepSuffix: boolean,
    push: (bytes: Uint8Array) => void = () => undefined,
    complete: () => void = () => undefined,
  ): Promise<void> {
    const handle = await this.slice('findSnapshot', [header]);
    if (handle === null) {
      const { index, term } = header;
      throw new RaftLogError('snapshot_damaged', 'The snapshot was not received', { index, term });
    }
    try {
      const chain = await this.readAll(handle, push);
      complete();
      await this.slice('install', [handle.number, keepSuffix, chain]);
    } catch (thrown) {
      if (!this.hasFailed) await this.slice('abandonSnapshot', [handle.number]);
      throw thrown;
    } finally {
      this.compactTo = Math.max(this.compactTo, header.index);
      this.retire();
    }
  }

  /**
   * Passes the verified bytes of the newest snapshot to `push`, in order, and resolves to its header. Null if there
   * is none.
   */
  async loadSnapshot(push: (bytes: Uint8Array) => void): Promise<SnapshotHeader | null> {
    const handle = await this.slice('findSnapshot', [null]);
    if (handle === null) return null;
    await this.readAll(handle, push);
    return handle.header;
  }

  size(): Promise<LogSize> {
    return this.slice('size', []);
  }

  async setEpoch(epoch: number): Promise<void> {
    await this.slice('setEpoch', [epoch]);
    this.epoch = epoch;
  }

  /** Encrypts everything written from now on with a new data key. The old one is deleted when no row uses it. */
  rotateDataKey(): Promise<void> {
    return this.slice('rotateDataKey', []);
  }

  /** Wraps the data keys with a new key. Rows stay unchanged. */
  changeKey(newKek: Uint8Array): Promise<void> {
    return this.slice('changeKey', [newKek]);
  }

  /** Doesn't wait for pending writes, which were not reported as durable. */
  close(): Promise<void> {
    this.hasFailed = true;
    this.lanes.stop(new RaftLogError('closed', 'The log is closed'));
    this.closed ??= this.thread.close();
    return this.closed;
  }

  private async commit(writes: readonly LogWrite[]): Promise<void> {
    const stored = writes.filter((write) => !isBarrier(write));
    if (stored.length === 0) return;
    const group = packWrites(stored);
    await this.thread.ask('commit', [group], [group.bytes.buffer]);
  }

  private async save(
    header: SnapshotHeader,
    next: (maxBytes: number) => Uint8Array | null,
  ): Promise<StoredSnapshot> {
    const number = await this.slice('beginSnapshot', [header]);
    try {
      for (;;) {
        const isMore = await this.inLane(async () => {
          const data = next(chunkBytes);
          if (data !== null && data.length > 0) await this.addChunk(number, data);
          return data !== null;
        });
        if (!isMore) break;
      }
    } catch (thrown) {
      if (!this.hasFailed) await this.slice('abandonSnapshot', [number]);
      this.retire();
      throw thrown;
    }
    const size = await this.slice('finishSnapshot', [number]);
    this.retire();
    return { header, size };
  }

  private addChunk(number: number, data: Uint8Array): Promise<void> {
    // Copy the bytes: transferring a view would transfer its whole buffer.
    const own = new Uint8Array(data);
    return this.thread.ask('addChunk', [number, own], [own.buffer]);
  }

  private async readAll(
    { number, size }: { number: number; size: number },
    push: (bytes: Uint8Array) => void,
  ): Promise<number> {
    let at = 0;
    let crc = 0;
    while (at < size) {
      const chunk = await this.slice('readChunk', [number, at, crc]);
      push(chunk.data);
      at += chunk.data.length;
      crc = chunk.crc;
    }
    return crc;
  }

  /** Deletes old data, slice by slice, until nothing is left. */
  private retire(): void {
    if (this.isRetiring) return;
    this.isRetiring = true;
    void this.retireAll()
      // The failure was already reported. A closed log continues when it is opened again.
      .catch(() => undefined)
      .finally(() => (this.isRetiring = false));
  }

  private async retireAll(): Promise<void> {
    for (;;) {
      const index = this.compactTo;
      if (index > 0 && (await this.slice('compactSlice', [index]))) continue;
      if (await this.slice('dropSlice', [])) continue;
      if (await this.slice('vacuumSlice', [])) continue;
      if (index === this.compactTo) return;
    }
  }

  private slice<V extends LogVerb>(verb: V, args: LogArguments<V>): Promise<LogAnswer<V>> {
    return this.inLane(() => this.thread.ask(verb, args));
  }

  private async inLane<T>(act: () => Promise<T>): Promise<T> {
    const stopped = () => new RaftLogError('closed', 'The log is closed');
    return this.lanes.slice(async () => {
      try {
        return await act();
      } catch (thrown) {
        if (thrown instanceof RaftLogError && !thrown.isRefusal) this.failed(thrown);
        throw thrown;
      }
    }, stopped);
  }

  private failed(error: RaftLogError): void {
    if (this.hasFailed) return;
    this.hasFailed = true;
    this.lanes.stop(error);
    this.options.onFailure(error);
  }
}

/** The core finds configurations in the entries itself, because it may have to return to this one. */
function restoredState(thread: LogThread, initial: Configuration): RestoredState {
  const { hardState, snapshot } = thread.restored;
  const entries = unpackLog(thread.restored);
  if (snapshot === null) return { hardState, entries, configuration: initial };
  return { hardState, entries, snapshot, configuration: snapshot.configuration };
}
