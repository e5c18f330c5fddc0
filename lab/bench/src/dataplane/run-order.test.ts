import { describe, expect, it } from '@jest/globals';
import { seededRandom } from '@skein/swim';
import { runOrderOf } from './run-order';

const runs = { compared: ['skein', 'swarm'], pairs: 3, others: ['bridge', 'veth'] };

function rounds(seed: number, count: number): string[][] {
  const random = seededRandom(seed);
  return Array.from({ length: count }, () => runOrderOf(random, runs));
}

describe('runs of a round', () => {
  it('contain adjacent pairs, and each of the others once', () => {
    for (const round of rounds(1, 50)) {
      expect(round.filter((name) => name === 'bridge' || name === 'veth')).toHaveLength(2);
      const runs = round.join(' ').split(/ ?(?:bridge|veth) ?/);
      const pairs = runs.flatMap((run) => run.match(/\S+ \S+/g) ?? []);
      expect(pairs).toHaveLength(3);
      for (const pair of pairs) expect(['skein swarm', 'swarm skein']).toContain(pair);
    }
  });

  it('start with any of the connections', () => {
    const firsts = rounds(1, 200).map(([first]) => first);
    for (const way of [...runs.compared, ...runs.others]) {
      expect(firsts.filter((first) => first === way).length).toBeGreaterThan(20);
    }
  });

  it('are the same for the same seed, and different for another seed', () => {
    expect(rounds(7, 5)).toEqual(rounds(7, 5));
    expect(rounds(7, 5)).not.toEqual(rounds(8, 5));
  });
});
