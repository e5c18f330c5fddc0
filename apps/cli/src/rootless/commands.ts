// The commands with which root lets the users of this machine run rootless containers in networks.

import { repeat } from '../framework/command-options';
import type { SkeinCommand } from '../framework/skein-command';

export function registerRootlessCommands(program: SkeinCommand): void {
  const rootless = program
    .command('rootless')
    .description("let this machine's users run rootless Podman in networks");
  const load = () => import('./rootless');
  rootless
    .command('allow <user>')
    .description("admit a user to networks, and add them to the user's Podman")
    .option('--network <network>', 'a network that the user may join; repeatable', repeat)
    .option('--port <port>', 'a port that the user may publish on all hosts; repeatable', repeat)
    .option('--limit <count>', 'the most containers of the user in each network; default: 32')
    .examples('skein rootless allow alice --network web', 'skein rootless allow alice --port 8443')
    .runsLocally(load, 'allow');
  rootless
    .command('list')
    .alias('ls')
    .description('list the users that this machine admits')
    .examples('skein rootless list')
    .runsLocally(load, 'list');
  rootless
    .command('remove <user>')
    .alias('rm')
    .description("take a user's permissions away, and detach the containers that have used them")
    .option('--network <network>', 'only for this network; repeatable', repeat)
    .option('--port <port>', 'only for this port; repeatable', repeat)
    .examples('skein rootless remove alice', 'skein rootless remove alice --network web')
    .runsLocally(load, 'remove');
}
