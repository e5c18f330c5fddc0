// The process that serves `docker.sock`. It keeps running when the agent that has started it ends (P4): Caddy drops all its routes when a
// list fails, and Traefik and docker-gen drop each container whose inspection fails.
//
// Each agent starts its own, so the two are always of one release. The new process moves its socket over the old one when it has the
// whole list, and the old process then ends. It also ends when its socket is deleted, and when it has neither an agent nor a network.

import { chmodSync, renameSync, rmSync, statSync } from 'node:fs';
import { systemTime } from '@skein/machine';
import { discoverySocketName as socketName } from '@skein/share';
import { ApiServer } from './api-server';
import type { CatalogUpdate } from './catalog';

const checkEveryMs = 250;
/** Time to finish answers after another process has taken over. */
const drainMs = 5_000;

const [hostName = ''] = process.argv.slice(2);
let server: ApiServer | undefined;
let hasNetworks = false;

process.on('message', (update: CatalogUpdate) => {
  if (update.networks !== undefined) hasNetworks = update.networks.length > 0;
  if (server === undefined) server = start(update);
  else server.apply(update);
});

/** Paths are relative to the socket's folder, since that of a socket can have only 107 bytes. */
function start(first: CatalogUpdate): ApiServer {
  const hasAgent = (): boolean => process.connected;
  const started = new ApiServer(first, { hostName, hasAgent, time: systemTime });
  const fresh = `${socketName}.${process.pid}`;
  rmSync(fresh, { force: true });
  started.http.listen(fresh, () => {
    // Proxies run as any user. The mode of a folder above keeps the host's users out.
    chmodSync(fresh, 0o666);
    const { ino } = statSync(fresh);
    renameSync(fresh, socketName);
    // The agent may have ended meanwhile.
    process.send?.('listening', undefined, undefined, () => undefined);
    const timer = setInterval(() => {
      const isOwn = statSync(socketName, { throwIfNoEntry: false })?.ino === ino;
      if (isOwn && (hasAgent() || hasNetworks)) return;
      if (isOwn) rmSync(socketName, { force: true });
      clearInterval(timer);
      started.close(() => process.exit(0));
      setTimeout(() => process.exit(0), drainMs);
    }, checkEveryMs);
  });
  return started;
}
