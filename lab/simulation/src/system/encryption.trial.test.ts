// The system with encrypted networks, whose owner turns encryption on and off and rotates keys. `skein simulate encryption` runs more seeds.

import { expect, it } from '@jest/globals';
import { simulateSystem } from './simulate-system';

const options = { focus: 'encryption', faultMs: 15_000 } as const;

it('keeps every promise while encryption changes and keys rotate', async () => {
  const total = { encrypted: 0, rotated: 0 };
  for (const seed of [1, 2, 3, 4]) {
    const { violations, tunnel } = await simulateSystem(seed, options);
    expect({ seed, violations }).toEqual({ seed, violations: [] });
    total.encrypted += tunnel.encrypted;
    total.rotated += tunnel.rotated;
  }
  expect(total.encrypted).toBeGreaterThan(2);
  expect(total.rotated).toBeGreaterThan(8);
});

it.each([
  ['encrypted-at-once', 'P9'],
  ['old-key-withdrawn-at-once', 'P4'],
] as const)('finds the planted fault %s', async (planted, rule) => {
  const found: string[] = [];
  for (let seed = 1; seed <= 10 && found.length === 0; seed += 1) {
    const { violations } = await simulateSystem(seed, { ...options, planted });
    found.push(...violations.map((each) => each.rule));
  }
  expect(found[0]).toBe(rule);
});
