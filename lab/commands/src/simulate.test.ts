import { describe, expect, it } from '@jest/globals';
import type { SeedResult } from '@skein/simulation';
import { add, noTotals, repeatCommand } from './simulate';

describe('simulate', () => {
  const result = (seed: number, violations: unknown[] = []): SeedResult => ({
    seed,
    steps: 10,
    faults: 2,
    faultsByKind: { crash: 2 },
    simulatedMs: 1_000,
    violations,
  });

  it('adds up, and lists the failed seeds', () => {
    const totals = [result(1), result(2, ['broken']), result(3)].reduce(add, noTotals);
    expect(totals).toMatchObject({ seeds: 3, steps: 30, faults: 6, simulatedMs: 3_000 });
    expect(totals.failed.map(({ seed }) => seed)).toEqual([2]);
  });

  it('prints the command that repeats a seed', () => {
    expect(repeatCommand('raft', 42, undefined)).toBe('./skein simulate raft --seed 42');
    expect(repeatCommand('raft', 42, 'stale-reads')).toBe(
      './skein simulate raft --seed 42 --plant stale-reads',
    );
  });
});
