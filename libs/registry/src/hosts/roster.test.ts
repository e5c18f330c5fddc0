import { expect, it } from '@jest/globals';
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
