// Parsing of options that many commands have, and the session with the gateway for each command.

import { type Command, InvalidArgumentError } from 'commander';
import type { Session } from './session';

export type Options = Record<string, unknown>;
type Handler = (session: Session, ...rest: never[]) => Promise<void>;

export const repeat = (value: string, earlier: string[] | undefined) => [...(earlier ?? []), value];

export const commas = (text: string): string[] => text.split(',').map((part) => part.trim());

const wholeNumber =
  (expected: string) =>
  (text: string): number => {
    if (!/^\d{1,15}$/.test(text)) throw new InvalidArgumentError(`Expected ${expected}.`);
    return Number(text);
  };

export const count = wholeNumber('a whole number');
export const seconds = wholeNumber('a whole number of seconds, as in 30');
export const milliseconds = wholeNumber('a whole number of milliseconds, as in 5000 for 5 seconds');

export const label = (text: string, earlier: Record<string, string> | undefined) => {
  const at = text.indexOf('=');
  if (at < 1) throw new InvalidArgumentError('Expected name=value.');
  return { ...earlier, [text.slice(0, at)]: text.slice(at + 1) };
};

/** For commands that ask for confirmation. */
export const yes = (command: Command): Command =>
  command.option('-y, --yes', 'do not ask for confirmation; required without a terminal');

/** A command that prints a list. With `--watch` it prints the list again when it changes. */
export function listCommand(
  command: Command,
  load: () => Promise<Handler>,
  examples: readonly string[] = [],
): void {
  command.option('-w, --watch', 'print the list again whenever it changes');
  const watching = async (): Promise<Handler> => {
    const handler = await load();
    return async (session: Session, ...given: unknown[]) => {
      const { watch, ...options } = given.at(-1) as Options;
      const look = (shown: Session): Promise<void> =>
        (handler as (...all: unknown[]) => Promise<void>)(shown, ...given.slice(0, -1), options);
      if (watch !== true) return look(session);
      await (await import('./watch-list')).watchList(session, look);
    };
  };
  withSession(command, watching, examples);
}

/** Adds the common options, and runs the command with a session, its arguments and its options. */
export function withSession(
  command: Command,
  load: () => Promise<Handler>,
  examples: readonly string[] = [],
): void {
  command
    .option('--json', 'print JSON')
    .option('--no-color', 'print without colors')
    .action(async (...given: unknown[]) => {
      const { json, color: _color, ...options } = (given.at(-2) ?? {}) as Options;
      const { openSession } = await import('./session');
      const handler = (await load()) as (...all: unknown[]) => Promise<void>;
      await handler(openSession(json === true), ...given.slice(0, -2), options);
    });
  if (examples.length > 0) {
    command.addHelpText('after', `\nExamples:\n${examples.map((each) => `  ${each}`).join('\n')}`);
  }
}
