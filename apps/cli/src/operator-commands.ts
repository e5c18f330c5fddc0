// Commands for operators: managers, the store and leases.

import { commandName, homeFolder } from '@skein/machine';
import { Argument, Option, type Command } from 'commander';
import type { RestoreOptions } from './commands/restore';
import {
  count,
  withSession,
  listCommand,
  repeat,
  seconds,
  yes,
  type Options,
} from './command-options';

export function registerOperatorCommands(program: Command): void {
  cluster(program);
  kv(program);
  lease(program);
}

const waiting = (command: Command): Command =>
  command.option('--wait <seconds>', 'how long to wait for the manager to catch up', seconds, 120);

function cluster(program: Command): void {
  const group = program.command('cluster').description('manage the managers and their Raft group');
  const load = () => import('./commands/cluster');
  withSession(
    group
      .command('status')
      .description('show the status of the managers, as reported by their leader')
      .option('-w, --watch [seconds]', 'repeat every second, or at this interval')
      .option('--local [replicas]', 'ask each replica for its own status; works without a leader'),
    async () => (await load()).status,
    [
      'skein cluster status',
      'skein cluster status --watch',
      'skein cluster status --local m1,m2,m3',
    ],
  );
  withSession(
    group
      .command('members')
      .description('list voters and learners, and how far each has replicated'),
    async () => (await load()).members,
    ['skein cluster members'],
  );
  withSession(
    group
      .command('transfer [member]')
      .description('transfer leadership to this manager, or to the most up-to-date one'),
    async () => (await load()).transfer,
    ['skein cluster transfer m2'],
  );
  memberCommands(group);
  backups(group);
  const alarms = group.command('alarms').description('show and clear alarms of the store');
  withSession(
    alarms
      .command('list', { isDefault: true })
      .description('list active alarms and the size of the store'),
    async () => (await load()).alarms,
    ['skein cluster alarms'],
  );
  withSession(
    alarms
      .command('clear <alarm>')
      .description('clear an alarm: nospace or corrupt; it is raised again if its cause persists')
      .option('--replica <id>', 'replica that the alarm belongs to'),
    async () => (await load()).clearAlarm,
    ['skein cluster alarms clear nospace'],
  );
  withSession(
    group
      .command('quota [size]')
      .description("show or set the maximum size of the store; 'none' removes the limit"),
    async () => (await load()).quota,
    ['skein cluster quota', 'skein cluster quota 2GiB', 'skein cluster quota none'],
  );
}

function memberCommands(group: Command): void {
  const load = () => import('./commands/members');
  withSession(
    waiting(
      group
        .command('add <name>')
        .description(
          'add a manager as a learner and promote it to voter once it has caught up; a local cluster also starts it',
        )
        .option('--no-promote', 'do not promote it: it stays a learner'),
    ),
    async () => (await load()).add,
    ['skein cluster add m4', 'skein cluster add m4 --no-promote'],
  );
  withSession(
    waiting(
      group
        .command('promote <member>')
        .description('promote a learner to voter once it has caught up'),
    ),
    async () => (await load()).promote,
    ['skein cluster promote m4'],
  );
  withSession(
    group.command('demote <member>').description('demote a voter to learner'),
    async () => (await load()).demote,
    ['skein cluster demote m2'],
  );
  withSession(
    yes(
      group
        .command('remove <member>')
        .alias('rm')
        .description(
          'remove a manager; a local cluster also stops its process and deletes its data',
        ),
    ),
    async () => (await load()).remove,
    ['skein cluster remove m1 --yes'],
  );
}

