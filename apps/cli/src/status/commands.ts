// The command that shows the state of this machine, which is either a host of a cluster or runs local clusters.

import { existsSync } from 'node:fs';
import type { SkeinCommand } from '../framework/skein-command';

export function registerStatusCommands(program: SkeinCommand): void {
  program
    .command('status')
    .description('show the state of this host, or list the local clusters and their processes')
    .summary('show the state of this host, or of the local clusters')
    .option('--json', 'print JSON')
    .action(async ({ json = false }: { json?: boolean }) =>
      existsSync('/etc/skein/host.json')
        ? (await import('./host-status')).hostStatus(json)
        : (await import('../local/cluster')).status(json),
    );
}
