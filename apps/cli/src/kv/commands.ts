// Commands for the keys of the store.

import { Argument } from 'commander';
import { count, repeat } from '../framework/command-options';
import type { SkeinCommand } from '../framework/skein-command';

export function registerKvCommands(program: SkeinCommand): void {
  const group = program.command('kv').description('read and write the key-value store');
  const load = () => import('../kv/kv');
  const loadHistory = () => import('../kv/kv-history');
  const sortable = ['key', 'version', 'createRevision', 'modRevision', 'value'];
  const levels = ['linearizable', 'lease', 'bounded', 'stale'];
  group
    .command('get <key>')
    .description('get a key or a range of keys')
    .option('--prefix', 'all keys with this prefix')
    .option('--range-end <key>', 'all keys from <key> up to this key, exclusive')
    .option('--limit <n>', 'maximum number of keys', count)
    .option('--revision <revision>', 'read at this revision', count)
    .option('--keys-only', 'print only the keys')
    .option('--count-only', 'print only the number of keys')
    .choiceOption('--sort <by>', 'sort by this field', sortable)
    .choiceOption('--order <order>', 'sort order', ['ascending', 'descending'])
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
    .choiceOption('--consistency <level>', 'consistency of the read', levels)
    .option('--max-staleness <duration>', 'maximum age of the data with --consistency bounded')
    .option('--replica <id>', 'read from this replica instead of the leader')
    .examples(
      'skein kv get /skein/ --prefix --keys-only',
      'skein kv get greeting --revision 12',
      'skein kv get jobs/ --prefix --sort modRevision --order descending --limit 10',
      'skein kv get greeting --replica m2 --consistency stale',
    )
    .runs(load, 'get');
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
    .option('--previous', 'print the previous value')
    .yesOption()
    .examples('skein kv put greeting hello', 'skein kv put leader me --lease l1 --if-revision 0')
    .runs(load, 'put');
  group
    .command('del <key>')
    .alias('rm')
    .description('delete a key or a range of keys')
    .option('--prefix', 'all keys with this prefix')
    .option('--range-end <key>', 'all keys from <key> up to this key, exclusive')
    .option('--previous', 'print the deleted values')
    .yesOption()
    .examples('skein kv del greeting', 'skein kv del jobs/ --prefix --yes')
    .runs(load, 'del');
  group
    .command('txn [file]')
    .description('run a transaction, given as options or as JSON in a file or on standard input')
    .option('--if <comparison>', 'condition, all of them must be true; can be repeated', repeat)
    .option('--then <operation>', 'operation if all conditions are true; can be repeated', repeat)
    .option('--else <operation>', 'operation if a condition is false; can be repeated', repeat)
    .yesOption()
    .examples(
      `skein kv txn --if 'version(k) = 0' --then 'put k v' --else 'get k'`,
      `echo '{"compare":[{"key":"k","target":"version","operator":"=","value":0}],`,
      `  "success":[{"type":"put","key":"k","value":"v"}]}' | skein kv txn`,
    )
    .runs(load, 'txn');
  group
    .command('watch <key>')
    .description('watch a key, or all keys with a prefix, until Ctrl-C')
    .option('--prefix', 'all keys with this prefix')
    .option('--from <revision>', 'start at this revision', count)
    .option('--previous', 'print the previous value too')
    .option('--progress', 'print the current revision while nothing changes')
    .choiceOption('--filter <kind>', 'leave out these events', ['noput', 'nodelete'])
    .examples('skein kv watch jobs/ --prefix', 'skein kv watch greeting --from 1 --json')
    .runs(loadHistory, 'watch');
  group
    .command('history <key>')
    .description('list the revisions of a key, or of all keys with a prefix')
    .option('--prefix', 'all keys with this prefix')
    .option('--from <revision>', 'start at this revision', count)
    .option('--limit <n>', 'maximum number of revisions', count)
    .examples('skein kv history greeting', 'skein kv history jobs/ --prefix --from 100 --limit 20')
    .runs(loadHistory, 'history');
  group
    .command('compact')
    .addArgument(new Argument('<revision>', 'last revision to discard').argParser(count))
    .description('discard the history up to a revision; current values are kept')
    .yesOption()
    .examples('skein kv compact 1000 --yes')
    .runs(load, 'compact');
}
