// `GET /v1/cluster/backup`: fetches a replica's backup in chunks and sends it as a backup file. The
// next chunk is fetched only when the last one has been sent, so nothing accumulates for a slow
// client. If the data does not match the replica's checksum, or the replica stops answering, the
// connection is closed without the last line, which marks a complete file.

import type { ServerResponse } from 'node:http';
import { setTimeout as delay } from 'node:timers/promises';
import {
  backupContentType,
  backupContract,
  SkeinError,
  withRetry,
  type BackupHeader,
} from '@skein/contracts';
import { backupFile, type Seal } from '@skein/store-client';
import { untilDrained, type StreamContext } from './streams';

/** A client that reads nothing for this long is disconnected. */
const stallLimitMs = 30_000;
const attempts = 3;

export async function streamBackup(
  replica: string,
  context: StreamContext,
  seal?: Seal,
  clusterName?: string,
): Promise<void> {
  const { response } = context;
  const { header, pieces } = await readBackup(replica, context, seal, clusterName);
  context.takeOver();
  response.writeHead(200, {
    'content-type': backupContentType,
    'content-disposition': `attachment; filename="${fileName(header)}"`,
    'cache-control': 'no-store',
    'x-request-id': context.requestId,
  });
  for await (const bytes of pieces) await write(response, bytes);
  response.end();
}

/** Returns the header, and the whole file in pieces. */
export async function readBackup(
  replica: string,
  context: Pick<StreamContext, 'ask' | 'tokenEnd'>,
  seal: Seal | undefined,
  clusterName: string | undefined,
): Promise<{ header: BackupHeader; pieces: AsyncIterable<Uint8Array> }> {
  const chunk = await fetchChunk(context, replica, undefined, 0);
  const header = { ...chunk.header, clusterName };
  const next = (backup: string, offset: number) => fetchChunk(context, replica, backup, offset);
  return { header, pieces: backupFile({ ...chunk, header }, next, seal) };
}

export function fileName(
  header: Pick<BackupHeader, 'clusterId' | 'clusterName' | 'revision'>,
): string {
  return `${header.clusterName ?? header.clusterId}-${header.revision}.skein-backup`;
}

async function fetchChunk(
  { ask, tokenEnd }: Pick<StreamContext, 'ask' | 'tokenEnd'>,
  instance: string,
  backup: string | undefined,
  offset: number,
) {
  const asked = backup === undefined ? { offset } : { backup, offset };
  let failures = 0;
  const attempt = async () => {
    const next = await ask(backupContract, asked, { instance });
    tokenEnd.throwIfAborted();
    return next;
  };
  return withRetry(attempt, {
    // If the first chunk fails, nothing has been sent yet: the client gets the error and can retry.
    mayRepeat: ({ retryable }) => backup !== undefined && retryable && (failures += 1) < attempts,
    pause: (ms) => delay(ms),
    remainingMs: () => stallLimitMs,
  });
}

async function write(response: ServerResponse, bytes: Uint8Array): Promise<void> {
  if (response.destroyed) throw new SkeinError('unavailable', 'the client has disconnected');
  if (response.write(bytes)) return;
  const outcome = await untilDrained(response, stallLimitMs);
  if (outcome === 'closed') throw new SkeinError('unavailable', 'the client has disconnected');
  if (outcome === 'stalled') throw new SkeinError('deadline_exceeded', 'the client is not reading');
}
