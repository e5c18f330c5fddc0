// Parsing of options that many commands have.

import { SkeinError } from '@skein/errors';
import { InvalidArgumentError } from 'commander';

export type Options = Record<string, unknown>;

export const repeat = (value: string, earlier: string[] | false | undefined) => [
  ...(earlier || []),
  value,
];

export const commas = (text: string): string[] => text.split(',').map((part) => part.trim());

/** Names that are separated by commas, given by repeating the option, or both. */
export const commaList = (text: string, earlier: readonly string[] = []): string[] => [
  ...earlier,
  ...commas(text),
];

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

/** `zone=a,edge`. A name alone matches any value. `zone=` is refused, since it is often a variable that was not set. */
export const hostLabels = (text: string, earlier: Record<string, string> | undefined) => {
  const labels = new Map(Object.entries(earlier ?? {}));
  for (const part of commas(text)) {
    const [, name, value = ''] = /^([^=]+?)\s*(?:=\s*(.+))?$/.exec(part) ?? [];
    if (name === undefined)
      throw new InvalidArgumentError('Expected name=value or a name, separated by commas.');
    if ((labels.get(name) ?? value) !== value)
      throw new InvalidArgumentError(`A host has only one value for ${name}.`);
    labels.set(name, value);
  }
  return Object.fromEntries(labels);
};

/** `--label` and `--remove-label` as the labels of a PATCH, where null removes one. */
export function labelChanges(flags: {
  readonly label?: Record<string, string> | undefined;
  readonly removeLabel?: string[] | undefined;
}): Record<string, string | null> {
  const { label: set = {}, removeLabel: removed = [] } = flags;
  const both = removed.find((name) => Object.hasOwn(set, name));
  if (both !== undefined) {
    throw new SkeinError('invalid_request', `The label ${both} cannot be both set and removed`);
  }
  return { ...set, ...Object.fromEntries(removed.map((name) => [name, null])) };
}
