// The snapshots of one simulated replica: saving, reading for other members, receiving and installing. All of it goes through the same disk
// queue as log writes, as in the real implementation.
import type { LogWrite, NodeId, RaftInput, SnapshotHeader } from '@skein/raft';
import type { ReplicaCore } from '@skein/replica';
import type { SnapshotSource } from '@skein/store';
import { Store } from '@skein/store';
import type { Time } from '@skein/basics';
import { crc32 } from './checksum';
import type { SimulatedDisk } from '../disk';
import type { Random } from '../random';
import type { LogView } from './log-view';
import {
  isSameHeader,
  type StoredChunk,
  type StoredReplica,
  type StoredSnapshot,
} from './stored-replica';

/** One job for the disk. Jobs become durable in order. */
export interface DiskJob {
  readonly write?: LogWrite;
  readonly persist: () => void;
  /** Writes only a part. True if this left damage. */
  readonly tear?: () => boolean;
  readonly done?: () => void;
}

export interface ReadTask {
  readonly to: NodeId;
  readonly resume: {
    readonly index: number;
    readonly term: number;
    readonly offset: number;
  } | null;
  readonly maxBytes: number;
}

export interface StoreTask {
  readonly header: SnapshotHeader;
  readonly offset: number;
  readonly size: number;
  readonly data: Uint8Array;
  readonly crc: number;
}

export interface InstallTask {
  readonly header: SnapshotHeader;
  readonly keepSuffix: boolean;
}

/** The replica that owns the snapshots. */
export interface SnapshotOwner {
  readonly disk: SimulatedDisk<DiskJob>;
  readonly stored: StoredReplica;
  readonly memory: LogView;
  readonly time: Pick<Time, 'after'>;
  input(input: RaftInput): void;
  call(what: string, act: (core: ReplicaCore) => void): void;
}

export interface SnapshotConditions {
  readonly random: Random;
  readonly chunkBytes: number;
  /** A planted fault: damaged chunks are used. */
  readonly ignoresCrc: boolean;
}

export class SnapshotDisk {
  constructor(
    private readonly replica: SnapshotOwner,
    private readonly conditions: SnapshotConditions,
  ) {}

  compact(index: number): void {
    this.replica.disk.write({ persist: () => this.replica.stored.compact(index) });
  }

  save(header: SnapshotHeader, source: SnapshotSource): void {
    const chunks: StoredChunk[] = [];
    let size = 0;
    const pull = (): void => {
      const data = source.next(this.conditions.chunkBytes);
      if (data === null) return finish();
      const chunk = { offset: size, data, crc: crc32(data) };
      size += data.length;
      const persist = (): void => void chunks.push(chunk);
      this.replica.disk.write({ persist, done: pull });
    };
    const finish = (): void => {
      source.close();
      const { stored } = this.replica;
      this.replica.disk.write({
        persist: () => stored.keepSnapshot({ header, size, chunks }),
        done: () => this.replica.call('snapshotSaved', (core) => core.snapshotSaved(header, size)),
      });
    };
    pull();
  }

  read({ to, resume, maxBytes }: ReadTask): void {
    this.replica.time.after(this.conditions.random.next() * 2, () => {
      const { snapshot } = this.replica.stored;
      if (snapshot === null) return this.replica.input({ kind: 'snapshotUnavailable', to });
      const { header, size } = snapshot;
      const isHeld = resume !== null && isSameHeader(resume, header);
      const offset = isHeld ? resume.offset : 0;
      const chunk = snapshot.chunks.find(
        (each) => each.offset <= offset && offset < each.offset + each.data.length,
      );
      const { ignoresCrc } = this.conditions;
      const isDamaged = chunk !== undefined && !ignoresCrc && crc32(chunk.data) !== chunk.crc;
      if (isDamaged) this.replica.call('snapshotDamaged', (core) => core.snapshotDamaged());
      if (chunk === undefined || isDamaged) {
        return this.replica.input({ kind: 'snapshotUnavailable', to });
      }
      const from = offset - chunk.offset;
      const data = chunk.data.slice(from, from + maxBytes);
      const crc = crc32(data);
      this.replica.input({ kind: 'snapshotChunk', to, header, offset, size, data, crc });
    });
  }

  storeChunk({ header, offset, size, data, crc }: StoreTask): void {
    let next = 0;
    this.replica.disk.write({
      persist: () => {
        next = this.replica.stored.storeChunk(header, { offset, data, crc }, size);
      },
      done: () => {
        const { index, term } = header;
        this.replica.input({ kind: 'snapshotStored', index, term, offset: next });
      },
    });
  }

  install({ header, keepSuffix }: InstallTask): void {
    let installed: StoredSnapshot | null = null;
    this.replica.disk.write({
      persist: () => {
        installed = this.replica.stored.received(header);
        if (installed !== null) this.replica.stored.install(installed, keepSuffix);
      },
      done: () => this.finishInstall(header, keepSuffix, installed),
    });
  }

  private finishInstall(
    header: SnapshotHeader,
    keepSuffix: boolean,
    installed: StoredSnapshot | null,
  ): void {
    const { index, term } = header;
    if (installed === null) {
      return this.replica.call('rejected', (core) => core.installRejected(header));
    }
    const store = loadStore(installed);
    this.replica.memory.install(index, term, keepSuffix);
    this.replica.call('installed', (core) => core.installed(header, store));
  }
}

/** Restores the store from a snapshot. Throws if it is unreadable. */
export function loadStore(snapshot: StoredSnapshot): Store {
  const loader = Store.loader();
  for (const { data } of snapshot.chunks) loader.push(data);
  return loader.finish();
}
