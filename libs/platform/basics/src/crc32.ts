// CRC-32 (IEEE 802.3) for pure cores, which must not import `node:zlib`. It detects accidental
// changes on disk or in transit, not deliberate ones.

import checksums from 'crc-32';

/** The checksum of `bytes`. Pass the checksum of earlier bytes as `seed` to continue it. */
export function crc32(bytes: Uint8Array, seed = 0): number {
  return checksums.buf(bytes, seed) >>> 0;
}
