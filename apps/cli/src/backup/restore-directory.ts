// Creates the data directories of replicas from a backup while the replicas are stopped. All directories of a restore contain the same
// data, revision and epoch, so that the replicas agree from the start.

import { existsSync, lchownSync, lstatSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { restoredMark, type BackupHeader } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import { readKey } from '@skein/machine';
import {
  createReplicaDirectory,
  logFileName,
  RaftLog,
  RaftLogError,
  type LogLocation,
} from '@skein/raft-sqlite';
import { Store, StoreSnapshotError, type StoreCommand } from '@skein/store';
import { BackupReader, type Backup } from './backup-reader';
import { backupPieces, type BackupSource } from './backup-source';

const sliceBytes = 256 * 1_024;
/** File in which a replica stores a key that it created itself. */
const keyFileName = 'raft-log.key';

export interface LoadedBackup extends Backup {
  /** Its revision has been increased. The header has the revision of the backup. */
  readonly store: Store;
}

/**
 * Reads and verifies the whole file. The store continues `bump` revisions above the backup, or above `reached` if that is higher, so
 * that clients which have seen later revisions do not confuse old and new ones. Throws `backup_damaged`.
 */
export async function loadBackup(
  { file, keyFor }: BackupSource,
  bump: number | ((header: BackupHeader) => number),
  onProgress: (bytes: number) => void,
  reached = 0,
): Promise<LoadedBackup> {
  const loader = Store.loader();
  const reader = new BackupReader((bytes) => loader.push(bytes));
  try {
    for await (const bytes of backupPieces({ file, keyFor })) {
      reader.push(bytes);
      onProgress(reader.size);
    }
    const { header, trailer } = reader.finish();
    const least = typeof bump === 'number' ? bump : bump(header);
    const bumpRevisionBy = least + Math.max(0, reached - header.revision);
    const store = loader.finish({ bumpRevisionBy, markCompacted: true });
    if (store.status.appliedIndex !== header.index) {
      const message = 'Backup file is damaged: its header does not match its content';
      throw new SkeinError('backup_damaged', message);
    }
    return { header, trailer, store };
  } catch (thrown) {
    throw asSkeinError(thrown, file);
  }
}

/** Makes the registry ask the hosts for their endpoints before it sends them this state. False if the store refuses the write. */
export function markRestored(store: Store, further: StoreCommand['requests'] = []): boolean {
  // Without a time, so that all replicas get the same state.
  const command = { at: 0, requests: [restoredMark, ...further] };
  return store.apply(store.appliedIndex + 1, command).every(({ ok }) => ok);
}

/** The epoch of the log in a directory, or undefined without a log. Throws `replica_running`. */
export async function epochOf(location: LogLocation): Promise<number | undefined> {
  const { directory } = location;
  demandNoLinks(directory);
  if (!existsSync(join(directory, logFileName))) return undefined;
  try {
    const log = await RaftLog.open({
      ...location,
      configuration: { incoming: [location.replicaId], outgoing: [], learners: [] },
      encryption: encryptionOf(directory, undefined),
      worker: null,
      onDurable: () => undefined,
      onFailure: () => undefined,
    });
    const { epoch } = log.meta;
    await log.close();
    return epoch;
  } catch (thrown) {
    // A log without its key can't be read, but can still be set aside.
    if (thrown instanceof RaftLogError && thrown.code === 'locked') return undefined;
    throw asSkeinError(thrown, directory);
  }
}

export interface DirectoryContent {
  readonly header: BackupHeader;
  readonly store: Store;
  readonly members: readonly string[];
  readonly epoch: number;
  /** Key with 32 bytes. Default: the key file in the directory, if it exists. */
  readonly key: Uint8Array | undefined;
}

/** The data is on disk when this returns. Moves an existing log aside within the directory. */
export function writeReplica(location: LogLocation, content: DirectoryContent): void {
  const { header, store, members, epoch, key } = content;
  const [index, term] = [store.appliedIndex, header.term];
  const configuration = { incoming: [...members].sort(), outgoing: [], learners: [] };
  demandNoLinks(location.directory);
  try {
    createReplicaDirectory(location, {
      header: { index, term, configuration },
      chunks: slicesOf(store, sliceBytes),
      epoch,
      encryption: encryptionOf(location.directory, key),
      setAside: true,
    });
    giveToOwner(location.directory);
  } catch (thrown) {
    throw asSkeinError(thrown, location.directory);
  }
}

/** The service that owns the folder could lead root to any file with a link. It is stopped, so it can't add one afterwards. */
function demandNoLinks(directory: string): void {
  if (!existsSync(directory) || statSync(directory).uid === process.getuid?.()) return;
  for (const name of readdirSync(directory)) {
    const found = lstatSync(join(directory, name));
    const isLink = found.isSymbolicLink() ? found.uid !== 0 : found.isFile() && found.nlink > 1;
    if (!isLink) continue;
    const message = `${join(directory, name)} is a link, which Skein has not made: remove it`;
    throw new SkeinError('invalid_request', message, { facts: { directory } });
  }
}

/** The files were written by root, but are read by a service that runs as the owner of the folder. */
function giveToOwner(directory: string): void {
  if (process.getuid?.() !== 0) return;
  const { uid, gid } = statSync(directory);
  for (const entry of readdirSync(directory, { withFileTypes: true }))
    if (!entry.isSymbolicLink()) lchownSync(join(directory, entry.name), uid, gid);
}

export function* slicesOf(store: Store, maxBytes: number): Generator<Uint8Array> {
  const source = store.beginSnapshot();
  try {
    for (let next = source.next(maxBytes); next !== null; next = source.next(maxBytes)) {
      yield next;
    }
  } finally {
    source.close();
  }
}

function encryptionOf(directory: string, key: Uint8Array | undefined) {
  if (key !== undefined) return { key };
  const file = join(directory, keyFileName);
  if (!existsSync(file)) return null;
  return { key: readKey(file) };
}

function asSkeinError(thrown: unknown, place: string): SkeinError {
  if (thrown instanceof SkeinError) return thrown;
  if (thrown instanceof StoreSnapshotError) {
    return new SkeinError('backup_damaged', thrown.message, { cause: thrown });
  }
  if (thrown instanceof RaftLogError && thrown.code === 'directory_in_use') {
    return new SkeinError('replica_running', `A replica is running on ${place}`, { cause: thrown });
  }
  if (thrown instanceof RaftLogError) {
    return new SkeinError('invalid_request', thrown.message, {
      facts: { directory: place, reason: thrown.code },
      cause: thrown,
    });
  }
  const { code } = thrown as NodeJS.ErrnoException;
  if (code === 'ENOENT' || code === 'EACCES' || code === 'EISDIR') {
    const message = `Cannot read '${place}' (${code})`;
    return new SkeinError('invalid_request', message, { field: 'file', cause: thrown });
  }
  return SkeinError.from(thrown);
}
