// Backups that clients fetch from this replica in chunks. Each is a snapshot of the applied state,
// read while the store keeps running. The latest chunk can be requested again. A backup without a
// request for `backupTtlMs` is dropped when the next request arrives.

import { createHash, randomUUID, type Hash } from 'node:crypto';
import { Inject, Injectable } from '@nestjs/common';
import {
  maxBackupPieceBytes,
  SkeinError,
  type BackupHeader,
  type backupContract,
  type ReplyOf,
} from '@skein/contracts';
import { CONFIG } from '@skein/service-boot';
import type { SnapshotSource } from '@skein/store';
import type { ConsensusConfiguration } from './consensus.config';
import { RaftReplica } from './raft-replica';

type BackupReply = ReplyOf<typeof backupContract>;

/** Concurrent backups. Each keeps old data in memory that the store could otherwise free. */
export const maxBackups = 4;
export const backupTtlMs = 60_000;

interface Backup {
  readonly header: BackupHeader;
  readonly source: SnapshotSource;
  readonly hash: Hash;
  /** The next chunk, read in advance, so that the last chunk can be marked as such. */
  ahead: Uint8Array | null;
  last: { offset: number; reply: BackupReply } | undefined;
  offset: number;
  askedAt: number;
}

@Injectable()
export class Backups {
  private readonly backups = new Map<string, Backup>();

  constructor(
    @Inject(RaftReplica) private readonly replica: RaftReplica,
    @Inject(CONFIG) private readonly config: ConsensusConfiguration,
  ) {}

  piece({ backup: id, offset }: { backup?: string | undefined; offset: number }): BackupReply {
    this.expire();
    if (id === undefined) return this.begin();
    const backup = this.backups.get(id);
    if (backup === undefined) {
      const message = 'Backup not found on the replica';
      throw new SkeinError('backup_not_found', message, { field: 'backup' });
    }
    backup.askedAt = performance.now();
    if (backup.last?.offset === offset) return backup.last.reply;
    if (backup.offset === offset && backup.ahead !== null) return this.next(id, backup);
    const message = 'Parts of a backup must be requested in order';
    const facts = { expected: backup.offset };
    throw new SkeinError('invalid_request', message, { field: 'offset', facts });
  }

  private begin(): BackupReply {
    this.makeRoom();
    if (this.backups.size >= maxBackups) {
      const facts = { limit: maxBackups };
      throw new SkeinError('overloaded', 'Too many backups in progress', { facts });
    }
    const source = this.replica.store.beginSnapshot();
    const id = randomUUID();
    const backup: Backup = {
      header: this.header(source),
      source,
      hash: createHash('sha256'),
      ahead: source.next(maxBackupPieceBytes),
      last: undefined,
      offset: 0,
      askedAt: performance.now(),
    };
    this.backups.set(id, backup);
    return this.next(id, backup);
  }

  private next(id: string, backup: Backup): BackupReply {
    const { header, source, hash, offset } = backup;
    const data = backup.ahead ?? new Uint8Array(0);
    backup.ahead = source.next(maxBackupPieceBytes);
    hash.update(data);
    backup.offset += data.length;
    const done = backup.ahead === null;
    const reply = {
      backup: id,
      header,
      offset,
      data: Buffer.from(data).toString('base64'),
      done,
      ...(done ? { size: backup.offset, sha256: hash.digest('hex') } : {}),
    };
    backup.last = { offset, reply };
    return reply;
  }

  private header({ appliedIndex, revision }: SnapshotSource): BackupHeader {
    const { replica, config } = this;
    const { core, store } = replica;
    const { configuration, term } = core.status();
    return {
      clusterId: config.clusterId,
      replicaId: config.replicaId,
      epoch: replica.epoch,
      index: appliedIndex,
      term: core.termAt(appliedIndex) ?? term,
      revision,
      protocolVersion: store.status.protocolVersion,
      takenAt: Date.now(),
      voters: [...configuration.incoming],
      learners: [...configuration.learners],
    };
  }

  /**
   * A backup that was read to its end is kept only to repeat its last chunk, so it can be dropped
   * for a new one.
   */
  private makeRoom(): void {
    for (const [id, { ahead }] of this.backups) {
      if (this.backups.size < maxBackups) return;
      if (ahead === null) this.backups.delete(id);
    }
  }

  private expire(): void {
    const now = performance.now();
    for (const [id, { askedAt, source }] of this.backups) {
      if (now - askedAt < backupTtlMs) continue;
      source.close();
      this.backups.delete(id);
    }
  }
}
