// Commands that make this machine a host of a cluster, change a host's role, and undo that.

import { Option } from 'commander';
import { count, repeat, seconds } from './command-options';
import type { InitOptions } from './setup/init';
import type { JoinOptions } from './setup/join';
import type { LeaveOptions } from './setup/leave';
import type { SkeinCommand } from './skein-command';

const withHostOptions = (command: SkeinCommand): SkeinCommand =>
  command
    .option(
      '--address <address|interface>',
      'address at which other hosts reach this one; a new one moves the host',
    )
    .option('--dns-name <name>', 'name by which other hosts reach this one while it is a manager')
    .option('--no-dns-name', 'let them use its address again')
    .option(
      '--host-id <id>',
      'id of this host, which cannot be changed later; default: its hostname',
    )
    .option('--gossip-port <port>', 'default: 7946, or 7948 on a Docker Swarm node', count)
    .option('--dry-run', 'only run the checks')
    .outputOptions();

export function registerSetupCommands(program: SkeinCommand): void {
  withHostOptions(program.command('init'))
    .description('create or restore a cluster with this machine as its first manager')
    .option('--store <url>', 'keep the state in an external etcd: etcd://HOST:2379,HOST:2379')
    .option('--public-address <address>', 'behind 1:1 NAT or forwarded ports: the address outside')
    .option('--encrypted', 'encrypt new networks; default: if the address is public')
    .option('--no-encrypted', 'do not encrypt new networks')
    .addOption(
      new Option(
        '--layout <layout>',
        "a manager's services in one process, or in one each; default: combined",
      ).choices(['combined', 'separate']),
    )
    .option('--manager <id=address>', 'another manager that has moved too; repeatable', repeat)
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
    .action(async (options: InitOptions) => (await import('./setup/init')).init(options));
  withHostOptions(program.command('join [token]'))
    .description('add this machine to a cluster; the token - is read from standard input')
    .option('--token-file <file>', 'read the token from this file')
    .option('--manager', 'join as a manager; needs a token that was created with --manager')
    .examples(
      'skein join skein1-…',
      'skein join --token-file /run/secrets/skein',
      'skein join --address 192.0.2.12',
    )
    .action(async (token: string | undefined, options: JoinOptions) =>
      (await import('./setup/join')).join(token, options),
    );
  program
    .command('leave')
    .description('remove this machine from its cluster, with its keys and networks')
    .option(
      '--force',
      'also with containers, without an answer of the cluster, or as its only manager',
    )
    .yesOption()
    .outputOptions()
    .examples('skein leave')
    .action(async (options: LeaveOptions) => (await import('./setup/leave')).leave(options));
  program
    .command('upkeep', { hidden: true })
    .description('make this host match its role and renew its certificate; systemd runs it')
    .examples('skein upkeep')
    .action(async () => (await import('./upkeep/upkeep')).upkeep());
}

export function registerRoleCommands(host: SkeinCommand): void {
  host
    .command('relay <host>')
    .description('let a host relay between hosts that do not reach each other')
    .option('--off', 'stop relaying')
    .examples('skein host relay h1')
    .runs(() => import('./commands/host'), 'relay');
  const loadKeys = () => import('./commands/host-keys');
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
  for (const [verb, description] of [
    ['promote', 'make a host a manager: start NATS, consensus and the services there'],
    ['demote', 'make a manager a worker, and delete its secrets'],
  ] as const) {
    host
      .command(`${verb} <host>`)
      .description(description)
      .option('--wait <seconds>', 'how long to wait for the end; default 120', seconds)
      .examples(`skein host ${verb} h2`)
      .runs(() => import('./commands/host-role'), verb);
  }
}
