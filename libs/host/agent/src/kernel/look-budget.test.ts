import { expect, it } from '@jest/globals';
import { LookBudget } from './look-budget';

it.each([
  [0, 4_000],
  [10_000, 8_000],
])('pauses after a slow check of %d services for %d ms', (length, pauseMs) => {
  const service = { id: 'n/a', networkId: 'n', name: 'a', addresses: ['10.0.0.9', 'fd00::9'] };
  const services = Array.from({ length }, () => ({ ...service, backends: [] }));
  const look = { startMs: 0, endMs: 2_000, share: { endpoints: [], services } };
  expect(new LookBudget().spend(look)).toBeCloseTo(pauseMs);
});
