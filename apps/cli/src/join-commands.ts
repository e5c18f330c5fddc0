// Commands for the keys of a cluster's authority and for join tokens.

import { count, label, repeat } from './command-options';
import type { SkeinCommand } from './skein-command';

interface AuthorityOptions {
  readonly json?: boolean;
  readonly joinToken?: boolean;
  readonly server: readonly string[];
  readonly manager: readonly string[];
  readonly renew: readonly string[];
}

/** `host` is the group of commands for hosts. */
export function registerJoinCommands(program: SkeinCommand, host: SkeinCommand): void {
  const token = host.command('token').description('manage join tokens for new hosts');
  const load = () => import('./commands/host-token');
  token
    .command('create')
    .description('create a join token; it is only shown once')
    .option('--host <id>', 'only for this host, even if it has joined before')
    .option('--ttl <duration>', 'how long the token is valid, such as 30m, 12h or 2d; default 1h')
    .option('--uses <n>', 'how many hosts can join with the token; default 1', count)
    .option('--declares-networks', 'allow the Docker engines of these hosts to create networks')
    .option('--no-declares-networks', "do not allow that, as is the default without 'skein init'")
    .option('--manager', 'allow these hosts to join as managers, which gives them all secrets')
    .option('--label <name=value>', 'give these hosts a trusted label; can be repeated', label)
    .examples('skein host token create --host h4', 'skein host token create --uses 20 --ttl 12h')
    .runs(load, 'create');
  token
    .command('list')
    .alias('ls')
    .description('list join tokens and their remaining uses')
    .examples('skein host token list')
    .lists(load, 'list');
  token
    .command('revoke <id>')
    .description('revoke a join token; hosts that have joined stay in the cluster')
    .examples('skein host token revoke 4kz0w1qd')
    .runs(load, 'revoke');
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
    .action(async (folder: string, options: AuthorityOptions) => {
      const { create } = await import('./commands/authority');
      const {
        json = false,
        joinToken = false,
        server: servers,
        manager: managers,
        renew,
      } = options;
      await create(folder, { json, joinToken, servers, managers, renew });
    });
}
