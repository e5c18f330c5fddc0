// The ticker with a manual clock: no drift and no bursts.

import { describe, expect, it } from '@jest/globals';
import { maxCatchUpTicks, Ticker } from './ticker';

function ticking(intervalMs: number) {
  let now = 0;
  let due: { at: number; call: () => void } | undefined;
  const ticks: number[] = [];
  const ticker = new Ticker(intervalMs, (at) => ticks.push(at), {
    nowMs: () => now,
    after: (ms, call) => {
      due = { at: now + ms, call };
      return () => (due = undefined);
    },
  });
  /** Every timer fires `lateMs` after it is due. */
  const run = (untilMs: number, lateMs = 0): void => {
    while (due !== undefined && due.at + lateMs <= untilMs) {
      const { at, call } = due;
      now = Math.max(now, at + lateMs);
      call();
    }
    now = untilMs;
  };
  const stall = (ms: number): void => void (now += ms);
  return { ticker, ticks, run, stall };
}

describe('ticker', () => {
  it('does not drift if every timer is late', () => {
    const { ticker, ticks, run } = ticking(25);
    ticker.start();
    run(10_000, 12);
    expect(ticks.length).toBeGreaterThanOrEqual(399);
    expect(ticks.map((at) => at % 25)).toEqual(ticks.map(() => 12));
  });

  it('catches up on a few ticks after a stall, one per iteration of the event loop, and keeps its phase', () => {
    const { ticker, ticks, run, stall } = ticking(25);
    ticker.start();
    run(100);
    const before = ticks.length;
    stall(1_010);
    run(1_110);
    const caughtUp = ticks.slice(before);
    // The tick that was due, those that were missed, and the next regular one.
    expect(caughtUp).toHaveLength(maxCatchUpTicks + 2);
    run(1_400);
    const later = ticks.slice(before + caughtUp.length);
    expect(later.length).toBeGreaterThan(8);
    expect(later.map((at) => at % 25)).toEqual(later.map(() => 0));
  });

  it('pauses until a time, or until the pause is ended', () => {
    const { ticker, ticks, run } = ticking(25);
    ticker.start();
    ticker.pause(900);
    run(925);
    ticker.pause(2_000);
    run(1_200);
    ticker.pause(0);
    run(1_250);
    expect(ticks).toEqual([900, 925, 1_225, 1_250]);
  });

  it('stops', () => {
    const { ticker, ticks, run } = ticking(25);
    ticker.start();
    run(50);
    ticker.stop();
    ticker.pause(100);
    run(500);
    expect(ticks).toEqual([25, 50]);
  });
});
