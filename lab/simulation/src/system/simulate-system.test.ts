// Some seeds of the system simulation for the fast tests, a test that a seed repeats its run, and one that there are enough faults and
// containers. `skein simulate system` runs more seeds.

import { describe, expect, it } from '@jest/globals';
import { simulateSystem, type SystemSimulationResult } from './simulate-system';

const faultMs = 12_000;
const seeds = [1, 2, 3, 4, 5, 6, 7];

describe('the simulated system', () => {
  const results = new Map<number, SystemSimulationResult>();

  it.each(seeds)('keeps every promise under seed %i', async (seed) => {
    const result = await simulateSystem(seed, { faultMs });
    results.set(seed, result);
    const repeat = `./skein simulate system --seed ${seed}`;
    expect({ repeat, violations: result.violations }).toEqual({ repeat, violations: [] });
  });

  it('starts although the answer to the first read is lost', async () => {
    const { violations } = await simulateSystem(725_247_266);
    expect(violations).toEqual([]);
  });

  it('gives the same run for the same seed, and a different run for another seed', async () => {
    const again = await simulateSystem(3, { faultMs });
    expect(again).toEqual(results.get(3));
    expect(again.traceHash).not.toBe(results.get(4)?.traceHash);
  });

  it('serves many containers while there are many faults', () => {
    const sum = (pick: (result: SystemSimulationResult) => number): number =>
      [...results.values()].reduce((total, result) => total + pick(result), 0);
    expect(sum(({ faults }) => faults)).toBeGreaterThan(20);
    expect(sum(({ containers }) => containers.attached)).toBeGreaterThan(100);
    expect(sum(({ containers }) => containers.detached)).toBeGreaterThan(50);
    expect(sum(({ pairs }) => pairs)).toBeGreaterThan(500);
    expect(sum(({ refused }) => refused)).toBeGreaterThan(500);
  });
});
