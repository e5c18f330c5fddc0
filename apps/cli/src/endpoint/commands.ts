// Commands that attach, show and detach endpoints.

import { label, milliseconds, repeat } from '../framework/command-options';
import type { SkeinCommand } from '../framework/skein-command';

export function registerEndpointCommands(program: SkeinCommand): void {
  const endpoint = program.command('endpoint').description('manage endpoints');
  const load = () => import('./endpoint');
  const allowHelp = 'let it also send from a floating address or a prefix; can be repeated';
  const attach = (command: SkeinCommand): SkeinCommand =>
    command
      .description('attach an endpoint to a network')
      .requiredOption('--host <host>', 'host that the endpoint is on')
      .option('--name <name>', 'name of the endpoint; default: derived from its id')
      .option('--netns <path>', 'network namespace on that host to create the interface in')
      .option('--interface <name>', 'name of the interface in the namespace')
      .option('--address <address>', 'static address; can be repeated', repeat)
      .option(
        '--family <ipv4|ipv6>',
        'allocate addresses of this family only; can be repeated',
        repeat,
      )
      .option('--allow-address <address|prefix>', allowHelp, repeat)
      .option('--mac <mac>', 'static MAC address')
      .option('--alias <name>', 'additional DNS name; can be repeated', repeat)
      .option('--service <name>', 'service to join as a backend')
      .option('--label <name=value>', 'set a label; can be repeated', label)
      .option('--wait <ms>', 'how long to wait until all hosts have programmed it', milliseconds)
      .examples(
        'skein attach web --host h1 --name a --netns /run/netns/a',
        'skein attach web --host h2 --address 10.1.0.20',
      )
      .runs(load, 'attach');
  const detach = (command: SkeinCommand): SkeinCommand =>
    command
      .yesOption()
      .option('--wait <ms>', 'how long to wait until all hosts have removed it', milliseconds)
      .runs(load, 'detach');

  attach(endpoint.command('create <network>'));
  endpoint
    .command('list [network]')
    .description('list endpoints of one network, or of all')
    .option('--stopped', 'list those that hosts keep for stopped containers instead')
    .examples('skein endpoint list web', 'skein endpoint list --stopped')
    .lists(load, 'list');
  endpoint
    .command('show <network> <endpoint>')
    .description('show details of an endpoint')
    .examples('skein endpoint show web a')
    .runs(load, 'show');
  endpoint
    .command('update <network> <endpoint>')
    .description('replace the further addresses that an endpoint may send from')
    .option('--allow-address <address|prefix>', allowHelp, repeat)
    .option('--no-allow-address', 'allow only its own addresses')
    .option('--wait <ms>', 'how long to wait until all hosts have programmed it', milliseconds)
    .examples('skein endpoint update web a --allow-address 10.1.0.100')
    .runs(load, 'update');
  detach(endpoint.command('delete <network> <endpoint>'))
    .aliases(['rm', 'remove'])
    .description('detach an endpoint and release its addresses')
    .examples('skein endpoint delete web a --yes');
  attach(program.command('attach <network>'));
  detach(program.command('detach <network> <endpoint>'))
    .description('detach an endpoint from a network')
    .examples('skein detach web a --yes');
}
