// The one way for tests and the lab to choose a port for a program that starts later, or for both
// TCP and UDP: a port that the kernel has chosen for one protocol may be in use for the other.

import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type ListenOptions, type Server } from 'node:net';

/** By default, Linux gives the ports from 32768 on to any socket that asks for none. So those may be taken before the program starts. */
const range = { from: 20_000, below: 32_768 } as const;

/** An unused TCP port of 127.0.0.1. No other caller gets it while this process runs. */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = randomInt(range.from, range.below);
    // An abstract socket is a lock between processes that leaves no file behind.
    const lock = await listen({ path: `\0skein-port-${port}` });
    if (lock === undefined) continue;
    lock.unref();
    const probe = await listen({ host: '127.0.0.1', port });
    if (probe === undefined) continue;
    await once(probe.close(), 'close');
    return port;
  }
}

/** Returns undefined if the address is in use. */
async function listen(address: ListenOptions): Promise<Server | undefined> {
  const server = createServer().listen(address);
  try {
    await once(server, 'listening');
    return server;
  } catch (thrown) {
    if ((thrown as NodeJS.ErrnoException).code === 'EADDRINUSE') return undefined;
    throw thrown;
  }
}
