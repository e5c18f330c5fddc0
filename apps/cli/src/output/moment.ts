// Parses times in the forms that users type, and returns a revision or a time with its offset for the gateway. A time of day means the most
// recent one. Dates without an offset are in this machine's time zone.

import { SkeinError } from '@skein/errors';
import { plainValue } from '@skein/basics';
import { parseDuration } from '@skein/cli-output';

const dayMs = 86_400_000;

/** `42`, `14:32`, `14:32:10`, `2026-11-22 18:30`, RFC 3339, or `10m ago`. Throws `invalid_request`. */
export function parseMoment(text: string, now: number): string {
  const wanted = plainValue(text);
  if (/^\d{1,15}$/.test(wanted)) return wanted;
  const ago = /^(\S+) ago$/.exec(wanted)?.[1];
  if (ago !== undefined) return new Date(now - parseDuration(ago, 'at')).toISOString();
  const clock = /^(\d{1,2}):(\d{2})(?::(\d{2}))?$/.exec(wanted);
  const parts = clock?.slice(1).map((part) => Number(part ?? 0));
  if (parts !== undefined) return latest(parts, now);
  const parsed = /^\d{4}-\d{2}-\d{2}/.test(wanted) ? new Date(wanted.replace(' ', 'T')) : undefined;
  if (parsed !== undefined && !Number.isNaN(parsed.getTime()) && isRealDate(wanted))
    return parsed.toISOString();
  throw invalidMoment(text);
}

/** Whether the text begins with a date that exists. JavaScript takes February 30 for March 2. */
export function isRealDate(text: string): boolean {
  const date = text.slice(0, 10);
  return new Date(date).toJSON()?.startsWith(date) === true;
}

function latest([hours = 0, minutes = 0, seconds = 0]: readonly number[], now: number): string {
  if (hours > 23 || minutes > 59 || seconds > 59) {
    throw invalidMoment([hours, minutes, seconds].join(':'));
  }
  const today = new Date(now).setHours(hours, minutes, seconds, 0);
  if (today <= now) return new Date(today).toISOString();
  return new Date(new Date(now - dayMs).setHours(hours, minutes, seconds, 0)).toISOString();
}

function invalidMoment(text: string): SkeinError {
  const message = `Invalid time '${text}'; expected for example 14:32, '10m ago', 2026-11-22T18:30:00Z or a revision`;
  return new SkeinError('invalid_request', message, { field: 'at' });
}

/** For an option such as `--ttl`, which may be absent. */
export function optionalDuration(text: string | undefined, field: string): number | undefined {
  return text === undefined ? undefined : parseDuration(text, field);
}
