// Enables the plugin for Swarm mode again. An engine that starts without an agent disables it, and never tries again.

import { swarmPlugin } from '@skein/contracts';
import type { Logger } from '@skein/messaging';
import type { EngineApi } from './engine-api';

const passingNetwork = `${swarmPlugin}_retry`;

/** No effect if the plugin is enabled or not installed. */
export async function restoreSwarmPlugin(api: EngineApi, logger: Logger): Promise<void> {
  if (!(await api.isPluginDisabled(swarmPlugin))) return;
  await api.enablePlugin(swarmPlugin);
  logger.info({ plugin: swarmPlugin }, 'enabled the plugin for Swarm mode again');
  if (!(await api.info()).isManager) return;
  // A leader that has started without the plugin assigns no tasks on its networks. It tries again after five minutes, or when any
  // network of the swarm is removed.
  try {
    await api.createNetwork({ Name: passingNetwork, Driver: 'bridge', Scope: 'swarm' });
  } finally {
    await api.removeNetwork(passingNetwork);
  }
}
