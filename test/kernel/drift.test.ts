// Drift on the real kernel (P2). Each seed tries every way to damage every kind of object, in another order and on other objects.
// `SEEDS=20` tries more seeds.

import { expect, it } from '@jest/globals';
import { describeWherePossible } from '../support/where-possible';
import type { Round } from './drift-scenario';
import { runScenario } from './run-scenario';
import { toolReleases } from './tool-releases';

const kinds =
  'address chain counter element fdb flood forwarding interface link namespace neighbor port route rule set table'.split(
    ' ',
  );
const count = Number(process.env['SEEDS'] ?? 1);

for (const [at, { title, environment, lacking }] of (await toolReleases()).entries()) {
  describeWherePossible(lacking, `drift with the nftables ${title}`, () => {
    const seeds = Array.from({ length: count }, (_, index) => 2 * index + at + 1);

    it.each(seeds)(
      'is repaired and counted for every kind of object (seed %i)',
      async (seed) => {
        const rounds = await runScenario<Round[]>('drift-scenario', [], {
          ...environment,
          SEED: String(seed),
        });
        const wrong = rounds.filter(
          ({ wasVisible, repairs, faults, left }) =>
            !wasVisible || repairs.length === 0 || faults.length + left.length > 0,
        );
        expect(wrong).toEqual([]);
        // A kernel without `br_netfilter` has none of Skein's sysctls.
        expect(rounds.map(({ kind }) => kind)).toEqual(expect.arrayContaining(kinds));
      },
      330_000,
    );
  });
}
