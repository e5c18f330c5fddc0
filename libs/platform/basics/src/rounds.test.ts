import { setImmediate as nextIteration } from 'node:timers/promises';
import { beforeEach, expect, it } from '@jest/globals';
import { Rounds } from './rounds';

let timers: Set<{ readonly ms: number; readonly action: () => void }>;
/** Ends each round that has begun. */
let ends: ((hasWork: boolean) => void)[];
let rounds: Rounds;

beforeEach(() => {
  timers = new Set();
  ends = [];
  const after = (ms: number, action: () => void) => {
    const timer = { ms, action };
    timers.add(timer);
    return () => void timers.delete(timer);
  };
  const round = () => new Promise((resolve) => ends.push(resolve));
  rounds = new Rounds(round, { time: { after }, pauseMs: { from: 100, to: 200 } });
});

/** Fires the timers, and returns their durations. */
function fire(): number[] {
  const due = [...timers];
  timers.clear();
  for (const { action } of due) action();
  return due.map(({ ms }) => ms);
}

async function end(hasWork = false): Promise<void> {
  ends.at(-1)?.(hasWork);
  await nextIteration();
}

it('runs one more round for all calls during a round', async () => {
  const calls = [rounds.run(), rounds.run(), rounds.run()];
  expect(ends).toHaveLength(1);
  await end();
  await end();
  await Promise.all(calls);
  expect([ends.length, timers.size]).toEqual([2, 0]);
});

it('pauses longer while work is left, until it is woken', async () => {
  rounds.wake();
  for (const ms of [100, 150, 200, 200]) {
    expect(fire()).toEqual([ms]);
    await end(true);
  }
  rounds.wake();
  expect(fire()).toEqual([100]);
  rounds.wake();
  await end();
  expect(fire()).toEqual([100]);
});

it('skips an interval while a round is running', async () => {
  rounds.every(1_000);
  fire();
  fire();
  await end();
  expect(ends).toHaveLength(1);
  fire();
  expect(ends).toHaveLength(2);
});

it('starts no round after it is stopped', async () => {
  rounds.every(1_000);
  void rounds.run();
  void rounds.run();
  const stopped = rounds.stop();
  await end(true);
  await stopped;
  await rounds.run();
  expect([ends.length, timers.size]).toEqual([1, 0]);
});
