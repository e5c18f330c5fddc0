import { expect, it } from '@jest/globals';
import { every } from '@skein/basics';
import { systemTime } from './system-time';

it('runs regular actions that have begun at different times in one iteration of the event loop, unless they are canceled', async () => {
  let iteration = 0;
  const iterations: Record<string, number[]> = { first: [], second: [], canceled: [] };
  const start = (name: string, ms: number) =>
    every(systemTime, ms, () => {
      iterations[name]?.push(iteration);
      // It runs when the timer's callback has returned.
      queueMicrotask(() => (iteration += 1));
    });
  const stops = [start('first', 20)];
  start('canceled', 20)();
  await new Promise((resolve) => setTimeout(resolve, 7));
  stops.push(start('second', 20));
  while ((iterations['second']?.length ?? 0) < 3)
    await new Promise((resolve) => setTimeout(resolve, 20));
  for (const stop of stops) stop();
  expect(iterations['first']).toEqual(expect.arrayContaining(iterations['second'] ?? []));
  expect(iterations['canceled']).toEqual([]);
});
