// A NATS key pair that uses Node's Ed25519. The package's own pairs compute in JavaScript, which takes 70 ms for one credential.

import { createPrivateKey, createPublicKey, sign } from 'node:crypto';
import { fromSeed, Prefix, type KeyPair } from '@nats-io/nkeys';
import { keyText, parseSeed } from './key-text';

/** ASN.1 header (PKCS #8) of an Ed25519 key. */
const ed25519Header = Buffer.from('302e020100300506032b657004220420', 'hex');

/** Throws if the seed is invalid. */
export function nativeKeyPair(seed: Uint8Array): KeyPair {
  const { kind, key } = parseSeed(seed);
  const der = Buffer.concat([ed25519Header, key]);
  const privateKey = createPrivateKey({ key: der, format: 'der', type: 'pkcs8' });
  const { x = '' } = createPublicKey(privateKey).export({ format: 'jwk' });
  const publicKey = Buffer.from(x, 'base64url');
  return Object.assign(fromSeed(seed), {
    getPublicKey: () => keyText(kind, ...publicKey),
    getPrivateKey: () => new TextEncoder().encode(keyText(Prefix.Private, ...key, ...publicKey)),
    sign: (input: Uint8Array) => sign(null, input, privateKey),
  });
}
