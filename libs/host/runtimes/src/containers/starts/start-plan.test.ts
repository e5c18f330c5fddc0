// What becomes of the containers whose last start has failed.

import { expect, it } from '@jest/globals';
import { givenContainer } from '../../../test/given-container';
import type { Container, FailedStart } from '../container';
import { planStarts, type StartSituation } from './start-plan';

const failed = (name: string, cause: FailedStart['cause'], facts: Partial<Container> = {}) =>
  givenContainer({ name, state: 'stopped', failedStart: { cause, error: 'why' }, ...facts });
const guestOf = (awaited: string, facts: Partial<Container> = {}): Container =>
  failed('guest', 'dependency', {
    failedStart: { cause: 'dependency', error: '', awaited },
    ...facts,
  });

/** Returns what becomes of each container that is started or named. */
function outcomes(containers: Container[], more: Partial<StartSituation> = {}): string[] {
  const calm = { isDrained: false, wasTried: () => false };
  const { starts, down } = planStarts(containers, { ...calm, isDue: () => true, ...more });
  const started = starts.flatMap(({ container, dependents }) => [container, ...dependents]);
  return [
    ...started.map(({ name }) => `${name} starts`),
    ...down.map((own) => `${own.name} ${own.state}`),
  ];
}

it.each([
  ['outage', {}, ['db starts']],
  ['boot', {}, ['db starts']],
  ['outage', { hasRestartPolicy: false }, []],
  ['outage', { startedAtMs: 0 }, ['db left']],
  ['boot', { startedAtMs: 0 }, ['db starts']],
  ['refusal', {}, ['db failed']],
  ['refusal', { startedAtMs: 0 }, []],
  ['other', {}, []],
] as const)('after the cause %s, with %j: %j', (cause, facts, expected) => {
  expect(outcomes([failed('db', cause, facts)])).toEqual(expected);
});

it.each([
  [{}, 'starts'],
  [{ isDrained: true }, 'waiting'],
  [{ isDue: () => false }, 'failed'],
])('a guest shares the fate of its owner: %j %s', (situation, fate) => {
  const containers = [failed('vpn', 'outage'), guestOf('vpn')];
  expect(outcomes(containers, situation)).toEqual([`vpn ${fate}`, `guest ${fate}`]);
});

it.each([
  ['names it by its id', guestOf('id-of-vpn'), true],
  ['has no restart policy', guestOf('vpn', { hasRestartPolicy: false }), false],
  ['shares the network of another', guestOf('vpn2'), false],
])('after a refused container, one that %s', (_, guest, isStarted) => {
  expect(outcomes([failed('vpn', 'outage'), guest]).includes('guest starts')).toBe(isStarted);
});

it("names a container whose repeated start has failed for a reason that is not Skein's", () => {
  expect(outcomes([failed('db', 'other')], { wasTried: () => true })).toEqual(['db failed']);
});
