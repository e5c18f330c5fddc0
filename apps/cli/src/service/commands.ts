// Commands for services of a network.

import { hostLabels, label, repeat } from '../framework/command-options';
import { oneOf } from '../network/network-options';
import type { SkeinCommand } from '../framework/skein-command';

function withServiceOptions(command: SkeinCommand): SkeinCommand {
  return command
    .option(
      '--affinity <client|none>',
      'send all connections of a client to one backend',
      oneOf(['client', 'none']),
    )
    .option('--prefer-local', "prefer backends on the client's host")
    .option('--no-prefer-local', 'turn --prefer-local off')
    .option(
      '--check <check|none>',
      'health check: tcp:PORT or http:PORT/PATH, optionally with ,interval=2s,timeout=1s,failures=3',
    )
    .option('--reset-on-failure', 'reset the open connections of a backend whose check fails')
    .option('--no-reset-on-failure', 'turn --reset-on-failure off')
    .option('--address', 'with --services auto: give it a service address, even with one backend')
    .option('--no-address', 'with --services auto: give it no service address')
    .option('--label <name=value>', 'set a label; can be repeated', label);
}

export function registerServiceCommands(program: SkeinCommand): void {
  const service = program
    .command('service')
    .description('manage services: DNS names with several endpoints as backends');
  const load = () => import('./service');
  service
    .command('list <network>')
    .description('list services and their backends')
    .examples('skein service list web')
    .lists(load, 'list');
  service
    .command('show <network> <service>')
    .description('show details of a service')
    .examples('skein service show web api')
    .runs(load, 'show');
  withServiceOptions(service.command('create <network> <service>'))
    .alias('declare')
    .description(
      'create a service that exists even without backends; the name declare is deprecated',
    )
    .examples('skein service create web api', 'skein service create web db --check tcp:5432')
    .runs(load, 'declare');
  withServiceOptions(service.command('update <network> <service>'))
    .description('change the options and labels of a service, and keep it until it is deleted')
    .option('--remove-label <name>', 'remove a label; can be repeated', repeat)
    .examples(
      'skein service update web api --affinity client',
      'skein service update web api --check http:8000/health,interval=2s',
    )
    .runs(load, 'update');
  service
    .command('move <network> <service> <host>')
    .description('give a service to another host, without its data')
    .yesOption()
    .examples('skein service move shop-default db h2')
    .runs(() => import('./move'), 'move');
  const loadPorts = () => import('./service-ports');
  service
    .command('publish <network> <service> <ports...>')
    .description('let hosts accept ports for a service, each as [ADDRESS:]PORT[:TARGET][/udp]')
    .option('--hosts <labels>', 'only on hosts with these labels, as name=value,…', hostLabels)
    .examples(
      'skein service publish web api 8080:80',
      'skein service publish web dns 192.0.2.1:53/udp --hosts role=edge',
    )
    .runs(loadPorts, 'publish');
  service
    .command('unpublish <network> <service> <ports...>')
    .description('remove published ports of a service, or all')
    .examples('skein service unpublish web api 8080', 'skein service unpublish web api all')
    .runs(loadPorts, 'unpublish');
  service
    .command('delete <network> <service>')
    .aliases(['rm', 'remove', 'withdraw'])
    .description(
      'delete a service that has no backends, with its ports; the name withdraw is deprecated',
    )
    .yesOption()
    .examples('skein service delete web api --yes')
    .runs(load, 'withdraw');
  program
    .command('forward <network> <target> <ports...>')
    .description('reach a service or a container from this machine, through a local port')
    .summary('reach a service or a container through a local port')
    .addHelpText(
      'after',
      '\nA port is REMOTE, LOCAL:REMOTE, or :REMOTE for any free local port. The command listens\non localhost until you stop it. With --json, it prints one line for each event.',
    )
    .examples('skein forward shop-back db 5432', 'skein forward shop-back db 15432:5432')
    .runs(() => import('../forward/forward'), 'forward');
}
