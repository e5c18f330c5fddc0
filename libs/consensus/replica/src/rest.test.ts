// A cluster of three with the default timeouts, whose store is idle.

import { beforeEach, expect, it } from '@jest/globals';
import { TestCluster, tickMs, type TestReplica } from '../test/fixture';
import { replicaDefaults, type ReplicaSettings } from './settings';

const defaults = { restMs: replicaDefaults.restMs, leaseMs: 225 };

let cluster: TestCluster;
let leader: TestReplica;

function start(settings: Partial<ReplicaSettings> = {}, ids = ['a', 'b', 'c']): void {
  cluster = new TestCluster(ids, { ...defaults, ...settings });
  leader = cluster.leader();
  cluster.pass(5_000);
}

beforeEach(() => start());

/** Of all members together, in the next ten seconds. */
function countTicks(): number {
  const sum = (): number =>
    [...cluster.replicas.values()].reduce((total, { ticks }) => total + ticks, 0);
  const before = sum();
  cluster.pass(10_000);
  return sum() - before;
}

function passUntilRestBegins(): void {
  const { pausedUntilMs } = leader;
  while (leader.pausedUntilMs <= pausedUntilMs) cluster.pass(tickMs);
}

function msToReplaceLeader(): number {
  const lostAt = cluster.nowMs;
  leader.crash();
  const write = cluster.leader().put('k');
  cluster.settle();
  expect(write.now).toBe('done');
  return cluster.nowMs - lostAt;
}

it('ticks about once a second, and keeps its leader', () => {
  const { term } = leader.core.status();
  expect(countTicks()).toBeLessThan(30);
  cluster.pass(600_000);
  expect(cluster.leader().core.status().term).toBe(term);
});

it('an only member rests too', () => {
  start({}, ['a']);
  expect(countTicks()).toBeLessThan(15);
});

it('replaces a leader that is lost at the start of a rest within 1.6 s', () => {
  passUntilRestBegins();
  expect(msToReplaceLeader()).toBeLessThanOrEqual(1_600);
});

it.each([
  ['write', () => leader.put('k')],
  ['read', () => leader.read('k')],
  ['lease read', () => leader.read('k', 'lease')],
])('a %s is answered at once, and brings the short timeout back', (_, ask) => {
  passUntilRestBegins();
  const answer = ask();
  cluster.settle();
  expect(answer.now).toBeDefined();
  cluster.pass(1_500);
  expect(msToReplaceLeader()).toBeLessThanOrEqual(500);
});

it("a rest does not lengthen the leader's lease", () => {
  passUntilRestBegins();
  cluster.reachable = new Set(cluster.followers().map(({ id }) => id));
  cluster.pass(250);
  const read = leader.read('k', 'lease');
  cluster.settle();
  expect(read.now).toBeUndefined();
});

it('renews a lease without ending the rest, and expires it on time', () => {
  leader.submit({ type: 'grantLease', lease: 'l', ttlMs: 2_500 });
  for (let round = 0; round < 5; round += 1) {
    cluster.pass(800);
    leader.core.keepAlive('l', () => undefined);
    cluster.settle();
  }
  expect(leader.core.isIdle).toBe(true);
  cluster.pass(2_475);
  expect(leader.core.store.lease('l')).toBeDefined();
  cluster.pass(2 * tickMs);
  expect(leader.core.store.lease('l')).toBeUndefined();
});

it('does not rest while a member accepts no rest, as one of 0.6.0', () => {
  const { term } = leader.core.status();
  cluster.followers()[0]?.start({ restMs: 0 });
  cluster.pass(5_000);
  expect(countTicks()).toBe((3 * 10_000) / tickMs);
  expect(cluster.leader().core.status().term).toBe(term);
});

it('does not rest while a member is down, and rests again when it is back', () => {
  const { term } = leader.core.status();
  const [follower] = cluster.followers();
  follower?.crash();
  cluster.pass(2_000);
  expect(leader.core.isIdle).toBe(false);
  follower?.start();
  cluster.pass(5_000);
  expect(countTicks()).toBeLessThan(30);
  expect(cluster.leader().core.status().term).toBe(term);
});

it('a leader that is cut off at rest steps down', () => {
  cluster.reachable = new Set(cluster.followers().map(({ id }) => id));
  cluster.pass(1_500);
  expect(leader.core.isLeading).toBe(false);
});

/** The leader does not run for this time. */
function stallLeader(ms: number): void {
  const stalled = cluster.leader();
  const dueAt = Math.max(cluster.nowMs, stalled.pausedUntilMs);
  const others = cluster.followers().map(({ id }) => id);
  cluster.reachable = new Set(others);
  cluster.pass(ms, others);
  cluster.reachable = undefined;
  if (cluster.nowMs > dueAt) stalled.core.tick(0, cluster.nowMs - dueAt);
  cluster.settle();
}

it('keeps a leader that stalls for longer than a store under load would allow', () => {
  const { term } = leader.core.status();
  passUntilRestBegins();
  cluster.pass(875);
  stallLeader(325);
  expect(cluster.leader().core.status().term).toBe(term);
});

it('replaces a lost leader as soon after delays have doubled the timeouts', () => {
  for (const { core } of cluster.followers()) core.tick(0, 100);
  cluster.pass(5_000);
  passUntilRestBegins();
  expect(msToReplaceLeader()).toBeLessThanOrEqual(1_600);
});

it('does not rest while the machine is busy, and rests again after some calm minutes', () => {
  passUntilRestBegins();
  stallLeader(1_100);
  cluster.pass(5_000);
  expect(leader.core.isIdle).toBe(false);
  cluster.pass(200_000);
  expect(leader.core.isIdle).toBe(true);
});
