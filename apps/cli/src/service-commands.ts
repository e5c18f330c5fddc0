// Commands for services of a network.

import { label } from './command-options';
import type { SkeinCommand } from './skein-command';

export function registerServiceCommands(program: SkeinCommand): void {
  const service = program
    .command('service')
    .description('manage services: DNS names with several endpoints as backends');
  const load = () => import('./commands/service');
  service
    .command('list <network>')
    .alias('ls')
    .description('list services and their backends')
    .examples('skein service list web')
    .lists(load, 'list');
  service
    .command('show <network> <service>')
    .description('show details of a service')
    .examples('skein service show web api')
    .runs(load, 'show');
  service
    .command('create <network> <service>')
    .alias('declare')
    .description(
      'create a service that exists even without backends; the name declare is deprecated',
    )
    .option('--label <name=value>', 'set a label; can be repeated', label)
    .examples('skein service create web api')
    .runs(load, 'declare');
  service
    .command('delete <network> <service>')
    .aliases(['rm', 'withdraw'])
    .description('delete a service that has no backends; the name withdraw is deprecated')
    .yesOption()
    .examples('skein service delete web api --yes')
    .runs(load, 'withdraw');
}
