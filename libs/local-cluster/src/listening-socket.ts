// A TCP socket that is bound outside the cluster's namespaces and passed to a process inside, so that it can be
// reached from the machine.

import { once } from 'node:events';
import { createServer, type AddressInfo, type Server } from 'node:net';
import { SkeinError } from '@skein/errors';

export interface ListeningSocket {
  readonly fd: number;
  readonly port: number;
  /** Closes the copy of this process. */
  close(): void;
}

/** Binds `requested` on 127.0.0.1 or throws `unavailable`. Without it, binds `usual`, or a free port if that is taken. */
export async function bindSocket(
  requested: number | undefined,
  usual: number,
): Promise<ListeningSocket> {
  const server = createServer();
  const listen = (port: number) => once(server.listen({ port, host: '127.0.0.1' }), 'listening');
  const port = requested ?? usual;
  try {
    await listen(port);
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== 'EADDRINUSE') throw cause;
    if (requested !== undefined) {
      const message = `Port ${port} on 127.0.0.1 is already in use by another program`;
      const hint = 'Choose another port, or none to get a free one.';
      throw new SkeinError('unavailable', message, { cause, hint });
    }
    await listen(0);
  }
  const address = server.address() as AddressInfo;
  const fd = (server as Server & { _handle: { fd: number } })._handle.fd;
  return { fd, port: address.port, close: () => server.close() };
}
