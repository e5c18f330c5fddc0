import { expect, it } from '@jest/globals';
import { simulateSystem } from './simulate-system';

const faultMs = 55_000;

it.each([1, 2, 3])(
  'each host works ten seconds after a route is cut, under seed %i',
  async (seed) => {
    const { violations, routeCuts } = await simulateSystem(seed, {
      faultMs,
      routeCuts: 'withMoves',
    });
    expect(violations).toEqual([]);
    expect(routeCuts).toBeGreaterThan(1);
  },
);

it('notices the pause if processes keep their servers', async () => {
  const { violations } = await simulateSystem(1, { faultMs, routeCuts: 'withoutMoves' });
  expect(violations).toContainEqual(expect.objectContaining({ rule: 'liveness' }));
});
