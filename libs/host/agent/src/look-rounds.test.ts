import { expect, it } from '@jest/globals';
import { LookRounds, networksPerLook } from './look-rounds';

const none = new Set<string>();
const names = (count: number) => Array.from({ length: count }, (_, at) => `sk-${at}`);

it('reads all networks at once if there are few', () => {
  const rounds = new LookRounds();
  const filters = [1, 2, 3, 4, 5].map(() => {
    const { skipped, readsFilters, isFirst } = rounds.next(names(networksPerLook), none);
    rounds.advance();
    expect([skipped.size, isFirst]).toEqual([0, true]);
    return readsFilters;
  });
  expect(filters).toEqual([false, false, false, true, false]);
});

it('reads a few of many networks at a time, and each of them once a round', () => {
  const rounds = new LookRounds();
  const all = names(10 * networksPerLook + 1);
  for (let round = 1; round <= 4; round += 1) {
    const read = Array.from({ length: 11 }, (_, at) => {
      const { skipped, readsFilters, isFirst } = rounds.next(all, none);
      rounds.advance();
      expect([readsFilters, isFirst]).toEqual([round === 4, at === 0]);
      return all.filter((name) => !skipped.has(name));
    });
    expect(Math.max(...read.map((some) => some.length))).toBe(networksPerLook);
    expect(read.flat()).toEqual(all);
  }
});

it('reads the same networks again if the last result could not be used', () => {
  const rounds = new LookRounds();
  const all = names(100);
  expect(rounds.next(all, none)).toEqual(rounds.next(all, none));
});

it('reads networks with a fault every time', () => {
  const { skipped } = new LookRounds().next(names(100), new Set(['sk-99']));
  expect(skipped.has('sk-99')).toBe(false);
  expect(skipped.has('sk-98')).toBe(true);
});

it('requires the next round that reads filters after a change, and else each sixteenth', () => {
  const rounds = new LookRounds();
  const required = Array.from({ length: 32 }, (_, at) => at + 1).filter((round) => {
    if (round === 6) rounds.noteChange();
    const { isRequired } = rounds.next(names(1), none);
    rounds.advance();
    return isRequired;
  });
  expect(required).toEqual([8, 16, 32]);
});
