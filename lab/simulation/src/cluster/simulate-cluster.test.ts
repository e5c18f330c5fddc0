// Some seeds of the cluster simulation for the fast tests, a test that a seed repeats its run, and one that all kinds of faults occur.
// `skein simulate cluster` runs more seeds.
import { describe, expect, it } from '@jest/globals';
import { simulateCluster, type ClusterSimulationResult } from './simulate-cluster';

function seeds(count: number): number[] {
  return Array.from({ length: count }, (_, at) => at + 1);
}

describe('simulated cluster', () => {
  const results = new Map<number, ClusterSimulationResult>();

  it.each(seeds(24))('keeps every promise under seed %i', async (seed) => {
    const result = await simulateCluster(seed, { faultMs: 3_000 });
    results.set(seed, result);
    const repeat = `./skein simulate cluster --seed ${seed}`;
    expect({ repeat, violations: result.violations }).toEqual({ repeat, violations: [] });
  });

  it('gives the same run for the same seed, and a different run for another seed', async () => {
    const again = await simulateCluster(5, { faultMs: 3_000 });
    expect(again).toEqual(results.get(5));
    expect(again.traceHash).not.toBe(results.get(6)?.traceHash);
  });

  it('injects faults of every kind while it serves clients', () => {
    const sum = (pick: (result: ClusterSimulationResult) => number): number =>
      [...results.values()].reduce((total, result) => total + pick(result), 0);
    const missing = Object.keys(results.get(1)?.faultsByKind ?? {}).filter(
      (kind) => sum(({ faultsByKind }) => faultsByKind[kind as 'crash']) === 0,
    );
    expect(missing).toEqual([]);
    expect(sum(({ clients }) => clients.done)).toBeGreaterThan(1_000);
    expect(sum(({ watchedRevisions }) => watchedRevisions)).toBeGreaterThan(100);
    expect(sum(({ configurations }) => configurations)).toBeGreaterThan(5);
    expect(sum(({ snapshotsInstalled }) => snapshotsInstalled)).toBeGreaterThan(0);
    expect(sum(({ rests }) => rests)).toBeGreaterThan(20);
    expect(sum(({ electionsAfterRest }) => electionsAfterRest)).toBeGreaterThan(2);
    expect(sum(({ recoveries }) => recoveries)).toBeGreaterThan(5);
    expect([...results.values()].some((result) => result.isLinearizabilityUnknown)).toBe(false);
  });
});
