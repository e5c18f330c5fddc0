// Commands that look into a problem: addresses, paths, flows and events.

import { count, milliseconds } from './command-options';
import type { SkeinCommand } from './skein-command';

export function registerHistoryCommands(program: SkeinCommand): void {
  const address = program.command('address').description('look up addresses and audit them');
  const load = () => import('./commands/address');
  address
    .command('audit')
    .description('compare the addresses in the store, the services and the kernels of all hosts')
    .option('--network <network>', 'audit this network only')
    .option('--repair', 'repair the differences that are safe to repair')
    .option(
      '--grace <ms>',
      'how long an address may be allocated without an endpoint',
      milliseconds,
    )
    .examples('skein address audit', 'skein address audit --network web --repair')
    .runs(load, 'audit');
  address
    .command('show <address>')
    .description('show the current holder of an address and its earlier holders')
    .option('--network <network>', 'look in this network only')
    .option(
      '--at <when>',
      "show the state at this time: 14:32, '10m ago', an RFC 3339 time or a revision",
    )
    .examples('skein address show 10.1.0.2', 'skein address show 10.1.0.2 --at 14:32')
    .runs(load, 'show');
  program
    .command('explain <network> <from> <to>')
    .description(
      'trace the path between endpoints, services, addresses inside and outside, and the host',
    )
    .option('--port <port>', 'name the rule that allows this port, such as 5432, 53/udp or icmp')
    .examples(
      'skein explain web a b',
      'skein explain shop web db --port 5432',
      'skein explain web 203.0.113.9 api',
    )
    .runs(load, 'explain');
  program
    .command('flows <network>')
    .description('list who has talked to whom in a network, with counts and verdicts')
    .option('--denied', 'only flows that were denied, or would be')
    .option('--endpoints', 'list each replica and each outside client by itself')
    .option('-f, --follow', 'keep printing flows that have new connections')
    .examples('skein flows shop', 'skein flows shop --denied --follow')
    .runs(() => import('./commands/flows'), 'flows');
  program
    .command('events')
    .description('print past events; with --follow, also new ones')
    .option('--from <revision>', 'start at this revision', count)
    .option('--prefix <type>', 'only event types with this prefix, such as host.')
    .option('-f, --follow', 'keep printing new events')
    .examples('skein events --from 1', 'skein events --follow --prefix endpoint.')
    .runs(() => import('./commands/events'), 'events');
}
