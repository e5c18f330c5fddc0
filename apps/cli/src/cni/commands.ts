// The command that lets container runtimes on this machine use Skein's networks through CNI. It asks no gateway.

import type { SkeinCommand } from '../framework/skein-command';

export function registerCniCommands(program: SkeinCommand): void {
  program
    .command('cni')
    .description('connect containers of Podman, containerd and other CNI runtimes')
    .command('install')
    .description('install the CNI plugin and the configuration for a network on this machine')
    .requiredOption('--network <network>', 'name of the Skein network')
    .option('--name <name>', 'name of the configuration, as runtimes show it; default: the network')
    .option('--bin-dir <folder>', 'folder where the runtime looks for plugins', '/opt/cni/bin')
    .option(
      '--conf-dir <folder>',
      'folder where the runtime looks for configurations',
      '/etc/cni/net.d',
    )
    .option(
      '--calls <folder>',
      "folder for calls to the agent: the agent's setting SKEIN_CNI_DIR",
      '/var/lib/skein-agent/cni',
    )
    .option(
      '--netavark-dir <folder>',
      'also install the plugin for Podman 5 and later, for example into /usr/local/libexec/netavark',
    )
    .option('--dry-run', 'only print what would be done')
    .examples(
      'skein cni install --network web',
      'skein cni install --network web --bin-dir /usr/lib/cni',
    )
    .runsLocally(() => import('./cni'), 'installCni');
}
