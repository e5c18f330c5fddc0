// SKEIN_SEED=1-20 runs other seeds.

import { expect, it } from '@jest/globals';
import { skipFileIf } from '../../support/where-possible';
import { runScenario } from '../support/run-scenario';
import type { Comparison } from './comparison-scenario';
import { lackingFastPath } from './lacking';

skipFileIf(await lackingFastPath());

const [first = 1, last = first] = (process.env['SKEIN_SEED'] ?? '15-16').split('-').map(Number);
const seeds = Array.from({ length: last - first + 1 }, (_, at) => first + at);

it.each(seeds)(
  'delivers the same packets with the fast path as without it (seed %i)',
  async (seed) => {
    const { difference, arrived, damaged, cached, fromCard, short } = await runScenario<Comparison>(
      'fast-path/comparison-scenario',
      ['support/overlay-host'],
      { SEED: String(seed), ROUNDS: '40' },
    );
    expect(difference).toBeUndefined();
    expect(damaged).toBe(0);
    expect(arrived).toBeGreaterThan(1_000);
    expect(cached).toBeGreaterThan(100);
    expect(fromCard).toBeGreaterThan(10);
    expect(short.arrived).toBeGreaterThan(300);
    expect(short.cached).toBeGreaterThan(short.arrived / 10);
    expect(short.untracked).toBeGreaterThan(0);
  },
);
