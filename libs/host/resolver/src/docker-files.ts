// What the resolver and the agent read from the files of Docker, since its API does not tell it.

import { existsSync, realpathSync } from 'node:fs';
import { isActivationSocket, readText } from '@skein/machine';
import { isNamespace, type Libc } from '@skein/netlink';
import { peerProcess } from './bind-sockets';

const daemonSettings = '/etc/docker/daemon.json';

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
  // Its peer would be systemd, and a connection would start a stopped engine.
  if (dockerSocket === undefined || isActivationSocket(dockerSocket)) return null;
  const pid = peerProcess(libc, dockerSocket);
  if (pid === null) return null;
  const path = `/proc/${pid}/root${realpathSync(key)}`;
  return isNamespace(path) ? path : null;
}

/** Returns the name servers that Docker gives to containers without `--dns`. None: the host's. */
export function daemonServers(): string[] {
  try {
    const { dns } = JSON.parse(readText(daemonSettings)) as { dns?: unknown };
    return Array.isArray(dns) ? dns.map(String) : [];
  } catch {
    return [];
  }
}
