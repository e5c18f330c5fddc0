// The command that sets up other machines over SSH.

import { repeat } from '../framework/command-options';
import type { SkeinCommand } from '../framework/skein-command';

export function registerInstallCommands(program: SkeinCommand): void {
  program
    .command('install')
    .description('create, extend, upgrade or restore a cluster on these machines, over SSH')
    .argument(
      '<hosts...>',
      'USER@HOST[:PORT], or names that ssh knows; the user is root or has sudo',
    )
    .option(
      '--package <file>',
      'a .deb, an archive or an image; default: built from the clone; repeatable',
      repeat,
    )
    .choiceOption('--managers <n>', 'default: 3 if three hosts are reached by all others', [
      '1',
      '3',
    ])
    .option('--restore', 'all managers are lost: restore the newest backup on these machines')
    .option('--backup <file>', 'restore this backup')
    .option('--recovery-key-file <file>', 'for a restore; - is standard input; default: ask')
    .option('--dry-run', 'only show the plan')
    .yesOption()
    .examples(
      'skein install root@vps admin@home',
      'skein install h1 h2 h3 --package skein.deb --yes',
    )
    .runsLocally(() => import('./install'), 'install');
}
