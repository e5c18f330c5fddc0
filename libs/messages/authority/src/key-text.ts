// The text form of NATS keys: a prefix, the key and a checksum, in base32. The NATS package does
// not export its own coder.

import { fromBase32, toBase32 } from '@exodus/bytes/base32.js';
import { fromSeed, Prefix } from '@nats-io/nkeys';

/** CRC-16/XMODEM. */
function checksumOf(bytes: readonly number[]): number {
  let sum = 0;
  for (const byte of bytes) {
    sum ^= byte << 8;
    for (let bit = 0; bit < 8; bit += 1) sum = ((sum << 1) ^ (sum & 0x8000 ? 0x1021 : 0)) & 0xffff;
  }
  return sum;
}

export function keyText(...bytes: readonly number[]): string {
  const sum = checksumOf(bytes);
  return toBase32(Uint8Array.of(...bytes, sum & 0xff, sum >> 8), { padding: false });
}

/** The first five bits mark a seed, and the next eight are the prefix of its kind. */
export const seedText = (kind: Prefix, key: Uint8Array): string =>
  keyText(Prefix.Seed | (kind >> 5), (kind & 31) << 3, ...key);

/** Throws if the seed is invalid. */
export function parseSeed(seed: Uint8Array): { kind: Prefix; key: Uint8Array } {
  // The package checks the prefixes and the checksum.
  fromSeed(seed);
  const bytes = fromBase32(Buffer.from(seed).toString());
  const [first = 0, second = 0] = bytes;
  return { kind: ((first & 7) << 5) | (second >> 3), key: bytes.slice(2, -2) };
}
