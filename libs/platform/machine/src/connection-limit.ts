// Limits the connections of a server. With Node's `maxConnections`, one client that takes them all
// shuts out every other.

import type { Server, Socket } from 'node:net';

/**
 * Beyond `most`, a new connection ends the oldest one of the address that has the most. Returns
 * the set of open connections.
 */
export function limitConnections(server: Server, most: number): ReadonlySet<Socket> {
  const open = new Set<Socket>();
  server.on('connection', (socket: Socket) => {
    open.add(socket.once('close', () => open.delete(socket)));
    if (open.size <= most) return;
    const byClient = [...Map.groupBy(open, ({ remoteAddress }) => remoteAddress).values()];
    const [oldest = socket] = byClient.sort((a, b) => b.length - a.length)[0] ?? [];
    open.delete(oldest);
    oldest.destroy();
  });
  return open;
}
