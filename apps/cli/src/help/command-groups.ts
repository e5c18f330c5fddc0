// The order and the headings of the commands in the help: everyday commands first, and those for
// developers last. `skein --help` shows the first groups on one screen.

import { Help, type Command } from 'commander';

export const commandGroups: Readonly<Record<string, readonly string[]>> = {
  'Everyday commands:': [
    'compose',
    'network',
    'service',
    'policy',
    'endpoint',
    'device',
    'record',
    'forward',
    'status',
    'top',
    'doctor',
    'help',
  ],
  'Set up a cluster:': ['install', 'init', 'join', 'leave', 'host', 'cluster', 'access', 'context'],
  'Configure from a file:': ['export', 'diff', 'apply'],
  'Look into a problem:': ['problem', 'alert', 'explain', 'flows', 'address', 'events', 'nats'],
  'Try Skein on this machine:': ['demo', 'up', 'down', 'container', 'exec'],
  'Connect runtimes and tools:': [
    'docker',
    'cni',
    'rootless',
    'discovery',
    'attach',
    'detach',
    'completion',
  ],
  'Advanced set-up and the store:': [
    'token',
    'firewall',
    'authority',
    'agent',
    'store',
    'kv',
    'lease',
  ],
  'For developers of Skein:': ['test', 'verify', 'simulate', 'bench', 'sabotage', 'release'],
};

/** How many groups `skein --help` shows. It describes only the commands of the first. */
const groupsInOverview = 5;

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
    formatHelp: overview,
  });
}

/** Returns the text of `skein --help`, which must fit into 24 lines of 80 columns. */
function overview(program: Command, help: Help): string {
  const [everyday = '', ...headings] = Object.keys(commandGroups).slice(0, groupsInOverview);
  const described = help
    .visibleCommands(program)
    .filter((command) => command.helpGroup() === everyday && command.name() !== 'help')
    .map((command) => `  ${command.name().padEnd(10)}${help.subcommandDescription(command)}`);
  const width = Math.max(...headings.map((heading) => heading.length));
  return [
    `Usage: ${help.commandUsage(program)}`,
    program.description(),
    '',
    everyday,
    ...described,
    '',
    ...headings.map((heading) => `${heading.padEnd(width)}  ${commandGroups[heading]?.join(' ')}`),
    '',
    '`skein help all` lists all commands and options. `skein help COMMAND` explains',
    'one command, and `skein help` lists topics such as networks and policies.',
    '',
  ].join('\n');
}
