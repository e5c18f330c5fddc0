// How soon followers replace a leader, depending on what the transport knows of it. All draw the longest election timeout.

import { expect, it } from '@jest/globals';
import { TestCluster, tickMs, type TestReplica } from '../test/fixture';

function clusterWithLongestTimeouts(priority = 50, leaseMs?: number): TestCluster {
  const cluster = new TestCluster(['r1', 'r2', 'r3'], { random: () => 0.99, priority, leaseMs });
  cluster.pass(40 * tickMs, ['r2']);
  expect(cluster.leader().id).toBe('r2');
  return cluster;
}

/** Ticks of the member alone, from the leader's last message to its campaign. */
function ticksToCampaign(cluster: TestCluster, member: TestReplica): number {
  let ticks = 0;
  for (; member.core.status().role === 'follower'; ticks += 1) cluster.pass(tickMs, [member.id]);
  return ticks;
}

it.each([
  { id: 'r1', priority: 50, unreachable: 'r2', ticks: 11 },
  { id: 'r3', priority: 50, unreachable: 'r2', ticks: 13 },
  { id: 'r3', priority: 100, unreachable: 'r2', ticks: 10 },
  { id: 'r1', priority: 10, unreachable: 'r2', ticks: 18 },
  { id: 'r1', priority: 50, unreachable: 'r3', ticks: 19 },
])(
  '$id of priority $priority, led by r2, campaigns after $ticks ticks if $unreachable is unreachable',
  ({ id, priority, unreachable, ticks }) => {
    const cluster = clusterWithLongestTimeouts(priority);
    cluster.of(id).core.input({ kind: 'unreachable', peer: unreachable });
    expect(ticksToCampaign(cluster, cluster.of(id))).toBe(ticks);
  },
);

it('elects the successor at its first request, although the other voter ticks later and there are leases', () => {
  const cluster = clusterWithLongestTimeouts(50, 9 * tickMs);
  cluster.of('r2').crash();
  cluster.of('r1').core.input({ kind: 'unreachable', peer: 'r2' });
  cluster.pass(10 * tickMs);
  expect(cluster.of('r1').core.isLeading).toBe(false);
  cluster.pass(tickMs, ['r1']);
  expect(cluster.of('r1').core.isLeading).toBe(true);
});

it('waits the whole timeout again once the leader is heard', () => {
  const cluster = clusterWithLongestTimeouts();
  cluster.of('r1').core.input({ kind: 'unreachable', peer: 'r2' });
  cluster.pass(2 * tickMs, ['r2']);
  expect(ticksToCampaign(cluster, cluster.of('r1'))).toBe(19);
});

it('asks about the connection of a silent leader once, and never while it is heard', () => {
  const cluster = clusterWithLongestTimeouts();
  cluster.pass(100 * tickMs);
  expect(cluster.of('r1').checked).toEqual([]);
  cluster.of('r2').crash();
  cluster.pass(9 * tickMs);
  expect(cluster.of('r1').checked).toEqual(['r2']);
});
