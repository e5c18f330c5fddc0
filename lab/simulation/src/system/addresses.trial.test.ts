// The whole system with a focus on addresses: many short-lived containers on networks that fill up and grow, while replicas of the address
// service crash, pause, and continue after another replica has taken over their network. `skein simulate ipam` runs more seeds.

import { describe, expect, it } from '@jest/globals';
import { simulateSystem } from './simulate-system';

const options = { focus: 'addresses', faultMs: 20_000 } as const;

describe('addresses under faults', () => {
  it.each([1, 2, 3, 4, 5, 6])('keep every promise with seed %i', async (seed) => {
    const { violations, faults, containers } = await simulateSystem(seed, options);
    expect(violations).toEqual([]);
    expect(faults).toBeGreaterThan(5);
    expect(containers.attached).toBeGreaterThan(5);
  });
});
