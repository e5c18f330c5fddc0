import { expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import { planStocks, type Kept, type Pool } from './stock-plan';

const hosts = (count: number): string[] => Array.from({ length: count }, (_, at) => `h${at}`);
const count = (kept: readonly Kept[], kind: Kept['keptAs']): number =>
  kept.filter(({ keptAs }) => keptAs === kind).length;

/** Follows the plans until one is empty. Each release of a job can make room for more spares. */
function settled(pool: Pool<Kept>): readonly Kept[] {
  let { kept } = pool;
  for (let round = 0; round < 10; round += 1) {
    const { grants, releases } = planStocks({ ...pool, kept });
    if (grants.size + releases.length === 0) return kept;
    const granted = [...grants].flatMap(([host, length]) =>
      Array.from({ length }, (): Kept => ({ host, keptAs: 'spare', revision: 1_000 + round })),
    );
    kept = [...kept.filter((item) => !releases.includes(item)), ...granted];
  }
  throw new Error('the stocks do not settle');
}

it.each([
  { users: 3, used: 10, jobs: 0, spares: 12, keptJobs: 0 },
  { users: 50, used: 50, jobs: 0, spares: 63, keptJobs: 0 },
  { users: 50, used: 243, jobs: 0, spares: 5, keptJobs: 0 },
  { users: 50, used: 252, jobs: 0, spares: 0, keptJobs: 0 },
  { users: 3, used: 10, jobs: 200, spares: 12, keptJobs: 51 },
])('a /24 with $used containers and $jobs jobs on $users hosts has $spares spares', (row) => {
  const jobs = Array.from({ length: row.jobs }, (_, revision): Kept => ({
    host: 'h0',
    keptAs: 'job',
    revision,
  }));
  const pool = { size: 253, used: row.used, sparesOfHost: 4, users: hosts(row.users) };
  const kept = settled({ ...pool, kept: jobs, isUp: () => true });
  expect(count(kept, 'spare')).toBe(row.spares);
  expect(kept.filter(({ keptAs }) => keptAs === 'job')).toEqual(
    jobs.slice(row.jobs - row.keptJobs),
  );
});

it('settles within a quarter of the pool, and leaves lost hosts and other containers alone', async () => {
  const item = fc.record({
    host: fc.constantFrom(...hosts(4), 'lost'),
    keptAs: fc.constantFrom('spare', 'job', undefined),
    revision: fc.nat(999),
  });
  const numbers = fc.record({ used: fc.nat(60), free: fc.nat(60), sparesOfHost: fc.nat(8) });
  const isUp = (host: string): boolean => host !== 'lost';
  const property = fc.property(
    fc.array(item, { maxLength: 60, size: 'max' }),
    numbers,
    (before, pool) => {
      const size = before.length + pool.used + pool.free;
      const kept = settled({ ...pool, size, kept: before, users: hosts(3), isUp });
      const isFixed = ({ host, keptAs }: Kept): boolean => !isUp(host) || keptAs === undefined;
      const idle = kept.filter(({ keptAs }) => keptAs);
      expect(kept.filter(isFixed)).toEqual(before.filter(isFixed));
      expect(idle.length).toBeLessThanOrEqual(Math.max(size / 4, idle.filter(isFixed).length));
      expect(kept.length + pool.used).toBeLessThanOrEqual(size);
    },
  );
  await fc.assert(property, { seed: 1, numRuns: 500 });
});
