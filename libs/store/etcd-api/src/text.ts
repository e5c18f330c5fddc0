// etcd's keys and lease ids are bytes and numbers; those of Skein's store are text. Keys must be valid UTF-8, but ranges of keys may start
// and end anywhere.

import { search } from '@skein/basics';
import { createHash } from 'node:crypto';
import { isUtf8 } from 'node:buffer';
import { etcdErrors } from './errors';

/** Throws for a key that the store cannot hold. */
export function keyText(key: Buffer): string {
  if (isUtf8(key)) return key.toString();
  throw etcdErrors.keyNotText();
}

/** After all keys that the store can hold: no character is greater. */
const afterAllKeys = '\uffff'.repeat(64);

export interface TextSpan {
  readonly key: string;
  readonly rangeEnd?: string;
}

/** A span without keys. */
const nothing: TextSpan = { key: '\0', rangeEnd: '\0' };

/** `rangeEnd` as in etcd: empty for one key, a zero byte for all keys from `key` on. */
export function spanText(key: Buffer, rangeEnd: Buffer): TextSpan {
  if (rangeEnd.length === 0) return isUtf8(key) ? { key: key.toString() } : nothing;
  const from = boundText(key);
  if (from === undefined) return nothing;
  const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0;
  const end = isOpen ? undefined : boundText(rangeEnd);
  return { key: from, rangeEnd: end ?? afterAllKeys };
}

/** The first valid UTF-8 text that is not before these bytes. `undefined`: all text is before them. */
export function boundText(bytes: Buffer): string | undefined {
  if (isUtf8(bytes)) return bytes.toString();
  let valid = bytes.length - 1;
  while (!isUtf8(bytes.subarray(0, valid))) valid -= 1;
  const next = characterFrom(bytes.subarray(valid));
  const before = [...bytes.subarray(0, valid).toString()];
  if (next !== undefined) return before.join('') + next;
  // No character is at or after the invalid bytes here, so the text continues with the next one before them.
  for (let last = before.pop(); last !== undefined; last = before.pop()) {
    const code = last.codePointAt(0) ?? 0;
    if (code < maxCodePoint) return before.join('') + characterAt(code + 1);
  }
  return undefined;
}

const maxCodePoint = 0x10ffff;

/** Surrogates have no UTF-8 of their own: the next character follows them. */
function characterAt(code: number): string {
  return String.fromCodePoint(code >= 0xd800 && code <= 0xdfff ? 0xe000 : code);
}

/** The first character whose UTF-8 is not before these bytes. UTF-8 keeps the order of code points. */
function characterFrom(bytes: Buffer): string | undefined {
  const code = search(
    0,
    maxCodePoint + 1,
    (at) => Buffer.compare(Buffer.from(characterAt(at)), bytes) < 0,
  );
  return code > maxCodePoint ? undefined : characterAt(code);
}

/** 16 hexadecimal digits, as etcdctl shows a lease. */
export function leaseName(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16).padStart(16, '0');
}

/** Leases that were not granted through this API have other names. They are shown with a number that depends on the name. */
export function leaseNumber(name: string | undefined): bigint {
  if (name === undefined) return 0n;
  if (/^[0-9a-f]{16}$/.test(name)) return BigInt.asIntN(64, BigInt(`0x${name}`));
  return memberNumber(name) >> 1n;
}

/** A number for a name, as for members and clusters, which etcd identifies by 64 bits. */
export function memberNumber(name: string): bigint {
  return createHash('sha256').update(name).digest().readBigUInt64BE();
}
