// Writes deploy/skein.1 from the tree of commands. It has no date and no version, so that it changes only when a command does.

import { withSubcommands, type CommandHelp, type Parameter } from './command-tree';

const introduction =
  'Skein connects containers on different Linux hosts. They get unique addresses and DNS names, and reach each other over VXLAN. ' +
  'Run `skein init` on the first host, and `skein join` on each other host. ' +
  'Every command takes --help and --yes, and most take --no-color. `skein help` explains the concepts.';

/** `exitCodes` and `environment` are tables of the manual. */
export function manPage(
  { subcommands, parameters, notes }: CommandHelp,
  more: { readonly exitCodes: readonly Parameter[]; readonly environment: readonly Parameter[] },
): string {
  const lines = [
    '.\\" This file is generated. To change it, change the code and run `npm run docs`.',
    '.TH SKEIN 1 "" Skein "Skein manual"',
    '.nh',
    '.ad l',
    '.SH NAME',
    'skein \\- overlay networks for container hosts',
    '.SH SYNOPSIS',
    '.B skein',
    '.I command',
    '[options] [arguments]',
    '.SH DESCRIPTION',
    roff(introduction),
    '.PP',
    roff(notes),
    '.SH OPTIONS',
    ...parameters.flatMap(item),
    '.SH COMMANDS',
    ...subcommands.flatMap(withSubcommands).flatMap(section),
    '.SH ENVIRONMENT',
    ...more.environment.flatMap(item),
    '.SH EXIT STATUS',
    ...more.exitCodes.flatMap(item),
  ];
  return `${lines.join('\n')}\n`;
}

function section({ usage, description, aliases, parameters, notes }: CommandHelp): string[] {
  return [
    `.SS "${roff(usage)}"`,
    roff(description),
    ...aliases.map((alias) => roff(`Alias: ${alias}.`)),
    ...parameters.flatMap(item),
    ...(notes === '' ? [] : ['.PP', '.nf', roff(notes), '.fi']),
  ];
}

const item = ({ term, description }: Parameter): string[] => [
  '.TP',
  `\\fB${roff(term)}\\fR`,
  roff(description),
];

/** Escapes text so that roff prints it unchanged, and a reader can copy commands from it. */
const roff = (text: string): string =>
  text
    .replaceAll('\\', '\\e')
    .replaceAll('-', '\\-')
    .replaceAll("'", '\\(aq')
    .replaceAll('"', '\\(dq')
    .replaceAll('~', '\\(ti')
    .replaceAll(/`([^`]*)`/g, '\\fB$1\\fR')
    .replaceAll(/^\./gm, '\\&.')
    .replaceAll(/[^\n -~]/gu, (letter) => {
      const code = (letter.codePointAt(0) ?? 0).toString(16).toUpperCase();
      return `\\[u${code.padStart(4, '0')}]`;
    });
