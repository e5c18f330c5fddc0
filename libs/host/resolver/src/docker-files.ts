// What the resolver and the agent read from the files of Docker, since its API does not tell it.

import { existsSync, realpathSync } from 'node:fs';
import { basename, join } from 'node:path';
import { tryOr } from '@skein/basics';
import { isActivationSocket, readText } from '@skein/machine';
import { isNamespace, type Libc } from '@skein/netlink';
import { peerProcess } from './bind-sockets';

const daemonSettings = '/etc/docker/daemon.json';
const pidFile = '/run/docker.pid';

/**
 * Returns the path of a container's network namespace, or null if it is not mounted yet. An engine
 * with mounts of its own has the namespace only there.
 */
export function sandboxMount(
  libc: Libc,
  dockerSocket: string | undefined,
  key: string,
): string | null {
  if (!existsSync(key)) return null;
  if (isNamespace(key)) return key;
  const pid = enginePid(libc, dockerSocket);
  if (pid === null) return null;
  const path = `/proc/${pid}/root${realpathSync(key)}`;
  return isNamespace(path) ? path : null;
}

/** The name servers that Docker gives to containers without `--dns`. None: the host's. */
export function daemonServers(libc: Libc, dockerSocket: string | undefined): string[] {
  const pid = enginePid(libc, dockerSocket) ?? Number(textOrNothing(pidFile));
  const command = textOrNothing(`/proc/${pid}/cmdline`).split('\0');
  const isEngine = basename(command[0] ?? '') === 'dockerd';
  const root = isEngine ? `/proc/${pid}/root` : '';
  return serversOf(isEngine ? command : [], (path) => textOrNothing(join(root, path)));
}

/** Returns the servers of the engine's options `--dns`, or else those of its settings. */
export function serversOf(command: readonly string[], read: (path: string) => string): string[] {
  const words = command.flatMap((word) => word.split('='));
  const valuesOf = (flag: string): string[] => words.filter((_, at) => words[at - 1] === flag);
  if (words.includes('--dns')) return valuesOf('--dns').flatMap((list) => list.split(','));
  const [path = daemonSettings] = valuesOf('--config-file');
  const dns = tryOr(() => (JSON.parse(read(path)) as { dns?: unknown }).dns, undefined);
  return Array.isArray(dns) ? dns.map(String) : [];
}

function enginePid(libc: Libc, dockerSocket: string | undefined): number | null {
  // The peer of such a socket would be systemd, and a connection would start a stopped engine.
  if (dockerSocket === undefined || isActivationSocket(dockerSocket)) return null;
  return peerProcess(libc, dockerSocket);
}

function textOrNothing(path: string): string {
  return tryOr(() => readText(path), '');
}
