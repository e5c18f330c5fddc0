// Commands for API tokens.

import { count, repeat } from '../framework/command-options';
import type { SkeinCommand } from '../framework/skein-command';

export function registerTokenCommands(program: SkeinCommand): void {
  const token = program.command('token').description('manage API tokens');
  const load = () => import('./token');
  token
    .command('create <name>')
    .description('create a token; it is only shown once')
    .choiceOption(
      '--role <role>',
      'viewer can read, operator can also change networks and endpoints, admin can do everything',
      ['viewer', 'operator', 'admin'],
      'viewer',
    )
    .option(
      '--ttl <duration>',
      'how long the token is valid, such as 30m, 12h or 90d; default: until revoked',
    )
    .option('--network <name>', 'limit it to this network; repeatable', repeat)
    .option('--port <port>', 'with --network: a port that it may publish; repeatable', repeat)
    .option('--rate <n>', 'maximum number of requests per second', count)
    .option('--max-body <bytes>', 'maximum size of a request body, such as 4096 or 64KiB')
    .examples(
      'skein token create ci --role operator --ttl 90d',
      'skein token create contractor --role operator --network shop-default',
      'skein token create wallboard --rate 20',
    )
    .runs(load, 'create');
  token
    .command('list')
    .description('list tokens and when each was last used')
    .examples('skein token list')
    .lists(load, 'list');
  token
    .command('revoke <token>')
    .alias('rm')
    .description('revoke a token, by its name or id; this takes effect immediately')
    .yesOption()
    .examples('skein token revoke ci --yes', 'skein token revoke k7q2mzra')
    .runs(load, 'revoke');
}
