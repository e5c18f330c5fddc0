// The command for this machine's own firewall.

import { repeat } from '../framework/command-options';
import type { SkeinCommand } from '../framework/skein-command';

export function registerFirewallCommands(program: SkeinCommand): void {
  program
    .command('firewall')
    .description("open Skein's ports on this machine")
    .command('open')
    .description("open ports in this machine's ufw, firewalld, iptables and nftables")
    .argument('[ports...]', "ports with their protocol, such as 4789/udp; default: this host's")
    .option(
      '--interface <name>',
      "open them only there; default for the cluster's ports: where the other hosts are; repeatable",
      repeat,
    )
    .option('--dry-run', 'only print the commands')
    .examples(
      'skein firewall open',
      'skein firewall open 4789/udp',
      'skein firewall open 4222/tcp 8480/tcp --dry-run',
    )
    .runsLocally(() => import('./firewall'), 'open');
}
