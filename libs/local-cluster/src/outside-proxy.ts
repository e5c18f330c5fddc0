// Starts a process that forwards connections from a local cluster to an address outside: traces to a collector, and
// requests to an external store. It listens on a Unix socket, since the cluster shares the file system, and exits with
// the cluster.

import { join } from 'node:path';

export const traceProxySocket = (dataDir: string): string => join(dataDir, 'traces.sock');

/** The command line for the watchdog. */
export function proxyCommand(
  home: string,
  socket: string,
  { host, port }: { readonly host: string; readonly port: number },
): [string, ...string[]] {
  const program = join(home, 'dist', 'local-outside-proxy.js');
  return [process.execPath, '--max-semi-space-size=1', program, socket, host, String(port)];
}
