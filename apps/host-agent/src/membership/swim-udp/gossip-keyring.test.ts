// Encryption and decryption: any key of the ring decrypts, others don't, and changed frames are refused.

import { describe, expect, it } from '@jest/globals';
import { encryptionReserveBytes } from '@skein/swim';
import { GossipKeyring } from './gossip-keyring';

const oldKey = new Uint8Array(16).fill(1);
const newKey = new Uint8Array(32).fill(2);
const frame = new TextEncoder().encode('a frame');

describe('keyring', () => {
  it('decrypts with any of its keys, and adds no more bytes than packets reserve for it', () => {
    const sealed = new GossipKeyring([oldKey]).seal(frame);
    expect(new GossipKeyring([newKey, oldKey]).open(sealed)).toEqual(Buffer.from(frame));
    expect(sealed.length - frame.length).toBe(encryptionReserveBytes);
  });

  it('does not decrypt frames of another key, or changed frames', () => {
    const ring = new GossipKeyring([newKey]);
    const sealed = ring.seal(frame);
    expect(new GossipKeyring([oldKey]).open(sealed)).toBeNull();
    for (let index = 0; index < sealed.length; index += 1) {
      const touched = Uint8Array.from(sealed);
      touched[index] = (touched[index] as number) ^ 1;
      expect(ring.open(touched)).toBeNull();
      expect(ring.open(sealed.subarray(0, index))).toBeNull();
    }
  });

  it('refuses keys of other lengths, and none', () => {
    expect(() => new GossipKeyring([new Uint8Array(20)])).toThrow(RangeError);
    expect(() => new GossipKeyring([])).toThrow(RangeError);
  });
});
