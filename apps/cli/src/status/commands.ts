// The command that shows the state of this machine, which is either a host of a cluster or runs local clusters.

import { existsSync } from 'node:fs';
import { homeFolder } from '@skein/machine';
import type { SkeinCommand } from '../framework/skein-command';

export function registerStatusCommands(program: SkeinCommand): void {
  program
    .command('status')
    .description('show the state of this host, or list the local clusters and their processes')
    .summary('show the state of this host, or of the local clusters')
    .option('--json', 'print JSON')
    .action(async (options: { json?: boolean }) => {
      if (existsSync('/etc/skein/host.json')) {
        return (await import('./host-status')).hostStatus(options.json ?? false);
      }
      const { status } = await import('../local/cluster');
      await status({ home: homeFolder(), json: options.json ?? false });
    });
}
