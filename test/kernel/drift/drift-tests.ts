// Drift on the real kernel (P2). Each seed tries every way to damage every kind of object, in another order and on other objects.
// `SEEDS=20` tries more seeds.

import { expect, it } from '@jest/globals';
import { describeWherePossible } from '../../support/where-possible';
import type { Round } from './drift-scenario';
import { runScenario } from '../support/run-scenario';
import type { ToolRelease } from '../support/tool-releases';

const count = Number(process.env['SEEDS'] ?? 1);

const isWrong = ({ wasVisible, repairs, faults, left }: Round): boolean =>
  !wasVisible || repairs.length === 0 || faults.length + left.length > 0;

/** A kernel without `br_netfilter` has none of Skein's sysctls. */
const overlayKinds =
  'address chain counter element fdb flood forwarding interface link namespace neighbor port route rule set table';

export function describeDrift(
  { title, environment, lacking }: ToolRelease,
  firstSeed: number,
  kinds: unknown = expect.arrayContaining(overlayKinds.split(' ')),
): void {
  describeWherePossible(lacking, `drift with the tools ${title}`, () => {
    it.each(Array.from({ length: count }, (_, index) => firstSeed + index))(
      'is repaired and counted for every kind of object (seed %i)',
      async (seed) => {
        const settings = { ...environment, SEED: String(seed) };
        const rounds = await runScenario<Round[]>('drift/drift-scenario', [], settings);
        expect(rounds.filter(isWrong)).toEqual([]);
        expect([...new Set(rounds.map(({ kind }) => kind))].sort()).toEqual(kinds);
      },
    );
  });
}
