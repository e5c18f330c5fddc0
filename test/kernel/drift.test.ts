// Drift on the real kernel (P2). Each seed tries every way to damage every kind of object, in another order and on other objects.
// `SEEDS=20` tries more seeds.

import { expect, it } from '@jest/globals';
import { describeWherePossible } from '../support/where-possible';
import { lackingWireguard } from '../support/wireguard';
import type { Round } from './drift-scenario';
import { lackingNamespaces, runScenario, testTimeoutMs } from './run-scenario';
import { toolReleases } from './tool-releases';

const kinds =
  'address chain counter element fdb flood forwarding interface link namespace neighbor port route rule set table'.split(
    ' ',
  );
const count = Number(process.env['SEEDS'] ?? 1);

const isWrong = ({ wasVisible, repairs, faults, left }: Round): boolean =>
  !wasVisible || repairs.length === 0 || faults.length + left.length > 0;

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
        expect(rounds.filter(isWrong)).toEqual([]);
        // A kernel without `br_netfilter` has none of Skein's sysctls.
        expect(rounds.map(({ kind }) => kind)).toEqual(expect.arrayContaining(kinds));
      },
      testTimeoutMs,
    );
  });
}

const lacking = (await lackingNamespaces()) ?? (await lackingWireguard());

describeWherePossible(lacking, 'drift in the tunnel', () => {
  it.each(Array.from({ length: count }, (_, index) => index + 1))(
    'is repaired and counted for every kind of object (seed %i)',
    async (seed) => {
      const rounds = await runScenario<Round[]>('drift-scenario', [], {
        TUNNEL: '1',
        SEED: String(seed),
      });
      expect(rounds.filter(isWrong)).toEqual([]);
      expect([...new Set(rounds.map(({ kind }) => kind))].sort().join(' ')).toBe(
        'address fdb flood link namespace peer port route rule sysctl table',
      );
    },
    testTimeoutMs,
  );
});
