// Programs the kernel with the libnftables of each release of Debian, from 0.9.8 on.

import { beforeAll, expect, it } from '@jest/globals';
import { describeWherePossible, skipFileIf } from '../../support/where-possible';
import { lackingWireguard } from '../../support/wireguard';
import type { Observations as OfEveryFeature } from './every-feature-scenario';
import { runScenario, lackingNamespaces } from '../support/run-scenario';
import { newerNftables, toolReleases } from '../support/tool-releases';

skipFileIf(await lackingNamespaces());

interface Programmed {
  readonly changes: readonly string[];
  readonly faults: readonly string[];
}

interface Observations extends Readonly<
  Record<'made' | 'again' | 'changed' | 'changed again' | 'gone', Programmed>
> {
  readonly guard: object;
  readonly received: readonly string[];
  readonly routes: readonly string[];
  readonly left: string;
}

const [own, oldest] = await toolReleases();
const lackingForAll = oldest.lacking ?? (await lackingWireguard());

for (const { title, environment, lacking } of [oldest, own, ...(await newerNftables())]) {
  describeWherePossible(
    lacking ?? lackingForAll,
    `every feature with the nftables ${title}`,
    () => {
      let observed: OfEveryFeature;

      beforeAll(async () => {
        observed = await runScenario<OfEveryFeature>(
          'nftables/every-feature-scenario',
          [],
          environment,
        );
      });

      it('passes the trials of an agent', () => {
        expect(observed.refusals).toEqual({});
      });

      it('loads, reads back without drift, and is removed', () => {
        expect(observed.made.changes).toContain('put table ip skein-relay');
        expect([observed.made.faults, observed.renewal, observed.gone.faults]).toEqual([
          [],
          [],
          [],
        ]);
        expect(observed.again).toMatchObject({ changes: [], faults: [] });
      });

      it('takes over the rules of an earlier agent without losing a packet', () => {
        const { before, after, answered, ...rest } = observed.takeover;
        expect(rest).toMatchObject({ faults: [], again: { changes: [], faults: [] }, lost: [] });
        expect(answered).toBeGreaterThan(3);
        expect(before).toContain('sk-vxlan');
        expect(after.toSorted()).toEqual(before.toSorted());
      });

      it('writes the list of networks again without losing a packet', () => {
        expect(observed.rewriting).toMatchObject({ chains: 1, faults: [], lost: [] });
        expect(observed.rewriting.answered).toBeGreaterThan(3);
      });
    },
  );

  describeWherePossible(lacking, `networks with the nftables ${title}`, () => {
    let observed: Observations;

    beforeAll(async () => {
      observed = await runScenario<Observations>(
        'nftables/large-network-scenario',
        [],
        environment,
      );
    });

    it('program networks without faults, and find no differences afterwards', () => {
      expect(observed.made.changes.length).toBeGreaterThan(1_000);
      expect(observed.made.faults).toEqual([]);
      expect(observed.again).toMatchObject({ changes: [], faults: [] });
    });

    it('keep an open guard as it is, also after a restart', () => {
      expect(observed.guard).toEqual({ faults: [], isOpen: true, changes: [] });
    });

    it('change one network and remove another, and find no differences afterwards', () => {
      expect(observed.changed.changes).toContain('remove chain inet sk-members sk-vni101');
      expect(observed.changed.faults).toEqual([]);
      expect(observed['changed again']).toMatchObject({ changes: [], faults: [] });
    });

    it('report from which hosts frames arrive, and the routes of the host', () => {
      expect(observed.received).toEqual(['100 192.0.2.2']);
      expect(observed.routes).toEqual(['192.0.2.0/24']);
    });

    it('leave nothing behind', () => {
      expect(observed.gone.faults).toEqual([]);
      expect(observed.left).toBe('a\nb');
    });
  });
}
