// Commands for the choice between Skein's managers and an external etcd.

import type { SkeinCommand } from '../framework/skein-command';

export function registerStoreCommands(program: SkeinCommand): void {
  const group = program
    .command('store')
    .description("move the state between Skein's managers and an external etcd");
  group
    .command('copy')
    .description(
      'copy all keys and leases, and check that both stores are equal; a local cluster also changes to the new store',
    )
    .requiredOption('--from <store>', "'managers', or the address of an etcd")
    .requiredOption(
      '--to <store>',
      "'managers', or the address of an etcd; 'etcd': three members in the local cluster",
    )
    .option('--preview', 'check both stores and show the content without changing anything')
    .yesOption()
    .examples(
      'skein store copy --from managers --to etcd',
      'skein store copy --from managers --to etcd://10.0.0.1:2379,10.0.0.2:2379 --preview',
      'skein store copy --from etcd://10.0.0.1:2379 --to managers',
    )
    .runs(() => import('./copy'), 'copy');
}
