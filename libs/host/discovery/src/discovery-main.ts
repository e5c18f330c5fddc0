// The process that serves the sockets `docker.sock`. It keeps running when the agent that has started it ends (P4): Caddy drops all its routes when a
// list fails, and Traefik and docker-gen drop each container whose inspection fails.
//
// Each agent starts its own, so the two are always of one release. The new process moves its socket over the old one when it has the
// whole list, and the old process then ends. It also ends when its socket is deleted, and when it has neither an agent nor a network.

import { chmodSync, mkdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { moveFile, systemTime } from '@skein/machine';
import { discoveryNetworksFolder, discoverySocketName as socketName } from '@skein/share';
import { ApiServer } from './api-server';
import type { CatalogUpdate } from './catalog';
import { NetworkLists } from './network-lists';

const checkEveryMs = 250;
/** Time to finish answers after another process has taken over. */
const drainMs = 5_000;

const [hostName = ''] = process.argv.slice(2);
const hasAgent = (): boolean => process.connected;
let main: Socket | undefined;
let hasNetworks = false;
let isEnding = false;
const sockets = new Set<Socket>();

interface Socket {
  readonly server: ApiServer;
  readonly listening: Promise<void>;
  isOwn(): boolean;
  /** Resolves when its last answer is sent. */
  close(): Promise<void>;
}

// Proxies run as any user. The mode of a folder above keeps the host's users out.
process.umask(0o022);

const lists = new NetworkLists((network, first) => {
  const folder = join(discoveryNetworksFolder, network);
  // It is never deleted: a proxy that has mounted it would not see a new one.
  mkdirSync(folder, { recursive: true });
  const socket = listen(join(folder, socketName), first);
  return { apply: (update) => socket.server.apply(update), close: () => void socket.close() };
});

process.on('message', (update: CatalogUpdate) => {
  if (isEnding) return;
  if (update.networks !== undefined) hasNetworks = update.networks.length > 0;
  lists.apply(update);
  if (main !== undefined) return main.server.apply(update);
  const first = (main = listen(socketName, update));
  void Promise.all([...sockets].map(({ listening }) => listening)).then(() => watch(first));
});

function watch(socket: Socket): void {
  // The agent may have ended meanwhile.
  process.send?.('listening', undefined, undefined, () => undefined);
  const timer = setInterval(() => {
    if (socket.isOwn() && (hasAgent() || hasNetworks)) return;
    isEnding = true;
    clearInterval(timer);
    void Promise.all([...sockets].map((each) => each.close())).then(() => process.exit(0));
    setTimeout(() => process.exit(0), drainMs);
  }, checkEveryMs);
}

let opened = 0;

/** Paths are relative to the folder for discovery, since that of a socket can have only 107 bytes. */
function listen(path: string, first: CatalogUpdate): Socket {
  const server = new ApiServer(first, { hostName, hasAgent, time: systemTime });
  // A server that closes deletes the path at which it began to listen, so no other may have that.
  const fresh = `${socketName}.${process.pid}.${(opened += 1)}`;
  let ino: number | undefined;
  rmSync(fresh, { force: true });
  const listening = new Promise<void>((resolve) => server.http.listen(fresh, resolve)).then(() => {
    chmodSync(fresh, 0o666);
    ({ ino } = statSync(fresh));
    moveFile(fresh, path, { isVolatile: true });
  });
  const isOwn = (): boolean => statSync(path, { throwIfNoEntry: false })?.ino === ino;
  const close = async (): Promise<void> => {
    sockets.delete(socket);
    await listening;
    if (isOwn()) rmSync(path, { force: true });
    await new Promise<void>((resolve) => server.close(resolve));
  };
  const socket: Socket = { server, listening, isOwn, close };
  sockets.add(socket);
  return socket;
}
