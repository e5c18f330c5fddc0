// Writes docs/reference/cli.md from the tree of commands.

import { withSubcommands, type CommandHelp } from './command-tree';
import { codeBlock, generatedNote, page, prose, table } from './markdown';

export function cliReference({ subcommands, parameters, notes }: CommandHelp): string {
  const groups = [...new Set(subcommands.map(({ group }) => group))];
  const linksOf = (group: string): string =>
    subcommands
      .filter((each) => each.group === group)
      .map(({ name }) => `[${name.replace('skein ', '')}](#${name.replaceAll(' ', '-')})`)
      .join(', ');
  return page([
    '# Command line',
    'This page lists every command of `skein`. `--help` after a command prints the same text, and so does `man skein`. ' +
      'All commands take `--yes`, and most take `--no-color`. See also the [exit codes](errors.md) and the [environment variables](configuration.md#the-command-line).',
    notes.replaceAll('\n', ' '),
    table(
      ['purpose', 'commands'],
      groups.map((group) => [group, linksOf(group)]),
    ),
    parameterTable(parameters),
    generatedNote,
    ...subcommands.flatMap(withSubcommands).flatMap(section),
  ]);
}

function section(command: CommandHelp): string[] {
  const { name, description, aliases, usage, parameters, notes, subcommands } = command;
  const otherNames = aliases.map((alias) => ` Alias: \`${alias}\`.`).join('');
  return [
    `${name.split(' ').length > 2 ? '###' : '##'} ${name}`,
    prose(description) + otherNames,
    subcommands.length > 0 ? '' : codeBlock('text', usage),
    parameterTable(parameters),
    codeBlock('text', notes),
  ];
}

const parameterTable = (parameters: CommandHelp['parameters']): string =>
  table(
    ['option or argument', 'meaning'],
    parameters.map(({ term, description }) => [`\`${term}\``, description]),
  );
