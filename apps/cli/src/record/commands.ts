// Commands for the DNS records of a network.

import { milliseconds } from '../framework/command-options';
import type { SkeinCommand } from '../framework/skein-command';

const waitHelp = 'how long to wait for the hosts (default 3000)';

export function registerRecordCommands(program: SkeinCommand): void {
  const record = program.command('record').description("manage a network's own DNS records");
  const load = () => import('./record');
  record
    .command('add <network> <name> <targets...>')
    .description(
      'let a name or wildcard lead to a service, a container, addresses or an outside name',
    )
    .option('--wait <ms>', waitHelp, milliseconds)
    .examples(
      "skein record add shop '*.apps.example.com' traefik",
      'skein record add shop db db-1.eu-west.example.com',
      'skein record add shop printer 192.168.7.20',
    )
    .runs(load, 'add');
  record
    .command('list <network>')
    .description('list the records')
    .examples('skein record list shop')
    .lists(load, 'list');
  record
    .command('remove <network> <names...>')
    .aliases(['rm', 'delete'])
    .description('remove records')
    .option('--wait <ms>', waitHelp, milliseconds)
    .examples("skein record remove shop '*.apps.example.com'")
    .runs(load, 'remove');
}
