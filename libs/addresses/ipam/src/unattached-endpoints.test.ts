import { expect, it } from '@jest/globals';
import { UnattachedEndpoints } from './unattached-endpoints';

it('returns due endpoints, and returns them again if their batch was not committed', () => {
  const unattached = new UnattachedEndpoints();
  unattached.reset(['old'], 1_000);
  unattached.add('new', 1_000);
  expect(unattached.takeDue(1_000)).toEqual(['old']);
  unattached.restore();
  expect(unattached.takeDue(15_999)).toEqual(['old']);
  expect(unattached.takeDue(15_999)).toEqual([]);
  expect(unattached.takeDue(16_000)).toEqual(['new']);
});
