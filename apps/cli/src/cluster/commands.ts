// Commands for the managers, their secrets and their backups.

import { commandName } from '@skein/machine';
import { Argument } from 'commander';
import { commas, count, seconds } from '../framework/command-options';
import { withNetworkOptions } from '../network/network-options';
import type { SkeinCommand } from '../framework/skein-command';

const waiting = (command: SkeinCommand): SkeinCommand =>
  command.option('--wait <seconds>', 'how long to wait for the manager to catch up', seconds, 120);

export function registerClusterCommands(program: SkeinCommand): void {
  const group = program.command('cluster').description('manage the managers and their Raft group');
  const load = () => import('./cluster');
  group
    .command('status')
    .description('show the status of the managers, as reported by their leader')
    .option('-w, --watch [seconds]', 'repeat every second, or at this interval')
    .option('--local [replicas]', 'ask each replica for its own status; works without a leader')
    .examples(
      'skein cluster status',
      'skein cluster status --watch',
      'skein cluster status --local m1,m2,m3',
    )
    .runs(load, 'status');
  group
    .command('test')
    .description('send real traffic between the hosts, in temporary networks; needs no containers')
    .option(
      '--hosts <names>',
      'test only these hosts, separated by commas',
      (text, earlier: string[] = []) => [...earlier, ...commas(text).filter(Boolean)],
    )
    .option('--outside <host:port>', 'also test outbound traffic, by connecting to this TCP server')
    .examples('skein cluster test', 'skein cluster test --hosts h1,h2 --outside example.com:443')
    .runs(() => import('./traffic-check'), 'test');
  waiting(group.command('layout'))
    .description("show or change whether each manager's services run in one process")
    .addArgument(
      new Argument('[layout]', 'restart the managers in this layout, one at a time').choices([
        'combined',
        'separate',
      ]),
    )
    .examples('skein cluster layout', 'skein cluster layout separate')
    .runs(() => import('./layout'), 'layout');
  group
    .command('rotate-secrets')
    .description('replace the admin token, or all secrets of the cluster; run it on a manager')
    .option('--all', 'also replace the certificate authority, the keys of NATS and the gossip key')
    .option(
      '--without <hosts>',
      'with --all: do not wait for these workers, separated by commas; they must then join again',
      (text, earlier: string[] = []) => [...earlier, ...commas(text.toLowerCase()).filter(Boolean)],
    )
    .examples('skein cluster rotate-secrets', 'skein cluster rotate-secrets --all')
    .runsLocally(() => import('./rotate-secrets'), 'rotateSecrets');
  group
    .command('renew-authority')
    .description(
      'bring a manager back after the certificate authority has expired; run it on each manager',
    )
    .examples('skein cluster renew-authority')
    .runsLocally(() => import('./renew-authority'), 'renewAuthority');
  group
    .command('adopt <folder>')
    .description(
      "let a cluster of 'skein authority create --manager' look after itself; run it on a manager, with that folder",
    )
    .examples('skein cluster adopt /root/authority')
    .runsLocally(() => import('./adopt'), 'adopt');
  withNetworkOptions(group.command('defaults'))
    .description('show or set the options that new networks get')
    .examples('skein cluster defaults', 'skein cluster defaults --services auto --outbound')
    .runs(() => import('../network/network'), 'defaults');
  group
    .command('members')
    .description('list voters and learners, and how far each has replicated')
    .examples('skein cluster members')
    .runs(load, 'members');
  group
    .command('transfer [member]')
    .description('transfer leadership to this manager, or to the most up-to-date one')
    .examples('skein cluster transfer m2')
    .runs(load, 'transfer');
  memberCommands(group);
  backups(group);
  const alarms = group.command('alarms').description('show and clear alarms of the store');
  alarms
    .command('list', { isDefault: true })
    .description('list active alarms and the size of the store')
    .examples('skein cluster alarms')
    .runs(load, 'alarms');
  alarms
    .command('clear <alarm>')
    .description('clear an alarm: nospace or corrupt; it is raised again if its cause persists')
    .option('--replica <id>', 'replica that the alarm belongs to')
    .examples('skein cluster alarms clear nospace')
    .runs(load, 'clearAlarm');
  group
    .command('quota [size]')
    .description("show or set the maximum size of the store; 'none' removes the limit")
    .examples('skein cluster quota', 'skein cluster quota 2GiB', 'skein cluster quota none')
    .runs(load, 'quota');
}

