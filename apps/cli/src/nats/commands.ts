// Commands for people who use the NATS CLI.

import type { SkeinCommand } from '../framework/skein-command';

export function registerNatsCommands(program: SkeinCommand): void {
  program
    .command('nats')
    .description('inspect the cluster with the NATS CLI')
    .command('credentials')
    .description(
      'write credentials that can read and follow events, and change nothing; run it as root on a manager',
    )
    .option('-o, --output <file>', 'file to write', 'skein.creds')
    .option(
      '--name <name>',
      'who gets them, for `skein access list` (default: the name of the file)',
    )
    .option(
      '--ttl <duration>',
      'how long they are valid, such as 2h or 30d; they cannot be revoked',
      '1d',
    )
    .examples('skein nats credentials', 'skein nats credentials --output alice.creds --ttl 30d')
    .runsLocally(() => import('./nats'), 'credentials');
}
