// Files of settings in /etc/skein, in a format that systemd and a shell read alike. Pure.

import { SkeinError } from '@skein/errors';

/** Undefined: the file must not have this setting. */
export type Settings = Readonly<Record<string, string | undefined>>;

const nameIn = (line: string): string | undefined => /^\s*(?:export\s+)?(\w+)\s*=/.exec(line)?.[1];

/** Keeps the lines of `existing` that are about other settings, and its comments. */
export function settingsFile(settings: Settings, existing = ''): string {
  const own = Object.entries(settings).flatMap(([name, value]) =>
    value === undefined ? [] : `${name}=${quoted(name, value)}`,
  );
  const others = existing
    .split('\n')
    .filter((line) => line.trim() !== '' && !Object.hasOwn(settings, nameIn(line) ?? ''));
  return [...own, ...others].map((line) => `${line}\n`).join('');
}

/** The last value of each setting, without its quotes. */
export function settingsIn(text: string): Record<string, string> {
  const pairs = text.split('\n').flatMap((line) => {
    const name = nameIn(line);
    const value = line.slice(line.indexOf('=') + 1).trim();
    return name === undefined ? [] : [[name, value.replace(/^(['"])(.*)\1$/, '$2')] as const];
  });
  return Object.fromEntries(pairs);
}

function quoted(name: string, value: string): string {
  if (/^[\w./:,=@%+-]*$/.test(value)) return value;
  if (/^[^'\n\\]*$/.test(value)) return `'${value}'`;
  const message = `Field '${name}': quotes, backslashes and line breaks are not allowed`;
  throw new SkeinError('invalid_request', message, { field: name });
}
