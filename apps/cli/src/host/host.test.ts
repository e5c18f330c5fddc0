import { describe, expect, it } from '@jest/globals';
import { droppedText, leaseText } from './host';

describe('frames that a host has dropped', () => {
  it.each([
    [undefined, undefined],
    [{ spoofed: 0, strangers: 0 }, undefined],
    [{ spoofed: 3, strangers: 0 }, '3 frames from its endpoints with a spoofed source address'],
    [{ spoofed: 0, strangers: 2 }, '2 frames from outside the network'],
    [
      { spoofed: 1, strangers: 2 },
      '1 frame from its endpoints with a spoofed source address, 2 frames from outside the network',
    ],
  ])('%j are shown as %s', (dropped, text) => {
    expect(droppedText(dropped)).toBe(text);
  });
});

describe("a host's lease", () => {
  const lease = { epoch: 2, bootId: 'b', lastsMs: 5_000, leftMs: 4_180, fences: ['db', 'web'] };

  it.each([
    [lease, 'expires in 4.2 s; each heartbeat renews it for 5 s; required to send on db, web'],
    [
      { ...lease, fences: [] },
      'expires in 4.2 s; each heartbeat renews it for 5 s; no network of the host requires it',
    ],
    [
      { ...lease, leftMs: 0 },
      'expired; the next heartbeat renews it for 5 s; required to send on db, web',
    ],
    [
      { ...lease, epoch: 1, fences: [] },
      'expires in 4.2 s; each heartbeat renews it for 5 s; no network of the host requires it (granted to epoch 1)',
    ],
  ])('is shown in one sentence', (granted, text) => {
    expect(leaseText(granted, 2)).toBe(text);
  });
});
