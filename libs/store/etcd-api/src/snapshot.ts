// `etcdctl snapshot save` writes a backup file of Skein, for `skein cluster restore`.

import type { backupContract, RequestOf } from '@skein/contracts';
import type { SnapshotResponse } from '@skein/etcd-protocol';
import { backupFile, type BackupChunk } from '@skein/store-client';
import type { Headers } from './headers';

/** etcdctl takes a file as complete if its size has this remainder: that of etcd's own, which end with a checksum. */
const expected = { divisor: 512, remainder: 32 } as const;

export async function* snapshot(
  fetch: (request: RequestOf<typeof backupContract>) => Promise<BackupChunk>,
  headers: Headers,
  version: string,
): AsyncGenerator<SnapshotResponse, void> {
  const first = await fetch({ offset: 0 });
  const header = headers.at(first.header.revision);
  const response = (blob: Buffer): SnapshotResponse => {
    size += blob.length;
    return { header, remainingBytes: 0n, blob, version };
  };
  let size = 0;
  let last: Uint8Array | undefined;
  for await (const bytes of backupFile(first, (backup, offset) => fetch({ backup, offset }))) {
    if (last !== undefined) yield response(Buffer.from(last));
    last = bytes;
  }
  // The file ends with a line of JSON, which may have spaces at its end.
  const line = Buffer.from(last ?? []).subarray(0, -1);
  const { divisor, remainder } = expected;
  const missing = (remainder + divisor - ((size + line.length + 1) % divisor)) % divisor;
  yield response(Buffer.concat([line, Buffer.from(`${' '.repeat(missing)}\n`)]));
}
