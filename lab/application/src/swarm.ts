// Makes the hosts a Docker Swarm before Skein is installed, and checks that its overlay network works beside Skein's.

import { demandEqual, soon } from './checks';
import { addressOf, type HostId } from './hosts';
import type { Operator, Step } from './step';

export async function createSwarm(operator: Operator): Promise<void> {
  const { hosts } = operator;
  await hosts.on('h2', `docker swarm init --advertise-addr ${addressOf('h2')}`);
  await joinSwarm(operator, 'h1', 'manager');
  await joinSwarm(operator, 'h3', 'manager');
  await hosts.on('h2', 'docker network create -d overlay --attachable of-swarm');
  await operator.run('h2', 'swarm-a', '--network of-swarm');
  await operator.run('h3', 'swarm-b', '--network of-swarm');
  await soon(() => pingInSwarm(operator));
}

export async function joinSwarm(
  { hosts }: Operator,
  host: HostId,
  role: 'manager' | 'worker',
): Promise<void> {
  const token = await hosts.on('h2', `docker swarm join-token -q ${role}`);
  await hosts.on(host, `docker swarm join --token ${token} ${addressOf('h2')}`);
}

const pingInSwarm = ({ hosts }: Operator): Promise<string> =>
  hosts.on('h2', 'docker exec swarm-a ping -c 1 -W 2 swarm-b');

export const besideSwarm: Step = {
  name: 'swarm',
  title: "use Swarm's own overlay network",
  isFor: ({ swarm }) => swarm,
  run: async (operator) => {
    await pingInSwarm(operator);
    const nodes = "docker node ls --format '{{.Hostname}} {{.Status}}' | grep Ready | sort | xargs";
    const ready = await operator.hosts.on('h2', nodes);
    demandEqual("Swarm's nodes", ready, 'h1 Ready h2 Ready h3 Ready');
    return ['containers from before the installation still reach each other by name'];
  },
};
