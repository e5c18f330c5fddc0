// The command for this machine's own firewall. It asks no gateway.

import type { SkeinCommand } from '../framework/skein-command';
import type { OpenOptions } from './firewall';

export function registerFirewallCommands(program: SkeinCommand): void {
  program
    .command('firewall')
    .description("open Skein's ports on this machine")
    .command('open')
    .description("open ports in this machine's ufw, firewalld, iptables and nftables")
    .argument('<ports...>', 'ports with their protocol, such as 4789/udp')
    .option('--dry-run', 'only print the commands')
    .outputOptions()
    .examples('skein firewall open 4789/udp', 'skein firewall open 4222/tcp 8480/tcp --dry-run')
    .action(async (ports: string[], options: OpenOptions) =>
      (await import('./firewall')).open(ports, options),
    );
}
