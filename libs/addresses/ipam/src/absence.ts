// Comparisons that succeed only if none of the given addresses is in use. Addresses allocated together are mostly consecutive, so a few key
// ranges cover them.

import { unchanged } from '@skein/basics';
import type { Compare } from './records';

/** Succeeds only if none of the keys exists. The keys must belong to addresses, whose keys sort like the addresses. */
export function allAbsent(keys: readonly string[]): Compare[] {
  const compares: Compare[] = [];
  let first = '';
  let last = '';
  for (const key of [...keys].sort()) {
    if (first !== '' && isNext(last, key)) {
      last = key;
      continue;
    }
    if (first !== '') compares.push(absentBetween(first, last));
    first = last = key;
  }
  if (first !== '') compares.push(absentBetween(first, last));
  return compares;
}

/** The comparison of an empty range behaves like that of a missing key. */
function absentBetween(first: string, last: string): Compare {
  if (first === last) return unchanged(first, 0);
  return { ...unchanged(first, 0), rangeEnd: `${last}\0` };
}

/** Whether `next` is the address directly after `key`. Both end in the address in hexadecimal. */
function isNext(key: string, next: string): boolean {
  let at = key.length - 1;
  while (key[at] === 'f') at -= 1;
  const digit = Number.parseInt(key[at] ?? '', 16);
  if (Number.isNaN(digit)) return false;
  const zeros = '0'.repeat(key.length - 1 - at);
  return next === `${key.slice(0, at)}${(digit + 1).toString(16)}${zeros}`;
}
