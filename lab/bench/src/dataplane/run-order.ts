// The order of measurements in a round. The two compared connections are measured right after each other, so that other load on the machine
// affects both. Which of them is first, and the position of the others, is random.

import { shuffle, type RandomSource } from '@skein/swim';

export interface Runs<Way> {
  readonly compared: readonly Way[];
  /** How many times the compared connections are measured. */
  readonly pairs: number;
  /** Measured once each. */
  readonly others: readonly Way[];
}

export function runOrderOf<Way>(
  random: RandomSource,
  { compared, pairs, others }: Runs<Way>,
): Way[] {
  const groups = [
    ...Array.from({ length: pairs }, () => inAnyOrder(random, compared)),
    ...others.map((other) => [other]),
  ];
  return inAnyOrder(random, groups).flat();
}

export function inAnyOrder<Item>(random: RandomSource, items: readonly Item[]): Item[] {
  const ordered = [...items];
  shuffle(random, ordered);
  return ordered;
}
