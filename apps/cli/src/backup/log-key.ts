// Reads the key that encrypts the log of a replica, from a file or from SKEIN_KEY.

import { plainValue } from '@skein/basics';
import { readText } from '@skein/machine';
import { invalidOption } from '../framework/invalid-field';

/**
 * Keys are never command-line arguments, because other users of the machine could read them. They come from a file, from standard input
 * (`-`) or from SKEIN_KEY.
 */
export function keyFrom(file: string | undefined, field: string): string {
  const text = file === undefined ? process.env['SKEIN_KEY'] : readText(file, field);
  const key = plainValue(text ?? '');
  if (/^[A-Za-z0-9+/]{43}=$/.test(key)) return key;
  if (text !== undefined) throw invalidOption(field, 'Invalid key: expected 32 bytes in base64');
  const message = `Provide the key with --${field} FILE or in SKEIN_KEY; create one with: openssl rand -base64 32`;
  throw invalidOption(field, message);
}
