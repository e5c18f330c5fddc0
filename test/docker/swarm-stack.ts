// Puts the engines of a cluster into one swarm, with h1 as its manager.

import { expect } from '@jest/globals';
import { type DockerStack, type HostId, hostIds } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { skein } from '../support/skein-command';

export const hostAddresses: Readonly<Record<HostId, string>> = {
  h1: '192.0.2.1',
  h2: '192.0.2.2',
  h3: '192.0.2.3',
};

export function swarmCommand(
  docker: DockerStack,
  command: 'enable-swarm' | 'disable-swarm',
  host: HostId,
): ReturnType<typeof skein> {
  return skein('docker', command, '--docker-socket', docker.engines[host].socket, '--json');
}

export async function startSwarm(
  docker: DockerStack,
  ...options: readonly string[]
): Promise<void> {
  const enabled = await Promise.all(
    hostIds.map((host) => swarmCommand(docker, 'enable-swarm', host)),
  );
  expect(enabled.filter(({ code }) => code !== 0)).toEqual([]);
  // A VXLAN port of its own, since Skein uses Docker's.
  const self = ['--advertise-addr', hostAddresses.h1, '--data-path-port', '4790'];
  await docker.engines.h1.run('swarm', 'init', ...self, ...options);
  await Promise.all([joinSwarm(docker, 'h2'), joinSwarm(docker, 'h3')]);
}

export async function joinSwarm({ engines }: DockerStack, host: HostId): Promise<void> {
  const token = await engines.h1.run('swarm', 'join-token', '-q', 'worker');
  const self = ['--advertise-addr', hostAddresses[host]];
  await engines[host].run('swarm', 'join', '--token', token, ...self, `${hostAddresses.h1}:2377`);
}

/** Creates a network, and waits until services can use it. */
export async function networkForServices(
  docker: DockerStack,
  name: string,
  cidr: string,
): Promise<void> {
  await docker.network(name, cidr);
  await eventually(async () => {
    await docker.engines.h1.run('network', 'inspect', `${name}_swarm`);
    for (const host of hostIds)
      await docker.engines[host].run('network', 'inspect', `${name}_config`);
  }, 15_000);
}
