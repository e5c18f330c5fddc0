// Measures the time from the death of the leader until the next write succeeds, and with many keys in the store, its memory and the time
// that it needs after a restart of all members.

import { setTimeout as delay } from 'node:timers/promises';
import type { Measure, Sample } from './figure';
import { spreadOf } from './spread';
import type { Peer } from './peer';
import { memoryOfAll } from './processes';

export const failoverMeasures: readonly Measure[] = [
  { name: 'median', unit: 'ms', goal: { of: 'ratio', atMost: 1 } },
  { name: 'worst', unit: 'ms' },
];

export const keysMeasures: readonly Measure[] = [
  { name: 'loading', unit: 's' },
  { name: 'RSS a member', unit: 'MiB' },
  { name: 'PSS a member', unit: 'MiB' },
  { name: 'restart to first read', unit: 's' },
  { name: 'restart to first write', unit: 's' },
];

const attemptEveryMs = 20;
const attemptTimeoutMs = 10_000;
const settleMs = 700;
const serveLimitMs = 300_000;

/** Returns the time in milliseconds for each kill. */
export async function killLeaders(
  peer: Peer,
  kills: number,
  progress: (kill: number, ms: number) => void,
): Promise<number[]> {
  const times: number[] = [];
  for (let kill = 1; kill <= kills; kill += 1) {
    await peer.whole();
    // Members that have just restarted may still be busy.
    await delay(settleMs);
    const leader = await peer.leader();
    const killedAt = performance.now();
    await peer.kill(leader);
    await firstSuccess(() => peer.attempt(attemptTimeoutMs));
    const ms = performance.now() - killedAt;
    times.push(ms);
    progress(kill, ms);
    await peer.revive([leader]);
  }
  await peer.whole();
  return times;
}

export function failoverSample(times: readonly number[]): Sample {
  const spread = spreadOf(times);
  return { median: spread?.median ?? 0, worst: spread?.most ?? 0 };
}

/** Writes `count` keys, kills all members at the same time and restarts them. */
export async function measureKeys(peer: Peer, count: number): Promise<Sample> {
  const loaded = await peer.run({
    kind: 'fill',
    prefix: 'many/',
    keys: count,
    batch: 100,
    callers: 16,
  });
  await peer.whole();
  await delay(settleMs);
  const { residentKib, proportionalKib } = memoryOfAll(peer.pids());
  await Promise.all(peer.members.map((member) => peer.kill(member)));
  const startedAt = performance.now();
  const revived = peer.revive(peer.members);
  await firstSuccess(() => peer.attempt(attemptTimeoutMs, true));
  const readMs = performance.now() - startedAt;
  await firstSuccess(() => peer.attempt(attemptTimeoutMs));
  const writeMs = performance.now() - startedAt;
  await revived;
  return {
    ...loaded,
    'RSS a member': residentKib / 1_024 / peer.members.length,
    'PSS a member': proportionalKib / 1_024 / peer.members.length,
    'restart to first read': readMs / 1_000,
    'restart to first write': writeMs / 1_000,
  };
}

/** Starts attempts at a fixed rate without waiting for earlier ones, so that a hanging attempt does not delay the next. */
async function firstSuccess(attempt: () => Promise<void>): Promise<void> {
  const limit = performance.now() + serveLimitMs;
  let isDone = false;
  const attempts = new Set<Promise<void>>();
  await new Promise<void>((resolve, reject) => {
    const once = (): void => {
      const one = attempt().then(
        () => {
          isDone = true;
          clearInterval(timer);
          resolve();
        },
        () => undefined,
      );
      attempts.add(one);
      void one.finally(() => attempts.delete(one));
    };
    const timer = setInterval(() => {
      if (performance.now() > limit) {
        clearInterval(timer);
        reject(new Error(`no answer in ${serveLimitMs} ms`));
      } else if (!isDone && attempts.size < 64) once();
    }, attemptEveryMs);
    once();
  });
}
