// Writes a store to a backup file, as managers do.

import { createHash } from 'node:crypto';
import {
  backupEnding,
  backupFrameHead,
  backupOpening,
  maxBackupFrameBytes,
  type BackupHeader,
} from '@skein/contracts';
import { DraftFile } from '@skein/machine';
import type { Store } from '@skein/store';
import { slicesOf } from './restore-directory';

/** The file is complete and on disk when this returns. */
export function writeBackup(path: string, store: Store, clusterId: string): void {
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
  const file = new DraftFile(path, { suffix: '.partial' });
  try {
    file.write(backupOpening(header));
    const sha256 = createHash('sha256');
    let size = 0;
    for (const bytes of slicesOf(store, maxBackupFrameBytes)) {
      sha256.update(bytes);
      size += bytes.length;
      file.write(backupFrameHead(bytes.length));
      file.write(bytes);
    }
    file.write(backupEnding({ size, sha256: sha256.digest('hex') }));
    file.commit();
  } finally {
    file.close();
  }
}
