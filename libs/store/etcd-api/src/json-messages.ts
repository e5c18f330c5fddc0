// Requests in JSON as messages. The generated `fromJSON` takes anything: it would round large numbers, skip what is not base64, and
// read "false" as true. etcd keeps all 64 bits and refuses the rest.

import { status } from '@grpc/grpc-js';
import { EtcdError } from './errors';

export interface JsonType {
  fromJSON(json: unknown): unknown;
}

/** An escape, a quote, or a long number. Digits in strings match too, which the quotes tell. */
const tokens = /\\.|"|[-+.\deE]{16,64}/g;
/** A `number` holds every integer of up to 15 digits. */
const longInteger = /^-?\d{16,}$/;
const integer = /^[-+]?\d+$/;
/** In either alphabet, without its padding. */
const base64 = /^(?:[A-Za-z0-9+/]*|[A-Za-z0-9_-]*)$/;
const unknownEnumValue = -1;

/** Throws `INVALID_ARGUMENT`. */
export function messageOf(type: JsonType, body: string): unknown {
  try {
    const json = body === '' ? {} : parsed(body);
    const message = type.fromJSON(json);
    check(json, message, 'the request');
    return message;
  } catch (thrown) {
    const { message } = thrown as Error;
    const text = message.includes('call stack') ? 'the request is nested too deeply' : message;
    throw new EtcdError(status.INVALID_ARGUMENT, text);
  }
}

/** Long integers become strings, which `fromJSON` reads exactly. */
function parsed(body: string): unknown {
  let isInString = false;
  const exact = body.replace(tokens, (text) => {
    if (text === '"') isInString = !isInString;
    return !isInString && longInteger.test(text) ? `"${text}"` : text;
  });
  return JSON.parse(exact, withFieldNames);
}

/** Clients may write `rangeEnd` for the field `range_end`. */
function withFieldNames(_: string, value: unknown): unknown {
  if (!isObject(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [fieldName(name), each]));
}

function fieldName(name: string): string {
  return name.replace(
    /([a-z])([A-Z])(?=[a-z])/g,
    (_, end, start) => `${end}_${start.toLowerCase()}`,
  );
}

/** `read`: what `fromJSON` has made of `json`. It shows the type of the field. */
function check(json: unknown, read: unknown, name: string): void {
  if (json === undefined || json === null) return;
  const expected = expectedInstead(json, read);
  if (expected !== undefined) throw new Error(`${name} must be ${expected}`);
  if (Array.isArray(json)) {
    for (const [at, each] of json.entries()) check(each, (read as unknown[])[at], name);
  } else if (isObject(json) && isObject(read)) {
    for (const [key, each] of Object.entries(read)) {
      check(json[fieldName(key)], each, fieldName(key));
    }
  }
}

function expectedInstead(json: unknown, read: unknown): string | undefined {
  const unless = (isRight: boolean, expected: string) => (isRight ? undefined : expected);
  if (Buffer.isBuffer(read)) return unless(isBase64(json), 'base64');
  if (Array.isArray(read)) return unless(Array.isArray(json), 'a list');
  switch (typeof read) {
    case 'bigint': {
      const isExact = typeof json === 'string' ? integer.test(json) : Number.isSafeInteger(json);
      return unless(isExact && BigInt.asIntN(64, read) === read, 'an integer of 64 bits');
    }
    case 'number':
      return unless(read !== unknownEnumValue, 'one of the values of its enum');
    case 'boolean':
      return unless(typeof json === 'boolean', 'true or false');
    case 'string':
      return unless(typeof json === 'string', 'a string');
    default:
      return unless(isObject(json), 'an object');
  }
}

function isBase64(json: unknown): boolean {
  if (typeof json !== 'string') return false;
  // Tools such as `base64` break their lines.
  const padded = json.replace(/[\r\n]/g, '');
  const digits = padded.length % 4 === 0 ? padded.replace(/==?$/, '') : padded;
  return base64.test(digits) && digits.length % 4 !== 1;
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
