// The command that runs the demo.

import { commandName, homeFolder } from '@skein/machine';
import type { SkeinCommand } from '../framework/skein-command';
import { RefusedOption } from '../output/usage';
import type { DemoOptions } from './run-demo';

export function registerDemoCommands(program: SkeinCommand): void {
  program
    .command('demo')
    .description('start a temporary cluster and show what Skein does, step by step')
    .option('--once', 'stop the cluster and exit after the last step')
    .option(
      '--keep',
      `keep the cluster running after the last step; ${commandName()} down stops it`,
    )
    .option('--json', 'print the results as JSON')
    .option('--store <store>', "'etcd': run on three members of etcd instead of Skein's managers")
    .action(async (options: Omit<DemoOptions, 'home' | 'path'>) => {
      if (options.store !== undefined && options.store !== 'etcd') {
        throw new RefusedOption('store', `--store: expected 'etcd', not '${options.store}'`);
      }
      const { runDemo } = await import('./run-demo');
      const path = process.env['PATH'] ?? '';
      process.exitCode = await runDemo({ ...options, home: homeFolder(), path });
    });
}
