// Gives each host of a local cluster a Docker engine. Needs root and the engine's programs.

import {
  cgroupParentOf,
  findProgram,
  identityDir,
  netnsOfHost,
  type Engines,
  type LocalLayout,
  type ProcessSpec,
  type StartOptions,
} from '@skein/local-cluster';
import { cgroupJanitor } from './cgroup-janitor';
import { engineCommand, enginePaths, prepareEngine } from './docker-engine';

/** Also creates the folders of the engines. */
export function hostEngines(
  layout: LocalLayout,
  dataDir: string,
  { home, path }: StartOptions,
): Engines {
  const hosts = layout.hosts.map(({ id }) => id);
  const cgroupParent = cgroupParentOf(layout);
  const programs = {
    unshare: findProgram('unshare', home, path),
    mount: findProgram('mount', home, path),
  };
  for (const host of hosts) prepareEngine(dataDir, host);
  const specs = hosts.map((host): ProcessSpec => {
    const { socket, pidFile } = enginePaths(dataDir, host);
    return {
      name: `engine-${host}`,
      command: engineCommand({ dataDir, host, programs, cgroupParent }),
      // Images are imported. Without this, each task of a Swarm service would try to pull first.
      env: { DOCKER_SERVICE_PREFER_OFFLINE_IMAGE: '1' },
      netns: netnsOfHost(host),
      saysReady: false,
      engine: { socket, pidFile },
    };
  });
  const agentEnv = Object.fromEntries(hosts.map((host) => [host, pluginEnv(dataDir, host)]));
  return { specs, agentEnv, janitor: cgroupJanitor(cgroupParent) };
}

function pluginEnv(dataDir: string, host: string): Record<string, string> {
  const { socket, plugins, podmanSocket } = enginePaths(dataDir, host);
  return {
    SKEIN_DOCKER_SOCKET: socket,
    SKEIN_PLUGIN_SOCKET: `${plugins}/skein.sock`,
    SKEIN_PODMAN_SOCKET: podmanSocket,
    SKEIN_STATE_DIR: identityDir(dataDir, host),
    // Docker Swarm's own gossip needs the usual port, and the engines may join a swarm.
    SKEIN_GOSSIP_PORT: '7956',
  };
}
