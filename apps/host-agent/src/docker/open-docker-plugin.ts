// Starts the Docker plugin with the agent's settings, and the relay on the socket where the engine looks for plugins.

import { join } from 'node:path';
import type { Logger } from '@skein/messaging';
import { atMost } from '@skein/basics';
import { systemTime } from '@skein/machine';
import type { HostAgentConfig } from '../host-agent.config';
import type { NameFeed } from '../names/name-feed';
import type { HostEndpoints } from '../runtimes/host-endpoints';
import type { DockerPlugin } from './docker-plugin';

/** How long the agent waits for the relay before it continues its start. */
const relayLimitMs = 5_000;

/** Undefined if this host has no Docker engine. */
export async function openDockerPlugin(
  { hostId, dockerSocket, pluginSocket: engineSocket, stateDir }: HostAgentConfig,
  endpoints: HostEndpoints,
  logger: Logger,
  names: NameFeed,
): Promise<DockerPlugin | undefined> {
  if (engineSocket === undefined) return undefined;
  // Imported here, so that their packages are loaded only on hosts with an engine.
  const [{ DockerPlugin }, { RelayKeeper }] = await Promise.all([
    import('./docker-plugin'),
    import('./relay-keeper'),
  ]);
  // In another folder than `engineSocket`, because the engine treats every socket there as a plugin.
  const agentSocket = join(stateDir, 'plugin.sock');
  const relay = new RelayKeeper({ engineSocket, agentSocket, logger });
  const plugin = new DockerPlugin({
    ...{ hostId, pluginSocket: agentSocket, dockerSocket, stateDir, endpoints, logger },
    onSandboxes: (sandboxes) => names.serveSandboxes(sandboxes),
    onStop: () => relay.stop(),
  });
  await plugin.start();
  await atMost(systemTime, relayLimitMs, relay.start());
  return plugin;
}
