// One seed of the system simulation on an external etcd. `skein simulate etcd` runs more.

import { expect, it } from '@jest/globals';
import { simulateSystem } from './simulate-system';

it('keeps every promise on an external etcd', async () => {
  const { violations, containers } = await simulateSystem(1, { store: 'etcd', faultMs: 12_000 });
  expect(violations).toEqual([]);
  expect(containers.attached).toBeGreaterThan(0);
});
