// Decides when to save a snapshot of the state and how much of the log can be deleted afterwards. One snapshot at a
// time, and none while one is being installed.

import type { SnapshotHeader, SnapshotTask } from '@skein/raft';
import type { SnapshotSource } from '@skein/store';
import type { LogPort, ReplicaFact } from './types';

export interface SnapshotPolicy {
  /**
   * Save a snapshot after this many entries. Voters take turns, so the last one saves at up to 1.5 times this number.
   */
  readonly snapshotEntries: number;
  /** Save a snapshot after this many bytes of log, but not before the log is as large as the last snapshot. */
  readonly snapshotBytes: number;
  /** Entries kept before a snapshot, for followers that are slightly behind. */
  readonly trailingEntries: number;
}

export const snapshotDefaults: SnapshotPolicy = {
  snapshotEntries: 20_000,
  snapshotBytes: 64 * 1024 * 1024,
  trailingEntries: 5_000,
};

/** After a failure, try again after this many further entries. */
const retryEntries = 1_000;

export interface SnapshotsPorts {
  readonly log: Pick<LogPort, 'saveSnapshot' | 'compact'>;
  appliedIndex(): number;
  header(index: number): SnapshotHeader | null;
  source(): SnapshotSource;
  /** Removes entries up to `index` from memory. */
  forget(index: number): void;
  /** From 0 to below 1, different for each voter. */
  lateness(): number;
  said(fact: ReplicaFact): void;
}

export class Snapshots {
  /** Index of the newest durable snapshot, saved or installed. */
  index: number;
  private bytesSince = 0;
  private lastBytes = 0;
  private notBefore = 0;
  private saving: SnapshotHeader | undefined;
  private isDamaged = false;
  private compacted = 0;

  constructor(
    private readonly ports: SnapshotsPorts,
    private readonly policy: SnapshotPolicy,
    restored: SnapshotHeader | undefined,
  ) {
    this.index = restored?.index ?? 0;
  }

  applied(bytes: number): void {
    this.bytesSince += bytes;
  }

  tick(isInstalling: boolean): void {
    if (this.saving !== undefined || isInstalling || !this.isDue()) return;
    const header = this.ports.header(this.ports.appliedIndex());
    if (header === null) return;
    this.saving = header;
    this.bytesSince = 0;
    this.ports.log.saveSnapshot(header, this.ports.source());
  }

  saved(header: SnapshotHeader, bytes: number): void {
    this.saving = undefined;
    if (header.index < this.index) return;
    this.isDamaged = false;
    this.index = header.index;
    this.lastBytes = bytes;
    this.ports.said({ kind: 'snapshotSaved', index: header.index, bytes });
    this.compactTo(header.index - this.policy.trailingEntries);
  }

  failed(header: SnapshotHeader, reason: string): void {
    this.saving = undefined;
    this.notBefore = this.ports.appliedIndex() + retryEntries;
    this.ports.said({ kind: 'snapshotFailed', index: header.index, reason });
  }

  /**
   * The disk has lost part of the newest snapshot. The next one is due at once even if nothing has changed, because
   * peers may be waiting for it.
   */
  damaged(): void {
    if (this.isDamaged) return;
    this.isDamaged = true;
    this.ports.said({ kind: 'snapshotDamaged', index: this.index });
  }

  /** A snapshot of another replica has replaced log and state. */
  installed(header: SnapshotHeader): void {
    this.isDamaged = false;
    this.index = Math.max(this.index, header.index);
    this.compacted = Math.max(this.compacted, header.index);
    this.bytesSince = 0;
  }

  private isDue(): boolean {
    const appliedIndex = this.ports.appliedIndex();
    if (this.isDamaged) return appliedIndex >= Math.max(this.notBefore, this.index);
    if (appliedIndex < this.notBefore || appliedIndex <= this.index) return false;
    const { snapshotEntries, snapshotBytes } = this.policy;
    const ofEntries = (appliedIndex - this.index) / snapshotEntries;
    const ofBytes = this.bytesSince / Math.max(snapshotBytes, this.lastBytes);
    const progress = Math.max(ofEntries, ofBytes);
    // Saving a snapshot slows the disk down, so a quorum must not do it at the same time.
    return progress >= 1 && progress >= 1 + this.ports.lateness();
  }

  /** Invariant: only entries covered by the newest durable snapshot are deleted from the log. */
  private compactTo(index: number): void {
    if (index <= this.compacted) return;
    this.compacted = index;
    this.ports.forget(index);
    this.ports.log.compact(index);
    this.ports.said({ kind: 'logCompacted', index });
  }
}

export function startTask(log: LogPort, task: SnapshotTask): void {
  switch (task.kind) {
    case 'read':
      return log.readSnapshot(task);
    case 'store':
      return log.storeChunk(task);
    case 'install':
      return log.install(task);
  }
}
