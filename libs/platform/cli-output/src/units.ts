// Formats and parses sizes in powers of 1024, and durations with their unit.

import { SkeinError } from '@skein/errors';
import { plainValue } from '@skein/basics';
import bytes from 'bytes';
import milliseconds, { type Unit } from 'ms';

const unitMs = (unit: string): number => milliseconds(`1${unit as Unit}`);

export function formatBytes(size: number): string {
  const [amount, unit = ''] = String(bytes(size, { decimalPlaces: 9, unitSeparator: ' ' })).split(
    ' ',
  );
  const decimals = unit === 'B' || Number(amount) >= 100 ? 0 : 1;
  return `${Number(amount).toFixed(decimals)} ${unit.replace(/(?<=.)B/, 'iB')}`;
}

/** `512`, `64KiB`, `2GiB`, `2g`: always powers of 1024. Throws `invalid_request`. */
export function parseBytes(text: string, field: string): number {
  const found = /^(\d+(?:\.\d+)?)\s*(?:([kmgt])(?:i?b)?|b)?$/i.exec(plainValue(text));
  const size = Math.round(Number(found?.[1]) * Number(bytes(`1${found?.[2] ?? ''}b`)));
  if (Number.isSafeInteger(size)) return size;
  const message = `Invalid size '${text}'; expected for example 512, 64MiB or 2GiB`;
  throw new SkeinError('invalid_request', message, { field });
}

/** `1500ms`, `30s`, `5m`, `12h`, `2d`. A plain number is in seconds. Returns milliseconds. Throws `invalid_request`. */
export function parseDuration(text: string, field: string): number {
  const found = /^(\d+(?:\.\d+)?)\s*(ms|s|m|h|d)?$/.exec(plainValue(text).toLowerCase());
  const ms = Math.round(Number(found?.[1]) * unitMs(found?.[2] ?? 's'));
  if (Number.isSafeInteger(ms)) return ms;
  const forms =
    'expected a number with ms, s, m, h or d, such as 500ms, 30s or 12h; a plain number is in seconds';
  throw new SkeinError('invalid_request', `Invalid duration '${text}': ${forms}`, { field });
}

/** `1 key`, `2 keys`. */
export function counted(count: number, noun: string, plural = `${noun}s`): string {
  return `${count} ${count === 1 ? noun : plural}`;
}

/** Text for a predicate that is true of all items. */
export function all(count: number, predicate: { one: string; many: string }): string {
  if (count === 0) return 'there are none';
  return count === 1 ? `the only one ${predicate.one}` : `all ${count} ${predicate.many}`;
}

export function formatDuration(ms: number): string {
  if (ms < 1_000) return `${Math.round(ms)} ms`;
  if (ms < 120_000) return `${(ms / 1_000).toFixed(1).replace(/\.0$/, '')} s`;
  if (ms < 7_200_000) return `${Math.round(ms / 60_000)} min`;
  return `${Math.round(ms / 3_600_000)} h`;
}

/** Returns the text that `parseDuration` reads, in the largest unit that is exact. */
export function durationText(ms: number): string {
  const unit = ['d', 'h', 'm', 's'].find((name) => ms % unitMs(name) === 0) ?? 'ms';
  return `${ms / unitMs(unit)}${unit}`;
}
