// Writes a store to a backup file, as managers do.

import { createHash } from 'node:crypto';
import { open, rename, rm } from 'node:fs/promises';
import {
  backupEnding,
  backupFrameHead,
  backupOpening,
  maxBackupFrameBytes,
  type BackupHeader,
} from '@skein/contracts';
import type { Store } from '@skein/store';

/** The file is complete and on disk when this resolves. */
export async function writeBackup(path: string, store: Store, clusterId: string): Promise<void> {
  const { appliedIndex, revision, protocolVersion } = store.status;
  const header: BackupHeader = {
    clusterId,
    replicaId: 'etcd',
    epoch: 0,
    index: appliedIndex,
    term: 1,
    revision,
    protocolVersion,
    takenAt: Date.now(),
    voters: [],
    learners: [],
  };
  const partial = `${path}.partial`;
  // Another user may have put a link or a file of their own there.
  await rm(partial, { force: true });
  const file = await open(partial, 'wx', 0o600);
  try {
    await file.writeFile(backupOpening(header));
    const source = store.beginSnapshot();
    const sha256 = createHash('sha256');
    let size = 0;
    for (;;) {
      const bytes = source.next(maxBackupFrameBytes);
      if (bytes === null) break;
      sha256.update(bytes);
      size += bytes.length;
      await file.writeFile(backupFrameHead(bytes.length));
      await file.writeFile(bytes);
    }
    await file.writeFile(backupEnding({ size, sha256: sha256.digest('hex') }));
    await file.sync();
  } finally {
    await file.close();
  }
  await rename(partial, path);
}
