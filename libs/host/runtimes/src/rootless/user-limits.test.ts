import { expect, it } from '@jest/globals';
import { ReadBudget } from './user-limits';

it.each([
  ['events', 100, 256],
  ['lists', 2 ** 21, 1],
])("reads a flood of a user's %s at a bounded rate", async (_, bytes, perSecond) => {
  let nowMs = 0;
  const after = (ms: number, run: () => void) => ((nowMs += ms), run(), () => undefined);
  const budget = new ReadBudget({ monotonicMs: () => nowMs, after });
  for (let count = 0; count < 100 * perSecond; count += 1) await budget.pace(bytes);
  // The first ten seconds are free.
  expect(nowMs).toBeCloseTo(90_000);
});
