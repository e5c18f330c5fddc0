// The command that shows the cluster live.

import type { SkeinCommand } from '../framework/skein-command';

export function registerTopCommands(program: SkeinCommand): void {
  program
    .command('top')
    .description('show managers, hosts, networks and events, updated live')
    .option('--once', 'print the current state once and exit')
    .examples('skein top', 'skein top --once', 'skein top --json | jq .cluster.commitsPerSecond')
    .runs(() => import('./top'), 'top');
}
