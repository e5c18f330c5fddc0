// The checkers must find planted faults. These two show seldom, so finding them proves that there are enough faults and checks.

import { describe, expect, it } from '@jest/globals';
import type { PlantedSystemFault } from './planted-faults';
import { simulateSystem } from './simulate-system';

const maxSeeds = 30;

/** Tries the seeds from 1 to `maxSeeds`, `firstSeed` first. */
async function findsWithin(
  planted: PlantedSystemFault,
  firstSeed: number,
): Promise<string | undefined> {
  const all = Array.from({ length: maxSeeds }, (_, at) => at + 1);
  for (const seed of new Set([firstSeed, ...all])) {
    const { violations } = await simulateSystem(seed, { planted });
    if (violations[0] !== undefined) return violations[0].rule;
  }
  return undefined;
}

describe('planted faults of the whole system', () => {
  // These seeds show the faults, until the simulation changes. If the test is slow, look for new ones with `simulate system --plant`.
  it.each([
    ['ipam-not-fenced', 15],
    ['registry-not-fenced', 16],
  ] as const)('finds %s', async (planted, firstSeed) =>
    expect(await findsWithin(planted, firstSeed)).toBe('P2'),
  );

  it('finds rules-not-awaited', async () =>
    expect(await findsWithin('rules-not-awaited', 1)).toBe('P10'));
});
