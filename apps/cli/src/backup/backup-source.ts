// Reads the file of a backup, or decrypts a copy that a host has kept.

import { buffer } from 'node:stream/consumers';
import { copyMark, openCopy } from '@skein/install';
import { readPieces } from '@skein/machine';

export interface BackupSource {
  readonly file: string;
  /** Returns the recovery key with this id. It is called only for a copy. */
  readonly keyFor: (id: string) => Promise<string>;
}

export async function* backupPieces({ file, keyFor }: BackupSource): AsyncGenerator<Uint8Array> {
  const pieces = readPieces(file, 'file');
  const { value: first = new Uint8Array() } = (await pieces.next()) as { value?: Uint8Array };
  if (Buffer.from(first.subarray(0, copyMark.length)).toString() === copyMark) {
    yield await openCopy(Buffer.concat([first, await buffer(pieces)]).toString(), keyFor);
    return;
  }
  yield first;
  yield* pieces;
}
