import { expect, it } from '@jest/globals';
import type { TunnelPlan } from '@skein/dataplane';
import { FirstHandshakes } from './first-handshakes';

const peers = ['h1', 'h3', 'h4'].map((host) => ({
  host,
  keys: [{ publicKey: host, slot: 0 as const }],
  send: { ownKey: 'h2', peerKey: host },
}));
const plan: TunnelPlan = { keys: [], peers };

it('adds a peer without a handshake again, twice and from one side only, and then gives up', () => {
  let now = 0;
  const first = new FirstHandshakes('h2', { monotonicMs: () => now });
  const reached = new Set(['h4']);
  const removed: [number, string][] = [];
  for (; now < 7_000; now += 100) {
    first.follow(plan, reached);
    first.restartOverdue();
    const next = first.withoutRestarting(plan);
    const missing = peers.filter((peer) => !next?.peers.includes(peer));
    removed.push(...missing.map(({ host }): [number, string] => [now, host]));
    first.follow(next, reached);
    expect([first.endRestarts(next), first.hasFailed('h3')]).toEqual([missing.length > 0, false]);
  }
  expect(removed).toEqual([
    [500, 'h3'],
    [1_500, 'h3'],
  ]);
  expect(peers.map(({ host }) => first.hasFailed(host))).toEqual([true, true, false]);
});
