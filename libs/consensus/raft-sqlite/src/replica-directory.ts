// Creates a replica's directory from a snapshot while no replica uses it: to restore a backup, or to recover a
// cluster from one member. The result is the same as if the replica had saved that snapshot itself.

import { ensureFolder } from '@skein/machine';
import type { SnapshotHeader } from '@skein/raft';
import { CommitMark } from './commit-mark';
import { readSidecar, schemaVersion, type Identity } from './identity';
import { Keyring } from './keyring';
import { holdsLog } from './open-database';
import { RaftLogError } from './raft-log-error';
import { buildFresh, putInPlace } from './replacement';
import type { Connection, LogLocation } from './schema';
import { chunkBytes, SnapshotTable, stages } from './snapshot-table';

export interface ReplicaContent {
  readonly header: SnapshotHeader;
  /** The snapshot's bytes, in pieces of any size. */
  readonly chunks: Iterable<Uint8Array>;
  readonly epoch: number;
  readonly encryption?: { readonly key: Uint8Array } | null;
  /** Keep an existing log under another name. Otherwise it is refused with `directory_holds_log`. */
  readonly setAside?: boolean;
}

/** The directory is durable when this returns. If it throws a RaftLogError, nothing has changed. */
export function createReplicaDirectory(location: LogLocation, content: ReplicaContent): void {
  try {
    create(location, content);
  } catch (thrown) {
    throw RaftLogError.from(thrown);
  }
}

function create(location: LogLocation, content: ReplicaContent): void {
  const { directory, clusterId, replicaId } = location;
  const { header, chunks, epoch, encryption, setAside = false } = content;
  if (holdsLog(directory) && !setAside) {
    throw new RaftLogError('directory_holds_log', `There is a log in ${directory}`, { directory });
  }
  ensureFolder(directory, 0o700);
  const keyring = Keyring.open([], encryption?.key ?? null);
  const generation = (readSidecar(directory)?.generation ?? 0) + 1;
  const keys = keyring.wrapped();
  const owner = { schema: schemaVersion, clusterId, replicaId, epoch };
  const identity: Identity = { ...owner, generation, keys, replacing: null };
  // Higher than the old log's mark, so that the mark doesn't apply to the new log.
  const written = (CommitMark.readIn(directory)?.sequence ?? 0) + 1;
  const { index, term } = header;
  buildFresh(directory, {
    identity,
    state: { term, committed: index, written, last_index: index },
    fill: (fresh) => fillSnapshot(fresh, keyring, { header, chunks, written }),
  });
  putInPlace(directory, { ...identity, replacing: 'created' });
}

function fillSnapshot(
  fresh: Connection,
  keyring: Keyring,
  { header, chunks, written }: Pick<ReplicaContent, 'header' | 'chunks'> & { written: number },
): void {
  const table = new SnapshotTable(fresh, keyring);
  const row = table.begin(header, stages.saving, 0);
  for (const chunk of chunks) {
    for (let at = 0; at < chunk.length; at += chunkBytes) {
      table.addChunk(row, chunk.subarray(at, at + chunkBytes));
    }
  }
  const { at: size, crc: chain } = table.end(row.number);
  table.put({ ...row, stage: stages.complete, size, chain, written });
}
