// A network for containers of several engines: Skein's, Swarm's overlay, or each engine's own bridge.

import { type DockerStack, type HostId, hostIds } from '@skein/harness';
import { createOverlay, startSwarm } from './swarm';

export interface Overlay {
  readonly name: 'skein' | 'swarm' | "docker's bridge";
  /** The network's name in docker commands. */
  readonly network: string;
  /** The first three bytes of its addresses. */
  readonly prefix: string;
  /** False if containers reach only those on the same host. */
  readonly crossesHosts: boolean;
}

export function skeinOverlay(stack: DockerStack): Promise<Overlay> {
  return createNetwork(stack, 'bench', '10.251.7', {});
}

export function outboundOverlay(stack: DockerStack): Promise<Overlay> {
  return createNetwork(stack, 'bench-outbound', '10.251.8', { outbound: true });
}

async function createNetwork(
  docker: DockerStack,
  name: string,
  prefix: string,
  options: object,
): Promise<Overlay> {
  const cidr = `${prefix}.0/24`;
  // The networks of a new cluster have these spares.
  await docker.stack.ask('POST', '/v1/networks', {
    name,
    subnets: [{ cidr }],
    spares: 4,
    ...options,
  });
  await docker.hasObjects(name);
  return { name: 'skein', network: name, prefix, crossesHosts: true };
}

export async function swarmOverlay(stack: DockerStack): Promise<Overlay> {
  const prefix = '10.252.7';
  await startSwarm(stack);
  await createOverlay(stack, 'bench-swarm', `${prefix}.0/24`);
  return { name: 'swarm', network: 'bench-swarm', prefix, crossesHosts: true };
}

export async function localBridge({ engines }: DockerStack): Promise<Overlay> {
  const prefix = '10.253.7';
  const network = 'bench-bridge';
  for (const host of hostIds) {
    await engines[host].run('network', 'create', '--subnet', `${prefix}.0/24`, network);
  }
  return { name: "docker's bridge", network, prefix, crossesHosts: false };
}

/** The host of the observer: another host, or the same one if the network is limited to one host. */
export function observerHostOf({ crossesHosts }: Overlay, host: HostId): HostId {
  return crossesHosts ? 'h1' : host;
}
