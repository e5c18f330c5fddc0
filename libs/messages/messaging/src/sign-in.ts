// Authenticates a connection to NATS by signing the server's challenge.

import type { Authenticator } from '@nats-io/transport-node';
import { nativeKeyPair } from '@skein/authority';
import type { NatsCredentials } from './credentials';

export function signIn({ jwt, seed }: NatsCredentials): Authenticator {
  const key = nativeKeyPair(seed);
  return (nonce = '') => ({
    jwt: jwt(),
    sig: Buffer.from(key.sign(Buffer.from(nonce))).toString('base64'),
  });
}