function memberCommands(group: SkeinCommand): void {
  const load = () => import('./members');
  const add = group
    .command('add <name>')
    .description(
      'add a manager as a learner and promote it to voter once it has caught up; a local cluster also starts it',
    )
    .option('--no-promote', 'do not promote it: it stays a learner');
  waiting(add)
    .examples('skein cluster add m4', 'skein cluster add m4 --no-promote')
    .runs(load, 'add');
  waiting(
    group
      .command('promote <member>')
      .description('promote a learner to voter once it has caught up'),
  )
    .examples('skein cluster promote m4')
    .runs(load, 'promote');
  group
    .command('demote <member>')
    .description('demote a voter to learner')
    .examples('skein cluster demote m2')
    .runs(load, 'demote');
  group
    .command('remove <member>')
    .alias('rm')
    .description('remove a manager; a local cluster also stops its process and deletes its data')
    .yesOption()
    .examples('skein cluster remove m1 --yes')
    .runs(load, 'remove');
}

function backups(group: SkeinCommand): void {
  const load = () => import('./recover');
  group
    .command('backup [file]')
    .description(
      'back up the store to a file, or to standard output with -; the checksum is verified',
    )
    .option('--replica <id>', 'read from this replica; works without a leader')
    .examples('skein cluster backup', 'skein cluster backup monday.skein-backup --replica m2')
    .runs(() => import('../backup/backup'), 'backup');
  group
    .command('backup-schedule')
    .description('show or change how often each manager writes a backup, and how many it keeps')
    .option('--every <duration>', 'time between backups, such as 6h or 1d')
    .option('--keep <n>', 'how many each manager keeps; 0 turns them off', count)
    .examples('skein cluster backup-schedule --every 6h --keep 28')
    .runs(() => import('../backup/backup'), 'schedule');
  group
    .command('recovery-key')
    .description("show which key decrypts the cluster's keys in backups, or make a new one")
    .option('--new', 'make a new key, and print it once')
    .yesOption()
    .examples('skein cluster recovery-key', 'skein cluster recovery-key --new')
    .runs(() => import('../backup/recovery-key'), 'recoveryKey');
  group
    .command('restore <file>')
    .description(
      'restore a backup: on one manager for the whole cluster, into a stopped local cluster, or into the --data-dir of one replica',
    )
    .option('--preview', 'verify the file and show the result without changing anything')
    .option(
      '--reopen',
      'give networks the options, rules and ports of the backup, even those that have been closed since',
    )
    .option(
      '--bump <n>',
      'how much to increase the revision, so that no revision is used twice',
      count,
      1_000_000,
    )
    .option('--data-dir <folder>', 'data directory of a replica on this machine')
    .option('--replica-id <id>', 'id of that replica')
    .option('--members <ids>', 'all managers of the restored cluster, comma-separated')
    .option('--cluster-id <id>', 'id of the restored cluster; default: from the backup')
    .option(
      '--epoch <n>',
      'epoch, the same for all replicas; default: the highest known epoch plus 1',
      count,
    )
    .option('--key-file <file>', 'encrypt the log with this key')
    .outputOptions()
    .yesOption()
    .examples(
      'skein cluster restore monday.skein-backup --preview',
      `${commandName()} down; skein cluster restore monday.skein-backup; ${commandName()} up`,
      'skein cluster restore monday.skein-backup --data-dir /var/lib/skein/m1 --replica-id m1 --members m1,m2,m3',
    )
    .runsLocally(() => import('./restore'), 'restore');
  group
    .command('confirm-restore')
    .description('end the warnings about what a restore or a recovery may have opened again')
    .yesOption()
    .examples('skein cluster confirm-restore')
    .runs(() => import('./confirm-restore'), 'confirmRestore');
  group
    .command('recover <replica>')
    .description(
      'recover from a permanent loss of quorum: make this replica the only voter of a new epoch',
    )
    .option('--preview', 'show the state of the replica and the result without changing anything')
    .option('--force', 'recover even if another replica has more entries or a leader exists')
    .yesOption()
    .examples('skein cluster recover m2 --preview', 'skein cluster recover m2')
    .runs(load, 'recover');
  group
    .command('unlock <replicas...>')
    .description('unlock the encrypted logs of replicas after they have started')
    .option(
      '--key-file <file>',
      'file with the key, - for standard input; default: the key in SKEIN_KEY',
    )
    .examples('skein cluster unlock m1 m2 m3 --key-file /root/skein.key')
    .runs(load, 'unlock');
  group
    .command('rotate-key [replicas...]')
    .description(
      'rotate the data key of the logs; with --new-key-file, replace the key that unlocks them',
    )
    .option('--all', 'all replicas')
    .option('--new-key-file <file>', 'file with the new key that unlocks the logs')
    .yesOption()
    .examples(
      'skein cluster rotate-key --all',
      'openssl rand -base64 32 > /root/new.key; skein cluster rotate-key --all --new-key-file /root/new.key',
    )
    .runs(load, 'rotateKey');
}
