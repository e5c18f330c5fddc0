// Leaders that are slow, in a cluster of three with the default timeouts of 250 to 500 ms.

import { beforeEach, expect, it } from '@jest/globals';
import { TestCluster } from '../test/fixture';

let cluster: TestCluster;

beforeEach(() => {
  cluster = new TestCluster(['a', 'b', 'c']);
  cluster.leader();
  cluster.pass(500);
});

/** The leader does not run for this time. Returns whether the others have elected another one. */
function isReplacedAfter(ms: number): boolean {
  const { core } = cluster.leader();
  const { term } = core.status();
  const others = cluster.followers().map(({ id }) => id);
  cluster.reachable = new Set(others);
  cluster.pass(ms, others);
  cluster.reachable = undefined;
  // Its first tick afterwards is that late.
  core.tick(0, ms);
  cluster.pass(500);
  return cluster.leader().core.status().term > term;
}

it('an election that did not help makes the next one less eager', () => {
  expect([isReplacedAfter(700), isReplacedAfter(700), isReplacedAfter(700)]).toEqual([
    true,
    false,
    false,
  ]);
});

it('a short delay that caused no election prepares for a longer one', () => {
  expect([isReplacedAfter(200), isReplacedAfter(600)]).toEqual([false, false]);
});

it('a lost leader is replaced within 3.5 s however busy the members were', () => {
  isReplacedAfter(1_000);
  isReplacedAfter(1_000);
  expect(isReplacedAfter(3_500)).toBe(true);
});

it('a lost leader is also replaced within 3.5 s with the longer timeouts of public addresses', () => {
  cluster = new TestCluster(['a', 'b', 'c'], { electionTicks: 40 });
  cluster.leader();
  cluster.pass(500);
  isReplacedAfter(2_500);
  isReplacedAfter(2_500);
  expect([isReplacedAfter(1_400), isReplacedAfter(3_500)]).toEqual([false, true]);
});

it('a configured timeout that is longer than that is not shortened', () => {
  cluster = new TestCluster(['a', 'b', 'c'], { electionTicks: 100 });
  cluster.leader();
  cluster.pass(500);
  expect(isReplacedAfter(2_400)).toBe(false);
});

it('a few calm minutes bring the short timeout back', () => {
  isReplacedAfter(1_000);
  cluster.pass(200_000);
  expect(isReplacedAfter(700)).toBe(true);
});

it('a leader whose process has ended is replaced at once', () => {
  isReplacedAfter(200);
  const [{ id: peer }, followers] = [cluster.leader(), cluster.followers()];
  for (const { core } of followers) core.input({ kind: 'unreachable', peer });
  expect(isReplacedAfter(400)).toBe(true);
});
