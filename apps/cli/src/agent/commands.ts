// Commands that install and uninstall the agent on this machine. They do not use the gateway.

import { count, label } from '../framework/command-options';
import type { SkeinCommand } from '../framework/skein-command';

const common = (command: SkeinCommand): SkeinCommand =>
  command
    .option('--dry-run', 'only print what would be done')
    .option(
      '--root <folder>',
      'install into this root folder; in a folder other than / nothing is started',
      '/',
    );

export function registerAgentCommands(program: SkeinCommand): void {
  const agent = program
    .command('agent')
    .description('install or uninstall the agent on this machine');
  const install = agent
    .command('install')
    .description('install and start the agent, and wait until this machine is up as a host')
    .requiredOption('--host-id <id>', 'id of the host; it cannot be changed later')
    .requiredOption('--vtep <address>', 'address of the host on the underlay network')
    .requiredOption('--nats <urls>', 'NATS servers, comma-separated')
    .requiredOption('--creds <file>', 'file join.creds from `skein authority create`')
    .option('--ca <file>', 'file ca.pem from `skein authority create`, if the NATS servers use TLS')
    .option(
      '--settings <file>',
      'file agent.env from `skein authority create`: it holds the gossip encryption key',
    )
    .option('--token <token>', 'join token; not needed if this host has joined before')
    .option(
      '--gossip-port <port>',
      'port for gossip, if 7946 is in use, as on a Docker Swarm node',
      count,
    )
    .option('--label <name=value>', 'set a label of the host; can be repeated', label)
    .option('--no-docker', 'install without the Docker plugin')
    .option('--replace', 'overwrite existing files that were not written by an installation')
    .option('--no-start', 'do not start the agent');
  common(install)
    .examples(
      'skein agent install --host-id h4 --vtep 192.0.2.4 --nats nats://nats-1.example:4222 \\',
      '  --creds join.creds --ca ca.pem --settings agent.env --token skein-join-…',
      'skein agent install … --dry-run',
      'skein agent install … --root /mnt/image',
    )
    .runsLocally(() => import('./agent'), 'install');
  const uninstall = agent
    .command('uninstall')
    .description('uninstall the agent and list what is left')
    .option('--purge', "also delete the host's identity and the state of its Docker plugin");
  common(uninstall)
    .examples('skein agent uninstall --dry-run', 'skein agent uninstall')
    .runsLocally(() => import('./agent'), 'uninstall');
  agent
    .command('withdraw', { hidden: true })
    .description("take Docker's containers on this host out of their services; systemd runs it")
    .option('--folder <path>', "the agent's folder")
    .option('--host', 'during a shutdown: all containers, and the published ports')
    .option('--container <id>', 'only this container, which is about to be stopped')
    .examples('skein agent withdraw')
    .action(async (given: { folder?: string; host?: boolean; container?: string }) =>
      (await import('./agent-withdraw')).withdraw(given),
    );
}
