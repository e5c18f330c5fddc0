import { expect, it } from '@jest/globals';
import { hostNetns } from '@skein/kernel';
import { DriftSchedule } from './drift-schedule';

/** Returns the namespaces that these checks read while the kernel announces nothing. */
function idleReads(networks: number, checks: number): string[] {
  const all = new Set([hostNetns, ...Array.from({ length: networks }, (_, at) => `sk${at}`)]);
  const schedule = new DriftSchedule();
  return Array.from({ length: checks }).flatMap(() => {
    const due = schedule.next(all, []);
    for (const netns of due) schedule.done(netns);
    return due;
  });
}

it.each([
  [1, 16],
  [4, 16],
  [60, 240],
  [600, 2_400],
])('reads each of %i unchanged networks once in %i checks', (networks, checks) => {
  const reads = idleReads(networks, checks);
  const ofNetworks = reads.filter((netns) => netns !== hostNetns);
  expect([ofNetworks.length, new Set(ofNetworks).size]).toEqual([networks, networks]);
  expect(reads.length - networks).toBe(checks / 16);
});
