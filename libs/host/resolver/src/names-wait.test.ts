import { afterEach, beforeEach, expect, it, jest } from '@jest/globals';
import { systemTime } from '@skein/machine';
import { NamesWait } from './names-wait';

let isNamed: boolean;
let wait: NamesWait;

beforeEach(() => {
  jest.useFakeTimers();
  isNamed = false;
  wait = new NamesWait(() => isNamed, { ...systemTime, monotonicMs: () => Date.now() });
});
afterEach(() => void jest.useRealTimers());

/** How long a query is held. */
async function heldMs(): Promise<number> {
  const startMs = Date.now();
  const done = wait.untilNamed().then(() => Date.now() - startMs);
  await jest.runAllTimersAsync();
  return done;
}

it('holds a query of a new container until its names are known', async () => {
  wait.expectNames();
  setTimeout(() => (isNamed = true), 99);
  expect(await heldMs()).toBe(100);
});

it('delays a container only once if its names never come', async () => {
  wait.expectNames();
  expect([await heldMs(), await heldMs()]).toEqual([4_000, 0]);
});

it('does not delay a container that ran before the resolver started', async () => {
  expect(await heldMs()).toBe(0);
});
