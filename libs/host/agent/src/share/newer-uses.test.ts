// A host that hears of newer uses chooses the backends of a service as the registry would.

import { expect, it } from '@jest/globals';
import type { ShareService } from '@skein/contracts';
import { withNewerBackends, type NewerUse } from './newer-uses';

const hosts = { down: new Set<string>(), revived: [], drained: [] };

it.each([
  // The committed backend is `a`, and `b` has started or changed since the commit.
  ['serving', 'starting', undefined, 'a draining, b serving'],
  ['serving', 'starting', 'starting', 'a serving, b serving'],
  ['draining', 'unhealthy', 'stopping', 'a serving, b draining'],
  ['draining', 'paused', 'unhealthy', 'a draining, b serving'],
  ['serving', undefined, 'starting', 'a serving, b draining'],
] as const)('a was %s and %s, and b is %s: %s', (state, ofCommitted, unready, expected) => {
  const committed = {
    name: 'web',
    backends: [{ endpointId: 'a', host: 'h1', state }],
    ...(ofCommitted && { unready: { a: ofCommitted } }),
  } as ShareService;
  const endpoint = { id: 'b', host: 'h2', addresses: ['10.1.0.3/24'], unready };
  const newer = { endpoint, services: ['web'] } as NewerUse;
  const { backends } = withNewerBackends(committed, [newer], hosts);
  expect(backends.map((own) => `${own.endpointId} ${own.state}`).join(', ')).toBe(expected);
});

it.each([
  [{}, 'serving'],
  [{ 'skein.service.address': 'true' }, 'draining'],
])('the only container is paused, and has the labels %j: %s', (labels, state) => {
  const committed = { name: 'web', backends: [], isAutomatic: true } as unknown as ShareService;
  const endpoint = { id: 'b', host: 'h2', addresses: ['10.1.0.3/24'], unready: 'paused' };
  const newer = { endpoint, labels, services: ['web'] } as unknown as NewerUse;
  expect(withNewerBackends(committed, [newer], hosts).backends).toMatchObject([{ state }]);
});
