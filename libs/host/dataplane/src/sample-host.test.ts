import { expect, it } from '@jest/globals';
import { features } from './features';
import { sampleChanges, sampleSettings, sampleShare, sampleTables } from './sample-host';
import type { SharePart } from './share';

it('uses every feature, so that no rules go unchecked', () => {
  const parts = sampleShare.networks.flatMap((network): SharePart[] => {
    const place = { network, netns: 'sample' };
    return [
      { type: 'network', ...place },
      ...sampleShare.endpoints.map((endpoint) => ({ type: 'local', ...place, endpoint }) as const),
      ...(sampleShare.services ?? []).map(
        (service) => ({ type: 'service', ...place, service }) as const,
      ),
    ];
  });
  const unused = features.filter((feature) =>
    parts.every((part) => feature(part, sampleSettings).length === 0),
  );
  expect(unused).toEqual([]);
  expect(sampleTables().map(({ table }) => table)).toContain('ip skein-relay');
});

it('has no name that can become a keyword of nftables', () => {
  const names = sampleChanges()[0].flatMap(({ object }) => {
    if (object.kind === 'chain') return object.name === object.hook?.name ? [] : object.name;
    return object.kind === 'set' || object.kind === 'counter' ? object.name : [];
  });
  expect(names.length).toBeGreaterThan(100);
  expect(names.filter((name) => !name.startsWith('sk-'))).toEqual([]);
});
