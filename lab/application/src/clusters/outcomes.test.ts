import { expect, it } from '@jest/globals';
import { problemOf, tally, type EventOutcome } from './outcomes';

it('counts the writes of one event, and the lost writes of all events', () => {
  const writes = [
    { endedAtMs: 0, number: 1 },
    { endedAtMs: 9_000, number: 2 },
    { endedAtMs: 9_500, error: 'refused' },
    { endedAtMs: 12_000, number: 3 },
    { endedAtMs: 12_200, number: 4 },
  ];
  expect(tally({ writes, stored: [2, 3, 4] }, 2)).toEqual({
    acknowledged: 2,
    failed: 1,
    firstError: 'refused',
    lost: 1,
    pauseMs: 3_000,
  });
});

const good = {
  acknowledged: 9,
  failed: 0,
  firstError: undefined,
  lost: 0,
  pauseMs: 0,
  changedAddresses: 0,
};
const refused = { ...good, failed: 1, firstError: 'refused' };

it.each<[string, EventOutcome, EventOutcome, boolean, string | undefined]>([
  ['a cluster that does not recover', { problem: 'down' }, good, false, 'down'],
  ['lost writes', { ...good, lost: 2 }, good, false, '2 acknowledged writes are lost'],
  ['a broken control', good, { problem: 'down' }, false, 'the control failed: down'],
  [
    'a failed write while the leader runs',
    refused,
    good,
    true,
    'writes failed only on Skein: refused',
  ],
  ['a write that fails on both sides', refused, refused, true, undefined],
  ['a failed write in a failover', refused, good, false, undefined],
])('judges %s', (_, skein, bridge, sparesLeader, problem) => {
  expect(problemOf(skein, bridge, sparesLeader)).toBe(problem);
});
