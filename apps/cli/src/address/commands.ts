// Commands that look up addresses, and trace the path between two of them.

import { milliseconds } from '../framework/command-options';
import type { SkeinCommand } from '../framework/skein-command';

export function registerAddressCommands(program: SkeinCommand): void {
  const address = program.command('address').description('look up addresses and audit them');
  const load = () => import('./address');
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
      'trace the path between endpoints, services, addresses inside and outside, domain names, and the host',
    )
    .option('--port <port>', 'name the rule that allows this port, such as 5432, 53/udp or icmp')
    .option(
      '--connect',
      'open one TCP connection from the container to --port, and tell what has happened to it; exit code 4 if it has failed',
    )
    .examples(
      'skein explain shop web db --port 5432 --connect',
      'skein explain web a b',
      'skein explain shop web api.stripe.com --port 443',
      'skein explain web 203.0.113.9 api',
    )
    .runs(load, 'explain');
}
