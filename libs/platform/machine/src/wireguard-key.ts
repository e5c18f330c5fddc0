// Makes a key pair for WireGuard.

import { generateKeyPairSync } from 'node:crypto';

/** The key is at the end of both DER forms. */
const keyBytes = 32;

/** Returns both halves in base64, as `wg` shows them. */
export function newWireguardKey(): { readonly publicKey: string; readonly privateKey: string } {
  const { publicKey, privateKey } = generateKeyPairSync('x25519', {
    publicKeyEncoding: { type: 'spki', format: 'der' },
    privateKeyEncoding: { type: 'pkcs8', format: 'der' },
  });
  const textOf = (der: Buffer): string => der.subarray(-keyBytes).toString('base64');
  return { publicKey: textOf(publicKey), privateKey: textOf(privateKey) };
}
