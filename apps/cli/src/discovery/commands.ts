// The command that shows what proxies on this machine see. It asks no gateway.

import type { SkeinCommand } from '../framework/skein-command';

export function registerDiscoveryCommands(program: SkeinCommand): void {
  program
    .command('discovery')
    .description('show the containers that proxies such as Traefik see')
    .command('list')
    .description(
      'list the containers that proxies on this machine see, and why others are left out',
    )
    .option('--socket <path>', 'the socket for proxies', '/run/skein/discovery/docker.sock')
    .examples('skein discovery list')
    .runsLocally(() => import('./discovery'), 'listDiscovered');
}
