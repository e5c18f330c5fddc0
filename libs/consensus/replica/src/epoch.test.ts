import { describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import { epochRandomLimit, nextEpoch } from './epoch';

fc.configureGlobal({ seed: 1 });

const randoms = fc.nat({ max: epochRandomLimit - 1 });

describe('the next epoch', () => {
  it('is above every known one for any random number, and fits into 32 bits', async () => {
    await fc.assert(
      fc.property(fc.nat({ max: 4_000 * epochRandomLimit }), randoms, (highest, random) => {
        const next = nextEpoch(highest, random);
        expect(next).toBeGreaterThan(highest);
        expect(next >>> 0).toBe(next);
      }),
    );
  });

  it('differs between two replicas that recover from the same epoch, unless their random numbers are equal', async () => {
    await fc.assert(
      fc.property(fc.nat({ max: 2 ** 30 }), randoms, randoms, (highest, one, other) => {
        expect(nextEpoch(highest, one) === nextEpoch(highest, other)).toBe(one === other);
      }),
    );
  });

  it('throws if there is no higher one left', () => {
    expect(() => nextEpoch(2 ** 32 - 1, 0)).toThrow(RangeError);
  });
});
