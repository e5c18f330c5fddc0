import { expect, it } from '@jest/globals';
import type { Opinion } from '@skein/contracts';
import { decideCut } from './liveness-rule';
import { Roster, type Heartbeat } from './roster';

const beat = { bootId: 'b', programmed: 1, digest: '', repairs: {}, opinions: [] };
const deadPath: Heartbeat = {
  ...beat,
  host: 'h1',
  reachability: [{ host: 'h2', network: 'n', state: 'none' }],
};

it('does not take the restart of an agent for a dead path, and shows a path that stays dead', () => {
  const roster = new Roster(0);
  const deadPathsAt = (ms: number): number => {
    roster.heartbeat(deadPath, ms);
    return roster.pathsFrom('h1').length;
  };
  expect(deadPathsAt(1_000)).toBe(1);
  roster.heartbeat({ ...beat, host: 'h2', isStopping: true }, 2_000);
  expect(deadPathsAt(9_000)).toBe(0);
  roster.registered('h2', 10_000);
  expect([deadPathsAt(11_000), deadPathsAt(15_000)]).toEqual([0, 1]);
});

/** What the two other hosts say of h3: before it registers, then once a second. It sends no heartbeat. */
it.each<[string, Opinion['state'], Opinion['state'][], number]>([
  ['was reported dead before', 'dead', ['dead'], 10],
  ['was suspected before', 'suspect', ['dead'], 10],
  ['was found again by gossip, and then dies', 'dead', ['dead', 'alive', 'dead'], 3],
  ['was reported alive before', 'alive', ['dead'], 2],
])('a host that registers and %s (%s, %j) is down after %i s', (_, before, after, seconds) => {
  const roster = new Roster(0);
  const report = (state: Opinion['state'], at: number): void => {
    for (const host of ['h1', 'h2'])
      roster.heartbeat({ ...beat, host, opinions: [{ host: 'h3', state, incarnation: 1 }] }, at);
  };
  report(before, 0);
  roster.registered('h3', 0);
  const up = ['h1', 'h2', 'h3'].map((id) => ({ id, state: 'up' as const }));
  const downAt = Array.from({ length: 20 }, (_each, at) => at + 1).find((second) => {
    const now = second * 1_000;
    report(after[second - 1] ?? 'dead', now);
    return (
      decideCut({ now, holdDownUntil: 0, hosts: roster.observe(up), cutsAt: [] }).down.length > 0
    );
  });
  expect(downAt).toBe(seconds);
});
