// Forwards connections to an address that the clients can't reach directly.

import { createConnection, createServer, type NetConnectOpts, type Server } from 'node:net';

/** `target` can be chosen for each connection. The caller must call `listen`. */
export function proxyTo(target: NetConnectOpts | (() => NetConnectOpts)): Server {
  const server = createServer((from) => {
    const to = createConnection(typeof target === 'function' ? target() : target);
    from.pipe(to).pipe(from);
    for (const event of ['error', 'close']) {
      from.on(event, () => to.destroy());
      to.on(event, () => from.destroy());
    }
  });
  // Errors before listening are reported. Later, a connection that can't be accepted is ignored.
  server.once('listening', () => server.on('error', () => undefined));
  return server;
}
