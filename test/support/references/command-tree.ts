// What `--help` says about each command, as data for the reference and the man page.

import { Help, type Command } from 'commander';
import { homeFolder, stateFolder } from '@skein/machine';
import { ignoredYesText } from '../../../apps/cli/src/framework/skein-command';

export interface Parameter {
  readonly term: string;
  readonly description: string;
}

export interface CommandHelp {
  /** With the names of its parents: `skein network create`. */
  readonly name: string;
  readonly usage: string;
  readonly description: string;
  readonly aliases: readonly string[];
  /** The heading under which `skein help all` lists it. */
  readonly group: string;
  /** Arguments, then options. */
  readonly parameters: readonly Parameter[];
  /** Examples and notes, with the line breaks of the help. */
  readonly notes: string;
  readonly subcommands: readonly CommandHelp[];
}

/** Nearly all commands have these, so the introduction explains them once. */
const commonOptions = ['--help', '--no-color'];

export function commandTree(command: Command, parents: readonly string[] = []): CommandHelp {
  const help = Object.assign(new Help(), command.configureHelp());
  const path = [...parents, command.name()];
  const options = help
    .visibleOptions(command)
    .filter(({ long = '' }) => !commonOptions.includes(long))
    .filter(({ description }) => description !== ignoredYesText);
  return {
    name: path.join(' '),
    usage: `${path.join(' ')} ${command.usage()}`,
    description: sentence(command.description()),
    aliases: command.aliases(),
    group: command.helpGroup().replace(/:$/, ''),
    parameters: [
      ...help.visibleArguments(command).map((each) => ({
        term: help.argumentTerm(each),
        description: asInstalled(help.argumentDescription(each)),
      })),
      ...options.map((each) => ({
        term: help.optionTerm(each),
        description: asInstalled(help.optionDescription(each)),
      })),
    ],
    notes: asInstalled(notesOf(command)),
    subcommands: help
      .visibleCommands(command)
      // Commander adds a subcommand `help` of its own.
      .filter((each) => command.commands.includes(each))
      .map((each) => commandTree(each, path)),
  };
}

/** A command, followed by all that are below it. */
export const withSubcommands = (command: CommandHelp): CommandHelp[] => [
  command,
  ...command.subcommands.flatMap(withSubcommands),
];

function notesOf(command: Command): string {
  let printed = '';
  command.configureOutput({ writeOut: (text) => (printed += text), getOutHasColors: () => false });
  command.outputHelp();
  return printed.slice(command.helpInformation().length).trim();
}

function sentence(description: string): string {
  const text = asInstalled(description);
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}${text.endsWith('.') ? '' : '.'}`;
}

/** In a clone the help names the clone's launcher and folder. The references describe an installed package. */
const asInstalled = (text: string): string =>
  text
    .replaceAll(stateFolder(homeFolder()), '~/.local/state/skein')
    .replaceAll('./skein ', 'skein ');
