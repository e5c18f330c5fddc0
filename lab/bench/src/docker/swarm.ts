// Sets up Docker Swarm on the same engines as Skein, as users do: every engine is a manager, with an attachable overlay. Its VXLAN uses
// another port than Skein's.

import { type DockerStack, hostIds } from '@skein/harness';
import { waitFor } from '../bench-run';

const dataPathPort = '4790';
const addressOf = (index: number): string => `192.0.2.${index + 1}`;

export async function startSwarm({ engines }: DockerStack): Promise<void> {
  const [first, ...others] = hostIds;
  const ports = ['--data-path-port', dataPathPort];
  await engines[first].run('swarm', 'init', '--advertise-addr', addressOf(0), ...ports);
  const token = await engines[first].run('swarm', 'join-token', '-q', 'manager');
  for (const [index, host] of others.entries()) {
    const self = ['--advertise-addr', addressOf(index + 1)];
    await engines[host].run('swarm', 'join', '--token', token, ...self, `${addressOf(0)}:2377`);
  }
  await waitFor('the engines to join the swarm', async () => {
    const states = await engines[first].run('node', 'ls', '--format', '{{.ManagerStatus}}');
    const managers = states.split('\n').filter((state) => /Leader|Reachable/.test(state));
    return managers.length === hostIds.length;
  });
}

export async function createOverlay({ engines }: DockerStack, name: string, subnet: string) {
  const args = ['--driver', 'overlay', '--attachable', '--subnet', subnet];
  await engines.h1.run('network', 'create', ...args, name);
}
