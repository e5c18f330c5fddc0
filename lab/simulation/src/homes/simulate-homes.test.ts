import { expect, it } from '@jest/globals';
import { simulateHomes } from './simulate-homes';

it.each([1, 2])('all homes talk, and only one LAN in clear, with the seed %i', async (seed) => {
  const { violations, faults } = await simulateHomes(seed);
  expect(violations).toEqual([]);
  expect(faults).toBeGreaterThan(0);
});
