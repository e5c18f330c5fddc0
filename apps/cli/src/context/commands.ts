// Commands for the clusters that an administrator's machine uses.

import { repeat } from '../framework/command-options';
import type { SkeinCommand } from '../framework/skein-command';

export function registerContextCommands(program: SkeinCommand): void {
  const context = program.command('context').description('use clusters from another machine');
  const load = () => import('./context');
  const example = 'ssh root@h1 skein context export alice | skein context add prod';
  context
    .command('export <token-name>')
    .description("create a token, and print it with the cluster's addresses and certificate")
    .choiceOption(
      '--role <role>',
      'role of the token; default: admin, or with --network operator',
      ['viewer', 'operator', 'admin'],
    )
    .option('--network <name>', 'limit the token to this network; repeatable', repeat)
    .option('--port <port>', 'with --network: a port that it may publish; repeatable', repeat)
    .option('--ttl <duration>', 'how long the token is valid, such as 90d; default: until revoked')
    .examples(example)
    .runs(load, 'exportLogin');
  context
    .command('add <name> [file]')
    .description("add a cluster from the output of 'context export'; default: standard input")
    .option('--replace', 'replace a context of this name')
    .examples(example, 'skein context add staging staging.json')
    .runsLocally(load, 'add');
  context
    .command('list')
    .alias('ls')
    .description('list contexts')
    .examples('skein context list')
    .runsLocally(load, 'list');
  context
    .command('use <name>')
    .description('choose the cluster that commands use')
    .examples('skein context use staging', 'SKEIN_CONTEXT=prod skein host list')
    .runsLocally(load, 'use');
  context
    .command('delete <name>')
    .aliases(['rm', 'remove'])
    .description('delete a context; its token stays valid until it is revoked')
    .examples('skein context delete staging')
    .runsLocally(load, 'remove');
}
