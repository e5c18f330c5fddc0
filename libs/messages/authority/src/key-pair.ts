// A NATS key pair that uses Node's Ed25519. The package's own pairs compute in JavaScript, which takes 70 ms for one credential.

import { createPrivateKey, createPublicKey, sign, type KeyObject } from 'node:crypto';
import { Prefix } from '@nats-io/nkeys';
import { Codec } from '@nats-io/nkeys/lib/codec.js';
import { KP } from '@nats-io/nkeys/lib/kp.js';

/** ASN.1 header (PKCS #8) of an Ed25519 key. */
const ed25519Header = Buffer.from('302e020100300506032b657004220420', 'hex');

export class NativeKeyPair extends KP {
  readonly #key: KeyObject;
  readonly #prefix: Prefix;

  /** Throws if the seed is invalid. */
  constructor(seed: Uint8Array) {
    super(seed);
    const { prefix, buf } = Codec.decodeSeed(seed);
    const der = Buffer.concat([ed25519Header, buf]);
    this.#key = createPrivateKey({ key: der, format: 'der', type: 'pkcs8' });
    this.#prefix = prefix;
  }

  override getPublicKey(): string {
    return Buffer.from(Codec.encode(this.#prefix, this.#publicBytes())).toString();
  }

  override getPrivateKey(): Uint8Array {
    const bytes = Uint8Array.of(...this.getRawSeed(), ...this.#publicBytes());
    return Codec.encode(Prefix.Private, bytes);
  }

  override sign(input: Uint8Array): Buffer {
    return sign(null, input, this.#key);
  }

  #publicBytes(): Uint8Array {
    const { x = '' } = createPublicKey(this.#key).export({ format: 'jwk' });
    return Uint8Array.from(Buffer.from(x, 'base64url'));
  }
}
