// Unix sockets: listen and connect.

import { chmodSync, mkdirSync, rmSync } from 'node:fs';
import { createConnection, type Socket } from 'node:net';
import { dirname } from 'node:path';

/** Replaces a socket that an earlier process has left. Only root may connect. */
export async function listenAt(
  path: string,
  listen: (path: string) => Promise<unknown>,
): Promise<void> {
  mkdirSync(dirname(path), { recursive: true });
  rmSync(path, { force: true });
  await listen(path);
  chmodSync(path, 0o600);
}

/** Null if no process listens there. */
export function connected(path: string): Promise<Socket | null> {
  return new Promise((resolve) => {
    const socket = createConnection(path, () => resolve(socket));
    socket.on('error', () => resolve(null));
  });
}
