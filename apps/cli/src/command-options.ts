// Parsing of options that many commands have.

import { InvalidArgumentError } from 'commander';

export type Options = Record<string, unknown>;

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

/** `zone=a,edge`. A name without a value matches any value. */
export const hostLabels = (text: string, earlier: Record<string, string> | undefined) => {
  const pairs = commas(text).map((part) => /^([^=]+?)\s*(?:=\s*(.*))?$/.exec(part));
  if (pairs.includes(null))
    throw new InvalidArgumentError('Expected name=value, separated by commas.');
  return { ...earlier, ...Object.fromEntries(pairs.map((pair) => [pair?.[1], pair?.[2] ?? ''])) };
};
