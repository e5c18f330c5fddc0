// Commands for the leases of the store.

import type { SkeinCommand } from '../framework/skein-command';

export function registerLeaseCommands(program: SkeinCommand): void {
  const group = program
    .command('lease')
    .description('manage leases: keys that are deleted unless their lease is renewed');
  const load = () => import('../lease/lease');
  group
    .command('grant <ttl>')
    .description(
      'create a lease with a time-to-live such as 30s, 5m or 2h; a plain number is in seconds',
    )
    .option('--name <name>', 'name of the lease; default: chosen by the store')
    .examples('skein lease grant 60s', 'skein lease grant 5m --name worker-7')
    .runs(load, 'grant');
  group
    .command('list')
    .description('list leases and their remaining time')
    .examples('skein lease list')
    .lists(load, 'list');
  group
    .command('show <lease>')
    .description('show the remaining time of a lease')
    .option('--keys', 'also list the keys attached to it')
    .examples('skein lease show worker-7 --keys')
    .runs(load, 'show');
  group
    .command('keep-alive <lease>')
    .description('renew a lease until Ctrl-C')
    .option('--once', 'renew it once and exit')
    .examples('skein lease keep-alive worker-7')
    .runs(load, 'keepAlive');
  group
    .command('revoke <lease>')
    .alias('rm')
    .description('revoke a lease and delete the keys attached to it')
    .examples('skein lease revoke worker-7')
    .runs(load, 'revoke');
}
