// Credentials of a NATS user: a user JWT with its permissions, and the key that proves its identity. The text format is that of the
// `.creds` files of the NATS tools.

import { nkeys } from '@nats-io/transport-node';
import { SkeinError } from '@skein/contracts';
import { fileError, readText } from '@skein/machine';

export interface NatsCredentials {
  /** Called for each connection, so that renewed credentials are used from the next one on. */
  readonly jwt: () => string;
  readonly seed: Uint8Array;
}

/** Text between a BEGIN line and its END line. */
const part = /-{3,}\s*BEGIN[^\n]*-{3,}\s*\n([^]*?)\n\s*-{3,}\s*END/gi;

/** Throws `invalid_request` with the file's name if the file can't be read or contains no credentials. */
export function readCredentials(path: string, field?: string): NatsCredentials {
  return parseCredentials(readCredentialsText(path, field));
}

/** The checked text of the file, to install it. */
export function readCredentialsText(path: string, field?: string): string {
  const text = readText(path, field);
  try {
    const { jwt, seed } = parseCredentials(text);
    // Both fail if a part is lost, for example a line while copying. The key has a checksum.
    JSON.parse(Buffer.from(jwt().split('.')[1] ?? '', 'base64url').toString());
    nkeys.fromSeed(seed);
    return text;
  } catch (thrown) {
    const reason =
      thrown instanceof SkeinError
        ? 'contains no NATS credentials; use a .creds file from `skein authority create`'
        : 'is damaged: its JWT or key is incomplete or changed';
    throw fileError(path, field, reason);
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
