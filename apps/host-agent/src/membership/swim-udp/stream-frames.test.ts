// Frames are reassembled from chunks of any size, and too large ones are refused before they are collected.

import { describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import { FrameCollector, maxStreamFrameBytes, withLength } from './stream-frames';

fc.configureGlobal({ seed: 1 });

describe('stream frames', () => {
  it('are reassembled from chunks of any size', async () => {
    await fc.assert(
      fc.property(
        fc.uint8Array({ maxLength: 64 }),
        fc.integer({ min: 1, max: 9 }),
        (frame, size) => {
          const bytes = withLength(frame);
          const collector = new FrameCollector();
          for (let start = 0; start < bytes.length; start += size) {
            const got = collector.add(bytes.subarray(start, start + size));
            if (start + size < bytes.length) expect(got).toBeNull();
            else expect(Uint8Array.from(got as Buffer)).toEqual(frame);
          }
        },
      ),
    );
  });

  it('that are too large are refused as soon as the length is known', () => {
    const head = Buffer.alloc(4);
    head.writeUInt32BE(maxStreamFrameBytes + 1, 0);
    expect(new FrameCollector().add(head)).toBe('tooLarge');
  });
});
