// Some seeds of the simulation of outages for the fast tests. `skein simulate outages` runs more.

import { expect, it } from '@jest/globals';
import { simulateOutages } from './simulate-outages';

it('restarts containers without a manager, also after power cuts, and the other hosts follow', async () => {
  const faultKinds = ['managersOff', 'powerCutOfAll'] as const;
  const { violations, fromSavedState, pairs, backends } = await simulateOutages(6, {
    faultKinds,
    faultMs: 60_000,
  });
  expect(violations).toEqual([]);
  // A change of the code can give the seed another course. If a count is 0 then, choose another seed.
  expect(Math.min(fromSavedState, pairs, backends)).toBeGreaterThan(0);
});

it('keeps every promise with all kinds of faults, and repeats from its seed', async () => {
  const result = await simulateOutages(2, { faultMs: 45_000 });
  expect(result.violations).toEqual([]);
  expect(await simulateOutages(2, { faultMs: 45_000 })).toEqual(result);
});

it('keeps the addresses of a host that boots while a manager answers', async () => {
  const { violations, resumed } = await simulateOutages(1, {
    faultKinds: ['powerCut'],
    faultMs: 30_000,
  });
  expect(violations).toEqual([]);
  expect(resumed).toBeGreaterThan(0);
});