function backups(group: Command): void {
  const load = () => import('./commands/recover');
  withSession(
    group
      .command('backup [file]')
      .description(
        'back up the store to a file, or to standard output with -; the checksum is verified',
      )
      .option('--replica <id>', 'read from this replica; works without a leader'),
    async () => (await import('./commands/backup')).backup,
    ['skein cluster backup', 'skein cluster backup monday.skein-backup --replica m2'],
  );
  yes(
    group
      .command('restore <file>')
      .description(
        'restore a backup: into the local cluster, which must be stopped, or into the --data-dir of one replica',
      )
      .option('--preview', 'verify the file and show the result without changing anything')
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
      .option('--json', 'print JSON')
      .option('--no-color', 'print without colors'),
  )
    .addHelpText(
      'after',
      `
Examples:
  skein cluster restore monday.skein-backup --preview
  ${commandName()} down; skein cluster restore monday.skein-backup; ${commandName()} up
  skein cluster restore monday.skein-backup --data-dir /var/lib/skein/m1 --replica-id m1 --members m1,m2,m3`,
    )
    .action(async (file: string, { json, color: _color, ...options }: Options) => {
      const { restore } = await import('./commands/restore');
      const home = homeFolder();
      await restore(json === true, home, file, options as unknown as RestoreOptions);
    });
  withSession(
    yes(
      group
        .command('recover <replica>')
        .description(
          'recover from a permanent loss of quorum: make this replica the only voter of a new epoch',
        )
        .option(
          '--preview',
          'show the state of the replica and the result without changing anything',
        )
        .option('--force', 'recover even if another replica has more entries or a leader exists'),
    ),
    async () => (await load()).recover,
    ['skein cluster recover m2 --preview', 'skein cluster recover m2'],
  );
  withSession(
    group
      .command('unlock <replicas...>')
      .description('unlock the encrypted logs of replicas after they have started')
      .option(
        '--key-file <file>',
        'file with the key, - for standard input; default: the key in SKEIN_KEY',
      ),
    async () => (await load()).unlock,
    ['skein cluster unlock m1 m2 m3 --key-file /root/skein.key'],
  );
  withSession(
    yes(
      group
        .command('rotate-key [replicas...]')
        .description(
          'rotate the data key of the logs; with --new-key-file, replace the key that unlocks them',
        )
        .option('--all', 'all replicas')
        .option('--new-key-file <file>', 'file with the new key that unlocks the logs'),
    ),
    async () => (await load()).rotateKey,
    [
      'skein cluster rotate-key --all',
      'openssl rand -base64 32 > /root/new.key; skein cluster rotate-key --all --new-key-file /root/new.key',
    ],
  );
}

