// When the agent renews the guards in the kernel, with which ports and for how long.

import { beforeEach, describe, expect, it } from '@jest/globals';
import type { Change, Kernel } from '@skein/kernel';
import { silentLogger } from '@skein/messaging';
import { guardRenewal, type GuardedNetwork } from '@skein/dataplane';
import { LeaseGuard } from './lease-guard';

const web = { netns: 'skein-100', ports: ['vxlan0', 'va'] };

let now: number;
let guarded: GuardedNetwork[];
let isWritable: boolean;
let written: (readonly Change[])[];
let guard: LeaseGuard;

beforeEach(() => {
  now = 10_000;
  guarded = [web];
  isWritable = true;
  written = [];
  guard = new LeaseGuard({
    guarded: () => guarded,
    kernel: {
      apply: async (changes) => {
        if (!isWritable) return [{ at: 0, code: 'program_failed', message: 'refused' }];
        written.push(changes);
        return [];
      },
    } as Kernel,
    time: { monotonicMs: () => now },
    logger: silentLogger,
  });
});

/** Grants a lease for a heartbeat sent at this monotonic time. The wall clock is an hour ahead of it. */
const granted = (sentAt: number) =>
  guard.granted({ monotonicMs: sentAt, wallMs: sentAt + 3_600_000 }, 5_000);

describe('a granted lease', () => {
  it('opens the guard for its remaining time, counted from when the heartbeat was sent', async () => {
    await granted(9_700);
    expect(written).toEqual([guardRenewal({ ...web, leftMs: 4_700, endWallMs: 3_614_700 })]);
  });

  it('does not open the guard if the answer came too late', async () => {
    await granted(5_000);
    await granted(4_000);
    expect(written).toEqual([]);
  });

  it('is neither shortened by an older lease that arrives later, nor extended by a repeated one', async () => {
    await granted(9_700);
    await granted(9_100);
    await granted(9_700);
    expect(written).toHaveLength(1);
  });

  it('is written again with its remaining time when the share has other endpoints', async () => {
    await granted(10_000);
    await guard.refresh();
    expect(written).toHaveLength(1);
    now += 1_000;
    const next = { ...web, ports: ['vxlan0', 'vb'] };
    guarded = [next];
    await guard.refresh();
    expect(written[1]).toEqual(guardRenewal({ ...next, leftMs: 4_000, endWallMs: 3_615_000 }));
  });

  it('is written again if that failed, or if the guards were created again', async () => {
    isWritable = false;
    await granted(10_000);
    isWritable = true;
    await guard.refresh();
    expect(written).toHaveLength(1);
    await guard.reopen();
    expect(written).toHaveLength(2);
  });

  it('is not written again after it has expired', async () => {
    await granted(10_000);
    now += 5_000;
    await guard.reopen();
    expect(written).toHaveLength(1);
  });
});
