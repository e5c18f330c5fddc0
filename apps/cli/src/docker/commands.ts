// The commands that prepare this machine's Docker engine for Swarm services. They ask no gateway.

import type { SkeinCommand } from '../framework/skein-command';

export function registerDockerCommands(program: SkeinCommand): void {
  const docker = program
    .command('docker')
    .description("connect services of Docker Swarm to Skein's networks");
  const load = () => import('./docker-swarm');
  withEngine(docker.command('enable-swarm'))
    .description(
      "let services of Docker Swarm use Skein's networks: install a plugin in this machine's engine",
    )
    .examples(
      'skein docker enable-swarm          # on each node of the swarm',
      'docker service create --name api --network web_swarm …',
    )
    .runsLocally(load, 'enableSwarm');
  withEngine(docker.command('disable-swarm'))
    .description("remove the plugin for services of Docker Swarm from this machine's engine")
    .examples('skein docker disable-swarm')
    .runsLocally(load, 'disableSwarm');
}

const withEngine = (command: SkeinCommand): SkeinCommand =>
  command.option('--docker-socket <path>', "socket of the Docker engine's API", '/run/docker.sock');
