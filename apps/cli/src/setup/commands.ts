// Commands that make this machine a host of a cluster, and undo that.

import { count, repeat } from '../framework/command-options';
import type { SkeinCommand } from '../framework/skein-command';

const withHostOptions = (command: SkeinCommand): SkeinCommand =>
  command
    .option(
      '--address <address|interface>',
      'address at which other hosts reach this one; a new one moves the host',
    )
    .option('--dns-name <name>', 'name by which other hosts reach this one while it is a manager')
    .option('--no-dns-name', 'let them use its address again')
    .option(
      '--other-address <address|name>',
      'of a manager, for hosts that do not reach its first one; repeatable',
      repeat,
    )
    .option('--no-other-address', 'forget them')
    .option('--use-443', "let a manager's gateway answer on port 443 too, while no program has it")
    .option('--no-use-443', 'end that')
    .option(
      '--tunnel-only',
      'reach all other hosts through WireGuard, also those in its own network',
    )
    .option('--no-tunnel-only', 'talk in clear in its own network again')
    .option(
      '--host-id <id>',
      'id of this host, which cannot be changed later; default: its hostname',
    )
    .option(
      '--gossip-port <port>',
      'default: 7946, or a free one, as on a Docker Swarm node',
      count,
    )
    .option(
      '--tunnel-port <port>',
      'first of two for WireGuard; default: 51830, or a free one',
      count,
    )
    .option('--no-firewall-check', 'for a script that opens the firewall afterwards')
    .option('--dry-run', 'only run the checks')
    .outputOptions();

export function registerSetupCommands(program: SkeinCommand): void {
  withHostOptions(program.command('init'))
    .description('create or restore a cluster with this machine as its first manager')
    .option('--store <url>', 'keep the state in an external etcd: etcd://HOST:2379,HOST:2379')
    .option('--nats-port <port>', 'on all managers; default: 4222, or a free one', count)
    .option('--routes-port <port>', 'between NATS servers; default: 6222, or a free one', count)
    .option('--gateway-port <port>', 'on all managers; default: 8480, or a free one', count)
    .option('--vxlan-port <port>', 'on all hosts; default: 4789, or a free one', count)
    .option('--public-address <address>', 'behind 1:1 NAT or forwarded ports: the address outside')
    .option('--encrypted', 'encrypt new networks, also between private addresses')
    .option('--no-encrypted', 'do not encrypt new networks')
    .choiceOption(
      '--layout <layout>',
      "a manager's services in one process, or in one each; default: combined",
      ['combined', 'separate'],
    )
    .option('--manager <id=address>', 'another manager that has moved too; repeatable', repeat)
    .option('--save-recovery-key <file>', 'also add the new recovery key to this file')
    .option('--restore <file>', 'bring back the cluster of this backup, whose managers are lost')
    .option('--recovery-key-file <file>', 'for --restore; - is standard input; default: ask')
    .option(
      '--bump <n>',
      'for --restore: how much to increase the revision; default: at least 17000000',
      count,
    )
    .examples(
      'skein init',
      'skein init --address 192.0.2.1 --dns-name m1.example.com',
      'skein init --restore monday.skein-backup',
    )
    .runsLocally(() => import('./init'), 'init');
  withHostOptions(program.command('join [token]'))
    .description('add this machine to a cluster; the token - is read from standard input')
    .option('--token-file <file>', 'read the token from this file')
    .option('--manager', 'join as a manager; needs a token that was created with --manager')
    .examples(
      'skein join skein1-…',
      'skein join --token-file /run/secrets/skein',
      'skein join --address 192.0.2.12',
    )
    .runsLocally(() => import('./join'), 'join');
  program
    .command('leave')
    .description('remove this machine from its cluster, with its keys and networks')
    .option(
      '--force',
      'also with containers, without an answer of the cluster, or as its only manager',
    )
    .yesOption()
    .examples('skein leave')
    .runsLocally(() => import('./leave'), 'leave');
  program
    .command('worker', { hidden: true })
    .description('run a worker in its container; the image starts it')
    .argument('[options...]', 'for the join with the token in SKEIN_JOIN')
    .option('--check', 'only check the host')
    .allowUnknownOption()
    .examples('skein worker --check')
    .runsLocally(() => import('../worker/worker'), 'worker');
  program
    .command('upkeep', { hidden: true })
    .description('make this host match its role and renew its certificate; systemd runs it')
    .examples('skein upkeep')
    .action(async () => (await import('../upkeep/upkeep')).upkeep());
}
