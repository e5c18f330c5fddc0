// The order and the headings of the commands in `skein --help`: everyday commands first, those for developers last.

import { Help, type Command } from 'commander';

export const commandGroups: Readonly<Record<string, readonly string[]>> = {
  'Everyday commands:': [
    'network',
    'service',
    'policy',
    'endpoint',
    'forward',
    'status',
    'top',
    'doctor',
    'help',
  ],
  'Set up and manage a cluster:': ['init', 'join', 'leave', 'host', 'cluster', 'token', 'context'],
  'Keep the configuration in a file:': ['export', 'diff', 'apply'],
  'Look into a problem:': ['explain', 'flows', 'address', 'events', 'nats'],
  'Try Skein on this machine:': ['demo', 'up', 'down', 'container', 'exec'],
  'Connect runtimes and tools:': ['docker', 'cni', 'discovery', 'attach', 'detach', 'completion'],
  'Advanced set-up and the store:': ['firewall', 'authority', 'agent', 'store', 'kv', 'lease'],
  'For developers of Skein:': ['test', 'verify', 'simulate', 'bench', 'sabotage', 'release'],
};

/** Call it after the commands are defined, or their own help inherits the order. */
export function groupCommands(program: Command): void {
  const order = Object.values(commandGroups).flat();
  const groups = Object.entries(commandGroups);
  for (const command of program.commands) {
    const [heading = 'Other commands:'] =
      groups.find(([, names]) => names.includes(command.name())) ?? [];
    command.helpGroup(heading);
  }
  const rank = (command: Command): number =>
    order.includes(command.name()) ? order.indexOf(command.name()) : order.length;
  program.configureHelp({
    subcommandTerm: (command) => command.name(),
    visibleCommands: (command) =>
      new Help().visibleCommands(command).toSorted((a, b) => rank(a) - rank(b)),
    // Commander orders the groups by its first argument.
    groupItems: (_, visible, groupOf) => new Help().groupItems(visible, visible, groupOf),
  });
}
