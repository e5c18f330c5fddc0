// Files of settings in /etc/skein, in a format that systemd and a shell read alike. Pure.

import { SkeinError } from '@skein/errors';
import { settingsIn } from '@skein/machine';

export { settingsIn };

/** Undefined: the file must not have this setting. */
export type Settings = Readonly<Record<string, string | undefined>>;

/** Keeps the lines of `existing` that are about other settings, and its comments. */
export function settingsFile(settings: Settings, existing = ''): string {
  const own = Object.entries(settings).flatMap(([name, value]) =>
    value === undefined ? [] : `${name}=${quoted(name, value)}`,
  );
  const isOwn = (line: string): boolean =>
    Object.keys(settingsIn(line)).some((name) => Object.hasOwn(settings, name));
  const others = existing.split('\n').filter((line) => line.trim() !== '' && !isOwn(line));
  return [...own, ...others].map((line) => `${line}\n`).join('');
}

function quoted(name: string, value: string): string {
  if (/^[\w./:,=@%+-]*$/.test(value)) return value;
  if (/^[^'\n\\]*$/.test(value)) return `'${value}'`;
  const message = `Field '${name}': quotes, backslashes and line breaks are not allowed`;
  throw new SkeinError('invalid_request', message, { field: name });
}
