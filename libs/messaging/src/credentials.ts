// Credentials of a NATS user: a user JWT with its permissions, and the key that proves its identity. The text format is that of the
// `.creds` files of the NATS tools.

import { SkeinError } from '@skein/contracts';
import { readText } from '@skein/files';

export interface NatsCredentials {
  /** Called for each connection, so that renewed credentials are used from the next one on. */
  readonly jwt: () => string;
  readonly seed: Uint8Array;
}

/** Text between a BEGIN line and its END line. */
const part = /-{3,}\s*BEGIN[^\n]*-{3,}\s*\n([^]*?)\n\s*-{3,}\s*END/gi;

/** Throws `invalid_request` with the file's name if the file can't be read or contains no credentials. */
export function readCredentials(path: string): NatsCredentials {
  try {
    return parseCredentials(readText(path));
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new SkeinError('invalid_request', `NATS credentials file ${path}: ${reason}`, { cause });
  }
}

/** Parses the text of a `.creds` file. Throws `invalid_request`. */
export function parseCredentials(text: string): NatsCredentials {
  // A terminal may have wrapped the long lines.
  const [jwt, seed] = [...text.matchAll(part)].map(([, body = '']) => body.replace(/\s/g, ''));
  if (jwt === undefined || seed === undefined || !seed.startsWith('SU')) {
    throw new SkeinError('invalid_request', 'Not a NATS credentials file');
  }
  return { jwt: () => jwt, seed: new TextEncoder().encode(seed) };
}
