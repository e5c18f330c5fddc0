import { expect, it } from '@jest/globals';
import type { ServiceView } from '@skein/contracts';
import { aloneProblems, unreadyProblems } from './service-problems';

it.each([
  [{ unreadyForMs: 60_000 }, undefined],
  [{ backends: [{ reason: 'starting' }, { reason: 'unhealthy' }] }, /skein.health=ignore/],
  [{ backends: [{ reason: 'check_failing' }] }, /skein service show pg db/],
  [{ unreadyForMs: 12_000, backends: [{ reason: 'unhealthy' }] }, /are unready/],
  [{ unreadyForMs: 0, backends: [{ reason: 'paused' }] }, /are paused/],
  [{ resolvesTo: 'e1' }, /still resolves to them/],
  [{ live: 1 }, /still leads to them/],
])('a service whose backends are unready, with %j', (fields, pattern) => {
  const service = {
    name: 'db',
    unreadyForMs: 200_000,
    backends: [{ reason: 'starting' }],
    ...fields,
  };
  const problems = unreadyProblems({ name: 'pg', services: 'vip' }, service as ServiceView);
  expect(problems.map(({ detail }) => detail)).toEqual(
    pattern ? [expect.stringMatching(pattern)] : [],
  );
});

it.each([
  [{ aloneForMs: 60_000 }, undefined],
  [{ aloneForMs: 200_000 }, /update pg db --no-address`.*update pg db --address`/],
  [{ aloneForMs: 200_000, resolvesTo: 'e1' }, undefined],
])('one container behind an automatic address, with %j', (fields, pattern) => {
  const problems = aloneProblems({ network: 'pg', name: 'db', ...fields } as ServiceView);
  expect(problems.map(({ detail }) => detail)).toEqual(
    pattern ? [expect.stringMatching(pattern)] : [],
  );
});
