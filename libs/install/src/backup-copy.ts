// A copy is a backup that is encrypted as a whole, so that any host may keep it (P5). Its file has
// two lines of JSON: a label in clear, and the compressed backup, sealed to the recovery key.

import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGzip, gunzipSync } from 'node:zlib';
import { tryOr } from '@skein/basics';
import { sealedKeysSchema, SkeinError, type BackupLabel } from '@skein/contracts';
import { backupFolder } from './backup-folder';
import { seal, unseal } from './recovery-key';

/** A gateway and a host have the whole copy in their memory. */
const maxCopyMib = 16;
/** The first bytes of a copy. */
export const copyMark = '{"skeinBackupCopy":1,';

/** The id is in the name, so that a host which joins another cluster keeps the former copy. */
export const copyPathOf = (clusterId: string): string =>
  join(backupFolder, `copy-${clusterId}.skein-backup`);

/** Throws `limit_reached`. */
export async function sealCopy(
  backup: AsyncIterable<Uint8Array>,
  { clusterName, takenAt }: BackupLabel,
  publicKey: string,
): Promise<string> {
  const pieces: Buffer[] = [];
  let size = 0;
  await pipeline(Readable.from(backup), createGzip(), async (packed: AsyncIterable<Buffer>) => {
    for await (const piece of packed) {
      pieces.push(piece);
      size += piece.length;
      if (size <= maxCopyMib * 2 ** 20) continue;
      const message = `The backup is too large for a copy, which may have ${maxCopyMib} MiB`;
      throw new SkeinError('limit_reached', message);
    }
  });
  const label = JSON.stringify({ skeinBackupCopy: 1, clusterName, takenAt });
  return `${label}\n${JSON.stringify(seal(Buffer.concat(pieces), publicKey, label))}\n`;
}

/** Returns the backup. `keyFor` gets the id of the recovery key that is needed. */
export async function openCopy(
  text: string,
  keyFor: (id: string) => Promise<string>,
): Promise<Buffer> {
  const [label = '', line = ''] = text.split('\n');
  const sealed = tryOr(() => sealedKeysSchema.parse(JSON.parse(line)), undefined);
  if (sealed === undefined)
    throw new SkeinError('backup_damaged', 'Backup file is damaged: it is truncated');
  return gunzipSync(unseal(sealed, await keyFor(sealed.recoveryKeyId), label));
}
