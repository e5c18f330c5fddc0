import { expect, it } from '@jest/globals';
import type { Container } from './container';
import { Readiness, type Expectation, type Verdict } from './readiness';
import { containerOf } from '../../test/sample-project';

const ended = (exitCode: number): Partial<Container> => ({ state: 'exited', exitCode });
const crashed = (restarts: number): Partial<Container> => ({ state: 'restarting', restarts });

// The container is seen once each second.
it.each<[Expectation['outcome'], Partial<Container>[], Verdict]>([
  ['runs', [{}, {}], 'pending'],
  ['runs', [{}, {}, {}], 'ready'],
  ['runs', [{ health: 'healthy' }], 'ready'],
  ['runs', [{}, {}, { health: 'starting' }], 'pending'],
  ['runs', [{ health: 'unhealthy' }], { failure: 'is unhealthy' }],
  ['runs', [ended(0)], { failure: 'has ended with the code 0' }],
  ['runs', [{}, { restarts: 1 }], { failure: 'keeps restarting' }],
  ['either', [ended(0)], 'ready'],
  ['either', [{}, crashed(3)], 'pending'],
  ['either', [{}, {}, { restarts: 1, startedAt: 'later' }], 'pending'],
  ['either', [{}, crashed(8)], { failure: 'keeps restarting' }],
  ['ends', [{}, {}, {}], 'pending'],
  ['ends', [ended(1)], { failure: 'has ended with the code 1' }],
])('a container that %s, seen as %j, is %j', (outcome, looks, expected) => {
  const readiness = new Readiness({ outcome, watchMs: 2_000 });
  const verdicts = looks.map((look, at) =>
    readiness.judge(containerOf('h1', 'web', look), at * 1_000),
  );
  expect(verdicts.at(-1)).toEqual(expected);
});
