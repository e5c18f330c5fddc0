// If the stored record of a network lacked an option, the option would be lost without an error.

import { expect, it } from '@jest/globals';
import { networkSpecSchema } from './ipam';
import { networkRecordSchema } from './state';

it('the record of a network has every option of a new network', () => {
  // Only used to choose the subnets when the network is created.
  const decided = ['families'];
  const recorded = Object.keys(networkRecordSchema.shape);
  const lost = Object.keys(networkSpecSchema.shape).filter(
    (option) => !recorded.includes(option) && !decided.includes(option),
  );
  expect(lost).toEqual([]);
});
