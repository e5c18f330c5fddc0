// Carries one TCP connection of this machine to its forwarded connection on a host.

import { setMaxListeners } from 'node:events';
import type { Socket } from 'node:net';
import { SendWindow, Waiters } from '@skein/basics';
import { forwardLimits, type OpenedForward } from '@skein/contracts';
import { onOrderlyEnd, systemTime } from '@skein/machine';
import type { Api } from '../client/api';
import { keepAliveMs, RemoteConnection } from './remote-connection';

const { chunkBytes, requestBytes, readsAtOnce, writesAhead } = forwardLimits;
const writesAtOnce = (writesAhead * chunkBytes) / requestBytes;

/** Resolves when both directions have ended, or the local client has gone. Rejects if the other end fails. */
export async function carry(api: Api, local: Socket, opened: OpenedForward): Promise<void> {
  const over = new AbortController();
  const { signal } = over;
  setMaxListeners(0, signal);
  const remote = new RemoteConnection(api, opened, signal);
  // After an orderly end of both directions, the last chunks may still be on their way.
  local.once('close', () => (local.readableEnded && local.writableFinished) || over.abort());
  try {
    // The client may have gone while the connection was opened.
    if (!local.destroyed) await Promise.all([download(remote, local), upload(local, remote)]);
  } catch (thrown) {
    if (!signal.aborted) throw thrown;
  } finally {
    over.abort();
    await remote.close();
  }
}

async function download(remote: RemoteConnection, local: Socket): Promise<void> {
  const reads: Promise<readonly Uint8Array[] | undefined>[] = [];
  for (let next = 0; ;) {
    while (reads.length < readsAtOnce) {
      reads.push(remote.read(next++));
      // The error of this read is thrown later, when the read is awaited.
      reads.at(-1)?.catch(() => undefined);
    }
    const parts = await reads.shift();
    if (parts === undefined) return void local.end();
    // The next chunk is asked for only when the local client has taken this one.
    await new Promise((resolve) => {
      local.cork();
      for (const part of parts) local.write(part);
      local.write('', resolve);
      local.uncork();
    });
  }
}

/** Goes on until the socket is closed, since it also keeps the remote connection open. */
async function upload(local: Socket, remote: RemoteConnection): Promise<void> {
  const window = new SendWindow(systemTime, chunkBytes);
  const waiters = new Waiters(systemTime);
  const failures: unknown[] = [];
  let writes = 0;
  let isEndDue = false;
  const check = (): void => waiters.check();
  // Node reads 64 KiB at a time. All that it reads in one turn should go into one request.
  local.on('readable', () => setImmediate(check)).on('close', check);
  onOrderlyEnd(local, () => {
    isEndDue = true;
    check();
  });
  const send = (bytes: Buffer): void => {
    const arrived = window.take(bytes.length);
    writes += 1;
    void remote
      .write(bytes)
      .then(arrived, (thrown: unknown) => failures.push(thrown))
      .finally(() => {
        writes -= 1;
        check();
      });
  };
  /** Sends as much as the window allows. Returns whether nothing more will be sent. */
  const pump = (): boolean => {
    while (writes < writesAtOnce && failures.length === 0) {
      // With 0 bytes, this lets the socket notice its end.
      const size = window.roomFor(Math.min(local.readableLength, requestBytes));
      const bytes = local.read(size) as Buffer | null;
      if (bytes === null) break;
      send(bytes);
    }
    return failures.length > 0 || local.destroyed;
  };
  const keepOpenUntil = async (isDone: () => boolean): Promise<void> => {
    while (!(await waiters.until(isDone, keepAliveMs))) if (writes === 0) send(Buffer.alloc(0));
    if (failures.length > 0) throw failures[0];
  };

  await keepOpenUntil(() => pump() || isEndDue);
  if (isEndDue) await remote.end();
  await keepOpenUntil(pump);
}
