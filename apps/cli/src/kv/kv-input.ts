// Input of skein kv: the keys that a command names, and text or a transaction as JSON from a file or standard input.

import { SkeinError } from '@skein/errors';
import { decodeText, plainValue } from '@skein/basics';

/** Values are text. Invalid UTF-8 is refused instead of replaced. */
export function valueText(bytes: Uint8Array, name: string): string {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch (cause) {
    const message = `Invalid UTF-8 in ${name}; encode binary data as text, for example with base64`;
    throw new SkeinError('invalid_request', message, { cause });
  }
}

export function parseTransaction(bytes: Uint8Array, file: string | undefined): unknown {
  try {
    return JSON.parse(decodeText(bytes, { fatal: true }));
  } catch (cause) {
    const isEmpty = plainValue(decodeText(bytes)) === '';
    const reason = isEmpty ? 'it is empty' : (cause as Error).message;
    const source = file === undefined || file === '-' ? 'standard input' : `'${file}'`;
    throw new SkeinError('malformed_json', `Invalid JSON in ${source}: ${reason}`, { cause });
  }
}

const exampleCompare = '{"key":"k","target":"version","operator":"=","value":0}';
const examplePut = '{"type":"put","key":"k","value":"v"}';
const exampleRange = '{"type":"range","key":"k"}';

/** Adds an example of the invalid part to the error. */
export function hintOnShape(thrown: unknown): unknown {
  const error = SkeinError.from(thrown);
  if (error.code !== 'invalid_request' && error.code !== 'malformed_json') return thrown;
  const { code, message, field, facts, cause } = error;
  const hint = exampleOf(field?.split('.') ?? []);
  return new SkeinError(code, message, { field, facts: { ...facts, hint }, cause });
}

function exampleOf([part, index]: readonly string[]): string {
  if (part === 'compare' && index !== undefined)
    return `Example of a comparison: ${exampleCompare}`;
  if ((part === 'success' || part === 'failure') && index !== undefined)
    return `Examples of operations: ${examplePut}, ${exampleRange}, {"type":"delete","key":"k"}`;
  const whole = `"compare":[${exampleCompare}],"success":[${examplePut}],"failure":[${exampleRange}]`;
  return `Example of a transaction: {${whole}}`;
}

/** Skein's own state. Services do not expect changes by users. */
export const ownPrefix = '/skein/';

export interface KeySpan {
  readonly key: string;
  readonly prefix?: boolean | undefined;
  readonly rangeEnd?: string | undefined;
}

/** Whether the key, the prefix or the range may include keys of Skein. */
export function hasOwnKeys({ key, prefix, rangeEnd }: KeySpan): boolean {
  if (key.startsWith(ownPrefix)) return true;
  if (prefix === true) return ownPrefix.startsWith(key);
  return rangeEnd !== undefined && key < ownPrefix && rangeEnd > ownPrefix;
}

/** Whether either branch may change keys of Skein. The gateway has not validated it yet. */
export function changesOwnKeys(transaction: unknown): boolean {
  const { success, failure } = Object(transaction) as Record<string, unknown>;
  return [success, failure].flat().some((given) => {
    const operation = Object(given) as KeySpan & { readonly type?: unknown };
    if (operation.type === 'txn') return changesOwnKeys(operation);
    const isWrite = operation.type === 'put' || operation.type === 'delete';
    return isWrite && typeof operation.key === 'string' && hasOwnKeys(operation);
  });
}
