// Commands for the hosts of a cluster.

import { label, repeat, seconds } from './command-options';
import { registerJoinCommands } from './join-commands';
import { registerRoleCommands } from './setup-commands';
import type { SkeinCommand } from './skein-command';

export function registerHostCommands(program: SkeinCommand): void {
  const host = program.command('host').description('manage hosts');
  const load = () => import('./commands/host');
  host
    .command('list')
    .alias('ls')
    .description('list hosts')
    .addHelpText(
      'after',
      '\nColumns:\n  programmed  the last revision of the store that the host has applied\n  repairs     how often it has undone changes of other programs in its kernel',
    )
    .examples('skein host list')
    .lists(load, 'list');
  host
    .command('show <host>')
    .description('show details of a host')
    .examples('skein host show h1')
    .runs(load, 'show');
  host
    .command('update <host>')
    .description('change the trusted labels of a host, which it cannot set itself')
    .option('--label <name=value>', 'set a trusted label; can be repeated', label)
    .option('--remove-label <name>', 'remove a trusted label; can be repeated', repeat)
    .examples('skein host update h1 --label zone=a', 'skein host update h1 --remove-label zone')
    .runs(load, 'update');
  registerRoleCommands(host);
  host
    .command('remove <host>')
    .aliases(['rm', 'delete'])
    .description(
      'remove a host that is down, with its endpoints; lists them and asks for confirmation',
    )
    .option('--dry-run', 'only list what would be removed')
    .yesOption()
    .examples('skein host remove h3 --dry-run', 'skein host remove h3 --yes')
    .runs(load, 'remove');
  host
    .command('readmit <host>')
    .description('allow a removed host to register again without a reboot')
    .examples('skein host readmit h3')
    .runs(load, 'readmit');
  host
    .command('drain <host>')
    .description('stop placing new endpoints on a host, and list those it has')
    .option(
      '--traffic',
      'also take its backends out of services and proxies, unless they are the last ones, and wait for their connections',
    )
    .option('--timeout <duration>', 'with --traffic: how long to wait; default 2m')
    .examples('skein host drain h3', 'skein host drain h3 --traffic --timeout 10m')
    .runs(() => import('./commands/host-drain'), 'drain');
  host
    .command('undrain <host>')
    .description('end a drain, and start the containers that it has refused')
    .examples('skein host undrain h3')
    .runs(() => import('./commands/host-drain'), 'undrain');
  host
    .command('networks <host>')
    .description('list the networks that a host has endpoints on')
    .examples('skein host networks h1')
    .lists(load, 'networks');
  host
    .command('matrix')
    .description('show which hosts reach each other over the overlay')
    .examples('skein host matrix')
    .lists(() => import('./commands/host-matrix'), 'matrix');
  host
    .command('traffic')
    .description('measure the overlay traffic between hosts')
    .option('--seconds <n>', 'how long to measure; default 2', seconds)
    .examples('skein host traffic', 'skein host traffic --seconds 10 --json')
    .runs(() => import('./commands/host-traffic'), 'traffic');
  registerJoinCommands(program, host);
}
