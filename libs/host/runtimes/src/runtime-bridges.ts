// Asks the container runtimes of this host which bridges are theirs.

import { existsSync, readdirSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import { readOwnFile } from '@skein/machine';
import { isNetworkFile, readPodmanSetup, usualSetup } from './podman/podman-folder';
import { deviceOfBridge, EngineApi } from './docker/engine-api';
import { EngineSocket } from './docker/engine-socket';

const usualDockerSocket = '/run/docker.sock';
const cniFolder = '/etc/cni/net.d';
/** Podman's default network has no file, and flannel's file does not name its bridge. */
const unlisted = ['podman0', 'cni-podman0', 'cni0'];
/** The field of netavark, and that of the CNI plugin `bridge`. */
const bridgeField = /"(?:network_interface|bridge)"\s*:\s*"([^"]+)"/g;

/** Returns the names of the bridges. Rejects if a runtime runs, but does not answer. */
export async function runtimeBridges({
  dockerSocket,
  stateDir,
}: {
  readonly dockerSocket?: string;
  readonly stateDir: string;
}): Promise<string[]> {
  // Docker may have been installed after Skein.
  const socket = dockerSocket ?? [usualDockerSocket].find(existsSync);
  const ofDocker = socket === undefined ? [] : await dockerBridges(socket);
  const folders = [(readPodmanSetup(stateDir) ?? usualSetup).folder, cniFolder];
  return [...ofDocker, ...folders.filter(existsSync).flatMap(bridgesInFolder), ...unlisted];
}

async function dockerBridges(socket: string): Promise<string[]> {
  const api = new EngineApi(new EngineSocket(socket));
  try {
    return (await api.networks('bridge')).map(deviceOfBridge);
  } catch (thrown) {
    // Without an engine or a container of it, no bridge leads to one. An engine that starts later
    // is asked when its first container gets a port.
    if (readdirSync('/proc').some(isOfDocker)) throw thrown;
    return [];
  } finally {
    await api.close();
  }
}

/** The engine, or the shim of a container that has outlived it. */
const dockerCommand = /^([^\0]*\/)?dockerd\0|\0-namespace\0moby\0/;

/** Leaves out the engines of guests, whose processes their host sees too. */
function isOfDocker(pid: string): boolean {
  const netns = (process: string): string => readlinkSync(`/proc/${process}/ns/net`);
  try {
    if (!/^\d+$/.test(pid) || !dockerCommand.test(readOwnFile(`/proc/${pid}/cmdline`)))
      return false;
    return netns(pid) === netns('self');
  } catch (thrown) {
    // The process has ended, or may be Docker's.
    return !['ENOENT', 'ESRCH'].includes((thrown as NodeJS.ErrnoException).code ?? '');
  }
}

/** nerdctl has a subfolder for each of its namespaces. */
function bridgesInFolder(folder: string): string[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter(isNetworkFile)
    .flatMap((file) => [...readOwnFile(join(folder, file)).matchAll(bridgeField)])
    .map(([, name = '']) => name);
}
