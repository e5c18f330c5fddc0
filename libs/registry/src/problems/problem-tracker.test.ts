// The list follows the causes of problems, and does not flap (P15).

import { beforeEach, expect, it } from '@jest/globals';
import type { Mute, Problem } from '@skein/contracts';
import { ofCluster, ofHost, ofNetwork, raise, type RaisedProblem } from '@skein/problems';
import { ProblemTracker } from './problem-tracker';
import { shortened } from './short-list';

const down = (id: string) => raise('host_down.silent', ofHost({ id }), { reason: 'silent' });
const cutOff = raise(
  'port_without_backend',
  ofNetwork('shop'),
  { ports: '80', stopped: '' },
  { hosts: ['h1'] },
);
const namesOf = (problems: readonly Problem[]) => problems.map((one) => one.code);

let nowMs = 0;
const time = { monotonicMs: () => nowMs, wallMs: () => nowMs };
let tracker: ProblemTracker;
beforeEach(() => void (tracker = new ProblemTracker(time)));

/** Makes a round every five seconds, and returns what was announced after each. */
function during(seconds: number, found: RaisedProblem[], mutes: Mute[] = []): string[] {
  return Array.from({ length: seconds / 5 }, () => {
    nowMs += 5_000;
    tracker.update(found, mutes);
    return namesOf(tracker.announced()).join();
  });
}

it('announces a problem when it has lasted, and ends it when it has been gone for a moment', () => {
  const since = nowMs + 5_000;
  expect(during(15, [down('h1')])).toEqual(['', '', 'host_down']);
  expect(tracker.lasting()).toMatchObject([{ subject: 'h1', since }]);
  expect(during(15, [])).toEqual(['host_down', 'host_down', '']);
});

it('shows a problem that has just begun only in the fresh list', () => {
  during(5, [down('h1')]);
  expect([namesOf(tracker.present()), tracker.lasting()]).toEqual([['host_down'], []]);
  during(5, []);
  expect(tracker.present()).toEqual([]);
});

it('never announces a problem that comes and goes, and never ends one that only pauses', () => {
  const flapping = () => [1, 2, 3].flatMap(() => [...during(10, [down('h1')]), ...during(5, [])]);
  expect(new Set(flapping())).toEqual(new Set(['']));
  during(15, [down('h1')]);
  expect(new Set(flapping())).toEqual(new Set(['host_down']));
});

it('waits as long as the finder asks, as for a planned reboot', () => {
  const planned = { ...down('h1'), patienceMs: 300_000 };
  expect(new Set(during(300, [planned]))).toEqual(new Set(['']));
  expect(during(5, [planned])).toEqual(['host_down']);
});

it('announces a cause, and not the consequence that ends a moment after it', () => {
  expect(during(60, [cutOff, down('h1')]).at(-1)).toBe('host_down');
  expect(tracker.lasting()[1]).toMatchObject({ followsFrom: { code: 'host_down', subject: 'h1' } });
  expect([...during(5, [cutOff]), ...during(20, [])].join()).not.toContain(cutOff.code);
});

it('keeps the problems of the last registry until the hosts can have reported again', () => {
  during(15, [down('h1'), down('h2')]);
  const stored = tracker.announced();
  tracker = new ProblemTracker(time);
  tracker.resume(stored);
  expect(new Set(during(25, []))).toEqual(new Set(['host_down,host_down']));
  during(10, [down('h2')]);
  expect(tracker.announced()).toEqual([stored[1]]);
});

it('mutes a host with what follows for it, but no dead port and no unconfirmed restore', () => {
  const restored = raise('restore_unconfirmed.advice', ofCluster, {});
  const manager = raise('manager_down', ofHost({ id: 'h1' }), {});
  const mutes = [down('h1'), restored].map(({ code, subject }) => ({ code, subject }));
  during(60, [down('h1'), manager, cutOff, down('h2'), restored], mutes);
  expect(tracker.announced().map(({ subject }) => subject)).toEqual(['shop', 'h2', 'cluster']);
  const muted = tracker.lasting().filter(({ isMuted }) => isMuted);
  expect(namesOf(muted)).toEqual(['host_down', 'manager_down']);
});

it('never announces a note', () => {
  during(7_200, [raise('too_few_managers.one', ofCluster, {})]);
  expect(tracker.present()).toMatchObject([{ isNote: true }]);
  expect(tracker.lasting()).toEqual([]);
});

it('stays short when 5,000 hosts are down', () => {
  during(
    15,
    Array.from({ length: 5_000 }, (_, at) => down(`h${at}`)),
  );
  const list = shortened(tracker.lasting());
  expect(list).toHaveLength(11);
  expect(list.at(-1)?.detail).toMatch(/^4990 more, of h10, /);
  expect(JSON.stringify(list).length).toBeLessThan(10_000);
});
