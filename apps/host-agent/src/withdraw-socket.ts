// Takes the call of `skein agent withdraw`, which systemd makes before it stops Docker. The caller sends what is stopping, `engine` or
// `host`. The connection ends when the other hosts have withdrawn the backends.

import { once } from 'node:events';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { listenAt, withdrawSocketName } from '@skein/machine';
import type { Logger } from '@skein/messaging';

/** Returns a function that closes the socket. Never rejects: the host works without it. */
export async function serveWithdrawals(
  folder: string,
  withdraw: (isHostStopping: boolean) => Promise<void>,
  logger: Logger,
): Promise<() => void> {
  const server = createServer((socket) => {
    socket
      .on('error', () => undefined)
      .once('data', (what: Buffer) => {
        void withdraw(String(what) === 'host').then(
          () => socket.end('done'),
          (thrown: unknown) => socket.end(String(thrown)),
        );
      });
  });
  server.on('error', () => undefined);
  try {
    await listenAt(join(folder, withdrawSocketName), (path) =>
      once(server.listen(path), 'listening'),
    );
  } catch (thrown) {
    logger.warn({ fault: String(thrown) }, 'failed to open the socket for withdrawals');
  }
  return () => void server.close();
}
