// skein docker enable-swarm and disable-swarm: install and remove the plugin through which services of Docker Swarm use the agent. Engines
// in Swarm mode accept no plugin that is only a socket for the networks of services. They need one that the engine starts itself.

import { swarmDriver, swarmNetwork, swarmPlugin } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import * as z from 'zod';
import type { Output } from '@skein/cli-output';
import { askEngine, refusalOf } from '../client/engine';
import { createPlugin, demandOfEngine, findPlugin, socketFolder } from './managed-plugin';

export interface SwarmOptions {
  readonly dockerSocket: string;
}

/**
 * The plugin's socket is a link to the agent's, so the engine's calls go to the agent directly. The process only keeps the plugin
 * alive.
 */
const script = `ln -sfn ../skein.sock ${socketFolder}/skein.sock && exec sleep infinity`;
const pluginConfig = {
  description: "Skein's networks for services of Docker Swarm",
  documentation: '',
  entrypoint: ['/bin/sh', '-c', script],
  interface: { types: ['docker.networkdriver/1.0', 'docker.ipamdriver/1.0'], socket: 'skein.sock' },
  network: { type: 'none' },
  // As the first process of its own namespace, `sleep` would ignore the signal that ends it.
  pidhost: true,
  linux: { capabilities: [] },
};

const infoSchema = z.object({ Swarm: z.object({ LocalNodeState: z.string() }) });
const networksSchema = z.array(z.object({ Name: z.string(), Driver: z.string() }));

/** Returns whether it was enabled before. */
export async function ensureSwarmPlugin(dockerSocket: string): Promise<boolean> {
  const found = await findPlugin(dockerSocket, swarmPlugin);
  const content = { config: pluginConfig, programs: ['sh', 'ln', 'sleep'] };
  if (found === undefined) await createPlugin(dockerSocket, swarmPlugin, content);
  const wasEnabled = found?.Enabled === true;
  if (!wasEnabled) await enablePlugin(dockerSocket);
  return wasEnabled;
}

export async function enableSwarm(out: Output, { dockerSocket }: SwarmOptions): Promise<void> {
  const { Swarm } = infoSchema.parse((await demandOfEngine(dockerSocket, 'GET', '/info')).body);
  const wasEnabled = await ensureSwarmPlugin(dockerSocket);
  const inSwarm = Swarm.LocalNodeState === 'active';
  const result = { plugin: swarmPlugin, changed: !wasEnabled, swarm: Swarm.LocalNodeState };
  out.show(result, () => [
    `plugin ${swarmPlugin} ${wasEnabled ? 'is already enabled' : 'enabled'}`,
    !inSwarm && 'this engine is not in Swarm mode: docker swarm init, or docker swarm join',
    `on a manager, give services a network: docker service create --network ${swarmNetwork('NETWORK')} …`,
  ]);
}

export async function disableSwarm(out: Output, { dockerSocket }: SwarmOptions): Promise<void> {
  const found = await findPlugin(dockerSocket, swarmPlugin);
  if (found !== undefined) {
    if (found.Enabled) await disablePlugin(dockerSocket);
    await demandOfEngine(dockerSocket, 'DELETE', `/plugins/${swarmPlugin}`);
  }
  const kept = await removeNetworks(dockerSocket);
  const result = { plugin: swarmPlugin, changed: found !== undefined, kept };
  out.show(result, () => [
    `plugin ${swarmPlugin} ${result.changed ? 'removed' : 'is not installed'}`,
    ...kept.map(({ network, reason }) => `kept network ${network}: ${reason}`),
  ]);
}

async function enablePlugin(socket: string): Promise<void> {
  // Without a timeout, as for other plugins: the agent limits the time of each call.
  const answer = await askEngine(socket, 'POST', `/plugins/${swarmPlugin}/enable?timeout=0`);
  if (answer.status < 300) return;
  const reason = refusalOf(answer);
  const hint = 'Start the agent, then run this command again: systemctl start skein-agent';
  const facts = reason.includes('dial unix') ? { hint } : {};
  throw new SkeinError('unavailable', `Failed to enable the plugin: ${reason}`, { facts });
}

async function disablePlugin(socket: string): Promise<void> {
  const answer = await askEngine(socket, 'POST', `/plugins/${swarmPlugin}/disable`);
  if (answer.status < 300) return;
  const reason = refusalOf(answer);
  if (!reason.includes('in use')) {
    throw new SkeinError('unavailable', `Failed to disable the plugin: ${reason}`);
  }
  const message = "Services still have containers with Skein's networks on this node";
  const hint =
    'Remove these services, or move their containers away: docker node update --availability drain NODE. If you have just done so, try again in a few seconds.';
  throw new SkeinError('network_in_use', message, { hint });
}

/**
 * Removes the networks of the swarm for services, which only a manager lists when it has no tasks. If another manager has the plugin, its
 * agent creates them again.
 */
async function removeNetworks(socket: string): Promise<{ network: string; reason: string }[]> {
  const networks = networksSchema.parse((await demandOfEngine(socket, 'GET', '/networks')).body);
  const kept: { network: string; reason: string }[] = [];
  for (const { Name: network, Driver } of networks) {
    if (Driver !== swarmDriver) continue;
    await demandOfEngine(socket, 'DELETE', `/networks/${network}`, 404).catch((thrown: unknown) =>
      kept.push({ network, reason: SkeinError.from(thrown).message }),
    );
  }
  return kept;
}
