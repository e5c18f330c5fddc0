// `skein help`: a topic, a command, the list of topics, or the list of all commands.

import { join } from 'node:path';
import { Help, type Command } from 'commander';
import { commandName, homeFolder } from '@skein/machine';
import { helpTopics, type HelpTopic } from './topics';

const textWidth = 80;

export const tokenNote =
  'Root on a manager and users of a local cluster need no token. Elsewhere, use\n' +
  '`skein context`, or set SKEIN_URL and SKEIN_TOKEN.';

/** What `skein help` prints for these words. Ends as a wrong command line does if they are neither a topic nor a command. */
export function helpText(program: Command, words: readonly string[]): string {
  if (words.length === 0) return `${program.helpInformation()}\n${topicList()}`;
  if (words.join(' ') === 'all') return allCommands(program);
  const topic = helpTopics.find(({ name }) => name === words.join(' '));
  if (topic !== undefined) return topicText(program, topic);
  const command = commandOf(program, words);
  if (command !== undefined) return command.helpInformation();
  return program.error(`error: unknown help topic '${words.join(' ')}'\n${topicList()}`);
}

function allCommands(program: Command): string {
  const help = program.createHelp();
  help.prepareContext({ helpWidth: textWidth });
  // The program's own `formatHelp` writes the overview, so this takes that of Commander.
  return `${Help.prototype.formatHelp.call(help, program, help)}\n${tokenNote}\n`;
}

function topicList(): string {
  const lines = helpTopics.map(({ name, summary }) => `  ${name.padEnd(12)}${summary}`);
  return ['Topics:', ...lines, ''].join('\n');
}

function topicText(program: Command, { text, commands, page }: HelpTopic): string {
  const next = commands.flatMap((line) => {
    const about = commandOf(program, line.split(' '))?.description() ?? '';
    return [`  ${commandName()} ${line}`, `      ${about}`];
  });
  const more = `More: ${join(homeFolder(), page)}\n`;
  return [...text.map(wrapped), `Commands:\n${next.join('\n')}`, more].join('\n\n');
}

/** The command that a line calls. Undefined if a word in the place of a subcommand is not one. */
export function commandOf(program: Command, words: readonly string[]): Command | undefined {
  let command = program;
  for (const word of words) {
    if (command.commands.length === 0) return command;
    const child = command.commands.find((each) => [each.name(), ...each.aliases()].includes(word));
    if (child === undefined) return undefined;
    command = child;
  }
  return command;
}

function wrapped(text: string): string {
  const lines: string[] = [];
  for (const word of text.split(' ')) {
    const last = lines.at(-1);
    if (last === undefined || last.length + 1 + word.length > textWidth) lines.push(word);
    else lines[lines.length - 1] = `${last} ${word}`;
  }
  return lines.join('\n');
}
