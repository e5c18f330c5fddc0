// Programs the kernel also with the libnftables of Debian 11, the oldest supported release.

import { beforeAll, expect, it } from '@jest/globals';
import { describeWherePossible } from '../support/where-possible';
import { runScenario } from './run-scenario';
import { toolReleases } from './tool-releases';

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

for (const { title, environment, lacking } of await toolReleases()) {
  describeWherePossible(lacking, `networks with the nftables ${title}`, () => {
    let observed: Observations;

    beforeAll(async () => {
      observed = await runScenario<Observations>('old-tools-scenario', [], environment);
    }, 180_000);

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
