// The command that sets up other machines over SSH.

import { Option } from 'commander';
import { repeat } from '../framework/command-options';
import type { SkeinCommand } from '../framework/skein-command';
import type { InstallOptions } from './install';

export function registerInstallCommands(program: SkeinCommand): void {
  program
    .command('install')
    .description('create, extend or upgrade a cluster on these machines, over SSH')
    .argument(
      '<hosts...>',
      'USER@HOST[:PORT], or names that ssh knows; the user is root or has sudo',
    )
    .option(
      '--package <file>',
      'a .deb or an archive; default: built from the clone; repeatable',
      repeat,
    )
    .addOption(
      new Option('--managers <n>', 'default: 3 if three hosts are reached by all others').choices([
        '1',
        '3',
      ]),
    )
    .option('--dry-run', 'only show the plan')
    .yesOption()
    .outputOptions()
    .examples(
      'skein install root@vps admin@home',
      'skein install h1 h2 h3 --package skein.deb --yes',
    )
    .action(async (hosts: string[], options: InstallOptions) =>
      (await import('./install')).install(hosts, options),
    );
}
