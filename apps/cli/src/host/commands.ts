// Commands for the hosts of a cluster.

import { count, label, repeat, seconds } from '../framework/command-options';
import type { SkeinCommand } from '../framework/skein-command';

export function registerHostCommands(program: SkeinCommand): void {
  const host = program.command('host').description('manage hosts');
  const load = () => import('./host');
  host
    .command('list')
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
    .runs(() => import('./host-drain'), 'drain');
  host
    .command('undrain <host>')
    .description('end a drain, and start the containers that it has refused')
    .examples('skein host undrain h3')
    .runs(() => import('./host-drain'), 'undrain');
  host
    .command('networks <host>')
    .description('list the networks that a host belongs to')
    .examples('skein host networks h1')
    .lists(load, 'networks');
  host
    .command('matrix')
    .description('show which hosts reach each other over the overlay')
    .examples('skein host matrix')
    .lists(() => import('./host-matrix'), 'matrix');
  host
    .command('traffic')
    .description('measure the overlay traffic between hosts')
    .option('--seconds <n>', 'how long to measure; default 2', seconds)
    .examples('skein host traffic', 'skein host traffic --seconds 10 --json')
    .runs(() => import('./host-traffic'), 'traffic');
  registerJoinTokenCommands(host);
}

function registerRoleCommands(host: SkeinCommand): void {
  host
    .command('relay <host>')
    .description('let a host relay between hosts that do not reach each other')
    .option('--off', 'stop relaying')
    .examples('skein host relay h1')
    .runs(() => import('./host'), 'relay');
  const loadKeys = () => import('./host-keys');
  host
    .command('keys')
    .description('list the public keys with which hosts encrypt')
    .examples('skein host keys')
    .lists(loadKeys, 'list');
  host
    .command('rotate-key [hosts...]')
    .description('replace the keys of these hosts, or of all, without losing a packet')
    .option('--wait <seconds>', 'how long to wait for the end; default 60', seconds)
    .examples('skein host rotate-key', 'skein host rotate-key h2')
    .runs(loadKeys, 'rotate');
  for (const [usage, verb, description] of [
    ['<hosts...>', 'promote', 'make hosts managers: start NATS, consensus and the services there'],
    ['<host>', 'demote', 'make a manager a worker, and delete its secrets'],
  ] as const) {
    host
      .command(`${verb} ${usage}`)
      .description(description)
      .option('--wait <seconds>', 'how long to wait for the end; default 120', seconds)
      .examples(`skein host ${verb} ${verb === 'promote' ? 'h2 h3' : 'h2'}`)
      .runs(() => import('./host-role'), verb);
  }
}

function registerJoinTokenCommands(host: SkeinCommand): void {
  const token = host.command('token').description('manage join tokens for new hosts');
  const load = () => import('./host-token');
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
    .description('list join tokens and their remaining uses')
    .examples('skein host token list')
    .lists(load, 'list');
  token
    .command('revoke <token>')
    .description(
      'revoke a join token, by its id or the name of its host; hosts that have joined stay in the cluster',
    )
    .examples('skein host token revoke 4kz0w1qd')
    .runs(load, 'revoke');
}
