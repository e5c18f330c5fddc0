// The data directories that a restore writes, with their epoch and their key.

import { SkeinError } from '@skein/errors';
import { epochOf, writeReplica, type LoadedBackup } from './restore-directory';
import { keyFrom } from './log-key';

export interface RestoreOptions {
  readonly preview?: boolean;
  readonly yes?: boolean;
  /** Networks get the options, rules and ports of the backup, even if they have been closed since. */
  readonly reopen?: boolean;
  /** How much the revision is increased. */
  readonly bump: number;
  readonly epoch?: number;
  /** Data directory of one replica. Default: those of all managers of the local cluster. */
  readonly dataDir?: string;
  readonly replicaId?: string;
  readonly members?: string;
  readonly clusterId?: string;
  readonly keyFile?: string;
}

export interface Target {
  readonly clusterId: string;
  readonly members: readonly string[];
  /** Data directory of each replica. */
  readonly places: readonly { readonly replicaId: string; readonly directory: string }[];
  /** Called when all directories have been written. */
  readonly settle: () => void;
}

/** The data is on disk when this returns. */
export function writeTarget(
  { clusterId, members, places }: Omit<Target, 'settle'>,
  { header, store }: LoadedBackup,
  epoch: number,
  key?: Uint8Array,
): void {
  // The data must be readable only by the replica's user, in any folder.
  const umask = process.umask(0o077);
  for (const { replicaId, directory } of places) {
    writeReplica({ clusterId, replicaId, directory }, { header, store, members, epoch, key });
  }
  process.umask(umask);
}

/** Higher than all epochs in the backup and the directories, so that replicas with older data are ignored. */
export async function epochFor(
  { clusterId, places }: Pick<Target, 'clusterId' | 'places'>,
  { header }: LoadedBackup,
  wanted?: number,
): Promise<number> {
  const known = [header.epoch];
  for (const { replicaId, directory } of places) {
    const epoch = await epochOf({ clusterId, replicaId, directory });
    if (epoch !== undefined) known.push(epoch);
  }
  const highest = Math.max(...known);
  if (wanted === undefined) return highest + 1;
  if (wanted > header.epoch && wanted >= highest) return wanted;
  const message = `The epoch must be higher than ${highest}`;
  throw new SkeinError('invalid_request', message, { field: 'epoch', facts: { highest } });
}

export function keyBytes(file: string): Uint8Array {
  return new Uint8Array(Buffer.from(keyFrom(file, 'key-file'), 'base64'));
}
