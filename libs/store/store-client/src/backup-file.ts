// Joins the parts of a replica's backup to a backup file. The last line, which marks a complete file, is missing if the data does not
// match the replica's checksum.

import { createHash } from 'node:crypto';
import {
  backupEnding,
  backupFrameHead,
  backupOpening,
  SkeinError,
  type backupContract,
  type ReplyOf,
  type SealedKeys,
} from '@skein/contracts';

export type BackupChunk = ReplyOf<typeof backupContract>;
/** Returns the cluster's secrets for the last line, bound to the checksum of the state. */
export type Seal = (checksum: string) => SealedKeys;

/**
 * `next`: fetches the chunk at this offset, which is called only when the earlier ones were taken.
 */
export async function* backupFile(
  first: BackupChunk,
  next: (backup: string, offset: number) => Promise<BackupChunk>,
  seal?: Seal,
): AsyncGenerator<Uint8Array, void> {
  const sha256 = createHash('sha256');
  yield backupOpening(first.header);
  let offset = 0;
  for (let chunk = first; ; chunk = await next(first.backup, offset)) {
    const data = Buffer.from(chunk.data, 'base64');
    if (chunk.offset !== offset)
      throw new SkeinError('internal', 'received parts of a backup out of order');
    if (data.length > 0) {
      sha256.update(data);
      offset += data.length;
      yield backupFrameHead(data.length);
      yield data;
    }
    if (chunk.done) {
      const digest = sha256.digest('hex');
      if (chunk.size !== offset || chunk.sha256 !== digest) {
        throw new SkeinError('internal', 'a backup has a wrong checksum');
      }
      yield backupEnding({ size: offset, sha256: digest, sealedKeys: seal?.(digest) });
      return;
    }
    if (data.length === 0) throw new SkeinError('internal', 'a backup made no progress');
  }
}
