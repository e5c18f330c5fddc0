// Commands for the clusters that an administrator's machine uses.

import { Option } from 'commander';
import type { SkeinCommand } from '../framework/skein-command';

interface Options {
  readonly json?: boolean;
}

export function registerContextCommands(program: SkeinCommand): void {
  const context = program.command('context').description('use clusters from another machine');
  const load = () => import('./context');
  const example = 'ssh root@h1 skein context export alice | skein context add prod';
  context
    .command('export <token-name>')
    .description("create a token, and print it with the cluster's addresses and certificate")
    .addOption(
      new Option('--role <role>', 'role of the token')
        .choices(['viewer', 'operator', 'admin'])
        .default('admin'),
    )
    .option('--ttl <duration>', 'how long the token is valid, such as 90d; default: until revoked')
    .examples(example)
    .runs(load, 'exportLogin');
  context
    .command('add <name> [file]')
    .description("add a cluster from the output of 'context export'; default: standard input")
    .option('--replace', 'replace a context of this name')
    .outputOptions()
    .examples(example, 'skein context add staging staging.json')
    .action(async (name: string, file: string | undefined, options: Options) =>
      (await load()).add(name, file, options),
    );
  context
    .command('list')
    .alias('ls')
    .description('list contexts')
    .outputOptions()
    .examples('skein context list')
    .action(async (options: Options) => (await load()).list(options));
  context
    .command('use <name>')
    .description('choose the cluster that commands use')
    .outputOptions()
    .examples('skein context use staging', 'SKEIN_CONTEXT=prod skein host list')
    .action(async (name: string, options: Options) => (await load()).use(name, options));
  context
    .command('delete <name>')
    .aliases(['rm', 'remove'])
    .description('delete a context; its token stays valid until it is revoked')
    .outputOptions()
    .examples('skein context delete staging')
    .action(async (name: string, options: Options) => (await load()).remove(name, options));
}
