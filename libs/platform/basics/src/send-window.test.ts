// A sender without end on links of several speeds. A heartbeat waits as long as the link needs for what is queued.

import { expect, it } from '@jest/globals';
import { SendWindow } from './send-window';

function sendFor(seconds: number, bytesPerMs: number, roundTripMs: number) {
  const acks: { atMs: number; resolve: () => void }[] = [];
  let [nowMs, freeAtMs, sentBytes, longestWaitMs] = [0, 0, 0, 0];
  const send = (): void => {
    for (let bytes: number; (bytes = window.roomFor(360 * 1_024)) > 0;) {
      freeAtMs = Math.max(freeAtMs, nowMs) + bytes / bytesPerMs;
      longestWaitMs = Math.max(longestWaitMs, freeAtMs - nowMs);
      sentBytes += bytes;
      acks.push({ atMs: freeAtMs + roundTripMs, resolve: window.take(bytes) });
    }
  };
  const window = new SendWindow({ monotonicMs: () => nowMs });
  send();
  for (let ack = acks.shift(); ack !== undefined && nowMs < seconds * 1_000; ack = acks.shift()) {
    nowMs = ack.atMs;
    ack.resolve();
    send();
  }
  return { usedFraction: sentBytes / (nowMs * bytesPerMs), longestWaitMs };
}

it.each([
  [1, 50],
  [10, 30],
  [100, 20],
  [500, 30],
  [1_000, 1],
])(
  'fills a link of %d Mbit/s and %d ms, and leaves a heartbeat most of its second',
  (megabits, roundTripMs) => {
    const { usedFraction, longestWaitMs } = sendFor(20, megabits * 125, roundTripMs);
    expect(longestWaitMs).toBeLessThan(300);
    expect(usedFraction).toBeGreaterThan(0.7);
  },
);