function kv(program: Command): void {
  const group = program.command('kv').description('read and write the key-value store');
  const load = () => import('./commands/kv');
  const loadHistory = () => import('./commands/kv-history');
  const sortable = ['key', 'version', 'createRevision', 'modRevision', 'value'];
  const levels = ['linearizable', 'lease', 'bounded', 'stale'];
  withSession(
    group
      .command('get <key>')
      .description('get a key or a range of keys')
      .option('--prefix', 'all keys with this prefix')
      .option('--range-end <key>', 'all keys from <key> up to this key, exclusive')
      .option('--limit <n>', 'maximum number of keys', count)
      .option('--revision <revision>', 'read at this revision', count)
      .option('--keys-only', 'print only the keys')
      .option('--count-only', 'print only the number of keys')
      .addOption(new Option('--sort <by>', 'sort by this field').choices(sortable))
      .addOption(new Option('--order <order>', 'sort order').choices(['ascending', 'descending']))
      .option(
        '--min-mod-revision <revision>',
        'only keys last modified at this revision or later',
        count,
      )
      .option(
        '--max-mod-revision <revision>',
        'only keys last modified at this revision or earlier',
        count,
      )
      .option(
        '--min-create-revision <revision>',
        'only keys created at this revision or later',
        count,
      )
      .option(
        '--max-create-revision <revision>',
        'only keys created at this revision or earlier',
        count,
      )
      .addOption(new Option('--consistency <level>', 'consistency of the read').choices(levels))
      .option('--max-staleness <duration>', 'maximum age of the data with --consistency bounded')
      .option('--replica <id>', 'read from this replica instead of the leader'),
    async () => (await load()).get,
    [
      'skein kv get /skein/ --prefix --keys-only',
      'skein kv get greeting --revision 12',
      'skein kv get jobs/ --prefix --sort modRevision --order descending --limit 10',
      'skein kv get greeting --replica m2 --consistency stale',
    ],
  );
  withSession(
    yes(
      group
        .command('put <key> <value>')
        .description(
          'put a value into a key; with - the value is read from standard input as UTF-8 text',
        )
        .option(
          '--lease <lease>',
          'lease to attach to the key: the key is deleted when the lease expires',
        )
        .option('--keep-lease', 'keep the current lease of the key')
        .option(
          '--if-revision <revision>',
          'write only if the key has this revision; 0: only if it does not exist',
          count,
        )
        .option('--previous', 'print the previous value'),
    ),
    async () => (await load()).put,
    ['skein kv put greeting hello', 'skein kv put leader me --lease l1 --if-revision 0'],
  );
  withSession(
    yes(
      group
        .command('del <key>')
        .alias('rm')
        .description('delete a key or a range of keys')
        .option('--prefix', 'all keys with this prefix')
        .option('--range-end <key>', 'all keys from <key> up to this key, exclusive')
        .option('--previous', 'print the deleted values'),
    ),
    async () => (await load()).del,
    ['skein kv del greeting', 'skein kv del jobs/ --prefix --yes'],
  );
  withSession(
    group
      .command('txn [file]')
      .description('run a transaction, given as options or as JSON in a file or on standard input')
      .option('--if <comparison>', 'condition, all of them must be true; can be repeated', repeat)
      .option('--then <operation>', 'operation if all conditions are true; can be repeated', repeat)
      .option('--else <operation>', 'operation if a condition is false; can be repeated', repeat),
    async () => (await load()).txn,
    [
      `skein kv txn --if 'version(k) = 0' --then 'put k v' --else 'get k'`,
      `echo '{"compare":[{"key":"k","target":"version","operator":"=","value":0}],`,
      `  "success":[{"type":"put","key":"k","value":"v"}]}' | skein kv txn`,
    ],
  );
  withSession(
    group
      .command('watch <key>')
      .description('watch a key, or all keys with a prefix, until Ctrl-C')
      .option('--prefix', 'all keys with this prefix')
      .option('--from <revision>', 'start at this revision', count)
      .option('--previous', 'print the previous value too')
      .option('--progress', 'print the current revision while nothing changes')
      .addOption(
        new Option('--filter <kind>', 'leave out these events').choices(['noput', 'nodelete']),
      ),
    async () => (await loadHistory()).watch,
    ['skein kv watch jobs/ --prefix', 'skein kv watch greeting --from 1 --json'],
  );
  withSession(
    group
      .command('history <key>')
      .description('list the revisions of a key, or of all keys with a prefix')
      .option('--prefix', 'all keys with this prefix')
      .option('--from <revision>', 'start at this revision', count)
      .option('--limit <n>', 'maximum number of revisions', count),
    async () => (await loadHistory()).history,
    ['skein kv history greeting', 'skein kv history jobs/ --prefix --from 100 --limit 20'],
  );
  withSession(
    yes(
      group
        .command('compact')
        .addArgument(new Argument('<revision>', 'last revision to discard').argParser(count))
        .description('discard the history up to a revision; current values are kept'),
    ),
    async () => (await load()).compact,
    ['skein kv compact 1000 --yes'],
  );
}

function lease(program: Command): void {
  const group = program
    .command('lease')
    .description('manage leases: keys that are deleted unless their lease is renewed');
  const load = () => import('./commands/lease');
  withSession(
    group
      .command('grant <ttl>')
      .description(
        'create a lease with a time-to-live such as 30s, 5m or 2h; a plain number is in seconds',
      )
      .option('--name <name>', 'name of the lease; default: chosen by the store'),
    async () => (await load()).grant,
    ['skein lease grant 60s', 'skein lease grant 5m --name worker-7'],
  );
  listCommand(
    group.command('list').alias('ls').description('list leases and their remaining time'),
    async () => (await load()).list,
    ['skein lease list'],
  );
  withSession(
    group
      .command('show <lease>')
      .description('show the remaining time of a lease')
      .option('--keys', 'also list the keys attached to it'),
    async () => (await load()).show,
    ['skein lease show worker-7 --keys'],
  );
  withSession(
    group
      .command('keep-alive <lease>')
      .description('renew a lease until Ctrl-C')
      .option('--once', 'renew it once and exit'),
    async () => (await load()).keepAlive,
    ['skein lease keep-alive worker-7'],
  );
  withSession(
    group
      .command('revoke <lease>')
      .alias('rm')
      .description('revoke a lease and delete the keys attached to it'),
    async () => (await load()).revoke,
    ['skein lease revoke worker-7'],
  );
}
