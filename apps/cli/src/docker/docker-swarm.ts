// skein docker enable-swarm and disable-swarm: install and remove the plugin through which services of Docker Swarm use the agent. Engines
// in Swarm mode accept no plugin that is only a socket for the networks of services. They need one that the engine starts itself.

import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { swarmDriver, swarmNetwork, swarmPlugin } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import { copyProgram, replaceFile } from '@skein/machine';
import * as z from 'zod';
import type { Output } from '@skein/cli-output';
import { askEngine, refusalOf } from '../client/engine';

export interface SwarmOptions {
  readonly dockerSocket: string;
}

/** The engine calls a managed plugin at a socket in this folder, which is a folder of its own in the engine's folder for plugins. */
const socketFolder = '/run/docker/plugins';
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
const pluginSchema = z.object({ Enabled: z.boolean() });
const networksSchema = z.array(z.object({ Name: z.string(), Driver: z.string() }));

/** Returns whether it was enabled before. */
export async function ensureSwarmPlugin(dockerSocket: string): Promise<boolean> {
  const found = await ask(dockerSocket, 'GET', `/plugins/${swarmPlugin}/json`, 404);
  if (found.status === 404) await createPlugin(dockerSocket);
  const wasEnabled = found.status !== 404 && pluginSchema.parse(found.body).Enabled;
  if (!wasEnabled) await enablePlugin(dockerSocket);
  return wasEnabled;
}

export async function enableSwarm(out: Output, { dockerSocket }: SwarmOptions): Promise<void> {
  const { Swarm } = infoSchema.parse((await ask(dockerSocket, 'GET', '/info')).body);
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
  const found = await ask(dockerSocket, 'GET', `/plugins/${swarmPlugin}/json`, 404);
  if (found.status !== 404) {
    if (pluginSchema.parse(found.body).Enabled) await disablePlugin(dockerSocket);
    await ask(dockerSocket, 'DELETE', `/plugins/${swarmPlugin}`);
  }
  const kept = await removeNetworks(dockerSocket);
  const result = { plugin: swarmPlugin, changed: found.status !== 404, kept };
  out.show(result, () => [
    `plugin ${swarmPlugin} ${result.changed ? 'removed' : 'is not installed'}`,
    ...kept.map(({ network, reason }) => `kept network ${network}: ${reason}`),
  ]);
}

/** Throws if the engine refuses the request, unless its HTTP status is `also`. */
async function ask(socket: string, method: string, path: string, also?: number) {
  const answer = await askEngine(socket, method, path);
  if (answer.status < 300 || answer.status === also) return answer;
  const message = `The Docker engine refused ${method} ${path}: ${refusalOf(answer)}`;
  throw new SkeinError('unavailable', message);
}

async function createPlugin(socket: string): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'skein-plugin-'));
  try {
    const root = join(folder, 'rootfs');
    mkdirSync(join(root, socketFolder), { recursive: true });
    for (const program of ['sh', 'ln', 'sleep']) copyProgram(root, `/bin/${program}`);
    replaceFile(join(folder, 'config.json'), JSON.stringify(pluginConfig), { isVolatile: true });
    const tar = spawn('tar', ['-C', folder, '-c', '.'], { stdio: ['ignore', 'pipe', 'ignore'] });
    const path = `/plugins/create?name=${swarmPlugin}`;
    const answer = await askEngine(socket, 'POST', path, { archive: tar.stdout });
    if (answer.status < 300) return;
    throw new SkeinError('unavailable', `Failed to create the plugin: ${refusalOf(answer)}`);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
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
  const networks = networksSchema.parse((await ask(socket, 'GET', '/networks')).body);
  const kept: { network: string; reason: string }[] = [];
  for (const { Name: network, Driver } of networks) {
    if (Driver !== swarmDriver) continue;
    await ask(socket, 'DELETE', `/networks/${network}`, 404).catch((thrown: unknown) =>
      kept.push({ network, reason: SkeinError.from(thrown).message }),
    );
  }
  return kept;
}
