// The command that creates the keys and certificates of a cluster that is set up by hand.

import { repeat } from '../framework/command-options';
import type { SkeinCommand } from '../framework/skein-command';

export function registerAuthorityCommands(program: SkeinCommand): void {
  program
    .command('authority')
    .description('manage the keys and certificates of a cluster')
    .command('create <folder>')
    .description('create keys, credentials and certificates for NATS; existing keys are kept')
    .option(
      '--server <id>',
      'create a TLS certificate for this NATS server; can be repeated',
      repeat,
      [],
    )
    .option(
      '--manager <id=address>',
      'create a folder for /etc/skein of this manager, NATS server and host; can be repeated',
      repeat,
      [],
    )
    .option('--join-token', 'create a join token in the settings of the registry')
    .option(
      '--renew <what>',
      'replace admin-token, join-token or account; can be repeated',
      repeat,
      [],
    )
    .option('--json', 'print JSON')
    .examples(
      'skein authority create /etc/skein/authority',
      'skein authority create /etc/skein/authority --server nats-1=nats-1.example,192.0.2.1',
      'skein authority create authority --manager h1=192.0.2.1 --manager h2=192.0.2.2 --manager h3=192.0.2.3',
      'skein authority create /etc/skein/authority --renew admin-token',
    )
    .runsLocally(() => import('./authority'), 'create');
}
