// A sender without end on links of several speeds. A heartbeat waits as long as the link needs for what is queued.

import { expect, it } from '@jest/globals';
import { SendWindow } from './send-window';

async function sendFor(seconds: number, bytesPerMs: number, roundTripMs: number) {
  const acks: { atMs: number; resolve: () => void }[] = [];
  let [nowMs, freeAtMs, sentBytes, longestWaitMs] = [0, 0, 0, 0];
  const send = (): void => {
    for (let bytes: number; (bytes = window.roomFor(128 * 1_024)) > 0;) {
      freeAtMs = Math.max(freeAtMs, nowMs) + bytes / bytesPerMs;
      longestWaitMs = Math.max(longestWaitMs, freeAtMs - nowMs);
      sentBytes += bytes;
      window.take(bytes);
    }
  };
  const window: SendWindow = new SendWindow({
    flush: () => new Promise((resolve) => acks.push({ atMs: freeAtMs + roundTripMs, resolve })),
    onRoom: send,
    time: { monotonicMs: () => nowMs, soon: (work) => work() },
  });
  send();
  for (let ack = acks.shift(); ack !== undefined && nowMs < seconds * 1_000; ack = acks.shift()) {
    nowMs = ack.atMs;
    ack.resolve();
    await Promise.resolve();
  }
  return { usedPart: sentBytes / (nowMs * bytesPerMs), longestWaitMs };
}

it.each([
  [1, 50],
  [10, 30],
  [100, 20],
  [1_000, 1],
])(
  'fills a link of %d Mbit/s and %d ms, and leaves a heartbeat most of its second',
  async (megabits, roundTripMs) => {
    const { usedPart, longestWaitMs } = await sendFor(20, megabits * 125, roundTripMs);
    expect(longestWaitMs).toBeLessThan(300);
    expect(usedPart).toBeGreaterThan(0.7);
  },
);
