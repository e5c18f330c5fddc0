// Commands that show who can get in, and remove a person.

import { repeat } from '../framework/command-options';
import type { SkeinCommand } from '../framework/skein-command';

export function registerAccessCommands(program: SkeinCommand): void {
  const access = program.command('access').description('see who can get in, and remove a person');
  const load = () => import('./access');
  access
    .command('list')
    .description('list tokens, join tokens, devices, rootless users and NATS credentials')
    .examples('skein access list')
    .lists(load, 'list');
  access
    .command('remove <name>')
    .alias('rm')
    .description('end what a person holds or has created, and name what Skein cannot take back')
    .option(
      '--keep <name>',
      'spare this token or device, by its name or id; can be repeated',
      repeat,
    )
    .option('--dry-run', 'only list what would end')
    .yesOption()
    .examples('skein access remove alice --dry-run', 'skein access remove alice --keep bob')
    .runs(load, 'remove');
}
