// Compresses the statements that hosts exchange without a manager, and encrypts them with the keys of gossip if there are any.

import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { tryOr } from '@skein/basics';
import type { Sealing } from '@skein/agent';
import { GossipKeyring } from './swim-udp/gossip-keyring';

/** A host has at most about 1,000 interfaces in a network, each with listings of up to 64 KiB. */
const maxOutputLength = 96 * 1_024 * 1_024;

export function sealingWith(gossip: { readonly keys: readonly Uint8Array[] }): Sealing {
  const keyring = (): GossipKeyring | undefined =>
    gossip.keys.length === 0 ? undefined : new GossipKeyring(gossip.keys);
  return {
    seal: (text) => {
      const packed = deflateRawSync(text);
      return Buffer.from(keyring()?.seal(packed) ?? packed).toString('base64');
    },
    open: (sealed) => {
      const [bytes, ring] = [Buffer.from(sealed, 'base64'), keyring()];
      const packed = ring === undefined ? bytes : ring.open(bytes);
      if (packed === null) return undefined;
      return tryOr(() => inflateRawSync(packed, { maxOutputLength }).toString(), undefined);
    },
  };
}
