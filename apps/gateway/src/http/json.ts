// Parses JSON request bodies. An empty body counts as absent.

import { SkeinError } from '@skein/contracts';
import { decodeText } from '@skein/basics';

/** Far more than any request needs, and far less than the stack of a schema holds. */
const maxDepth = 64;

/** Takes a file as editors leave it, since clients such as curl send one unchanged. */
export function parseJson(bytes: Uint8Array): unknown {
  const text = textOf(bytes).trim();
  if (text === '') return undefined;
  let body: unknown;
  try {
    body = JSON.parse(text);
  } catch (cause) {
    const message = `Request body is not valid JSON: ${(cause as Error).message}`;
    throw new SkeinError('malformed_json', message, { cause });
  }
  check(body, 1);
  return body;
}

function textOf(bytes: Uint8Array): string {
  try {
    return decodeText(bytes, { fatal: true });
  } catch (cause) {
    const message = 'Request body is not UTF-8; convert it, for example with iconv';
    throw new SkeinError('malformed_json', message, { cause });
  }
}

function check(value: unknown, depth: number): void {
  if (typeof value !== 'object' || value === null) return;
  if (depth > maxDepth) {
    const message = `Request body is nested more than ${maxDepth} levels deep`;
    throw new SkeinError('invalid_request', message);
  }
  // It could change an object's prototype.
  if (Object.hasOwn(value, '__proto__')) {
    throw new SkeinError('malformed_json', "Request body contains the forbidden name '__proto__'");
  }
  for (const each of Object.values(value)) check(each, depth + 1);
}
