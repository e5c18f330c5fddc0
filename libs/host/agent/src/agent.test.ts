// The regular check for drift while shares are pushed. Uses a reconciler that only counts calls, and a clock that the
// test advances.

import { beforeEach, describe, expect, it, jest } from '@jest/globals';
import type { Share } from '@skein/contracts';
import { digestOf } from '@skein/share';
import type { Time } from '@skein/basics';
import { bareAgent } from '../test/bare-agent';
import type { Agent } from './agent';
import type { Reconciler } from './kernel/reconciler';

const reconcileMs = 2_000;
const share: Share = { hosts: [], networks: [], endpoints: [] };

let now: number;
let timers: { at: number; action: () => void }[];
let looks: number[];
let revision: number;
/** How long the kernel needs for one push. */
let programMs: number;
/** How long one check takes. */
let lookMs: number;
/** What a check finds if pushes have outdated it. Undefined: there is nothing to read. */
let suspects: (() => string[]) | undefined;
let repaired: number;
let agent: Agent;
/** Whether a request is answered when a share arrives. */
let isAwaited: boolean;
let soon: (() => void)[];
let programmed: number;

const after: Time['after'] = (ms, action) => {
  const timer = { at: now + ms, action };
  timers.push(timer);
  return () => {
    timers = timers.filter((other) => other !== timer);
  };
};
const nextIteration = () => new Promise<void>((resolve) => void setImmediate(resolve));

async function pass(ms: number): Promise<void> {
  await nextIteration();
  const end = now + ms;
  for (;;) {
    const next = timers.toSorted((one, other) => one.at - other.at)[0];
    if (next === undefined || next.at > end) break;
    now = next.at;
    timers = timers.filter((other) => other !== next);
    next.action();
    await nextIteration();
  }
  now = end;
}

const push = (pushed = share) => {
  revision += 1;
  const digest = digestOf(pushed);
  return agent.pushes.program({
    kind: 'snapshot',
    revision,
    digest,
    share: pushed,
  });
};

function start(): void {
  now = revision = programMs = lookMs = 0;
  timers = [];
  looks = [];
  soon = [];
  programmed = repaired = 0;
  suspects = undefined;
  isAwaited = false;
  const reconciler: Partial<Reconciler> = {
    programChanges: async () => false,
    program: () => {
      programmed += 1;
      return new Promise((resolve) => void after(programMs, () => resolve(undefined)));
    },
    look: async () => {
      looks.push(now);
      if (lookMs > 0) await new Promise<void>((resolve) => void after(lookMs, resolve));
      return suspects === undefined ? null : new Map();
    },
    suspectsIn: () => new Set(suspects?.()),
    repair: async () => ((repaired += 1), []),
  };
  const clock = { after, monotonicMs: () => now, wallMs: () => now };
  agent = bareAgent(
    { ...clock, soon: (action) => void soon.push(action) },
    reconcileMs,
    reconciler,
  );
  agent.endpoints.attaches.shareChanged = () => isAwaited;
}

beforeEach(() => {
  start();
  agent.pushes.open();
});

it.each(['follow', 'advance', 'program', 'refresh', 'programmed'] as const)(
  'confirms nothing after an exception in `%s`, until it has programmed the whole share',
  async (step) => {
    const { saved, current, mailbox } = agent.state;
    const { reconciler, heartbeats, status } = agent;
    const part = {
      follow: saved,
      advance: current,
      program: reconciler,
      refresh: reconciler.guard,
      programmed: heartbeats,
    }[step];
    await Promise.all([push(), pass(1)]);
    const failing = jest
      .spyOn(part as unknown as Record<string, () => void>, step)
      .mockImplementation(() => {
        throw new Error('no memory');
      });
    const answers = Promise.allSettled([push({ ...share, peers: [] }), mailbox.program(true)]);
    await pass(2_500);
    expect(await answers).toMatchObject(Array(2).fill({ reason: { code: 'unavailable' } }));
    const faults = [{ code: 'program_failed', message: expect.stringContaining('no memory') }];
    expect(status.heartbeat).toMatchObject({ programmed: 1, faults });
    failing.mockRestore();
    reconciler.programChanges = async () => true;
    const before = programmed;
    await pass(1_000);
    expect([programmed - before, status.head.programmed, status.faults]).toEqual([1, 2, []]);
  },
);

describe('a restarted agent', () => {
  beforeEach(start);

  it('avoids lost hosts only once it has a share, and after the push that it programs', async () => {
    agent.state.mailbox.post({ kind: 'hostsLost', hosts: new Set(['h2']) });
    await nextIteration();
    expect(programmed).toBe(0);
    agent.pushes.open();
    programMs = 10;
    void push();
    await nextIteration();
    agent.state.mailbox.post({ kind: 'hostsLost', hosts: new Set() });
    await pass(9);
    expect(programmed).toBe(1);
    await pass(20);
    expect(programmed).toBe(2);
  });

  it('programs only snapshots that are as new as its registration', async () => {
    const [stale, fresh] = [push(), push()];
    await pass(1);
    expect(programmed).toBe(0);
    agent.pushes.open(2);
    await nextIteration();
    await pass(1);
    expect(await stale).toMatchObject({ snapshotWanted: true, programmed: 0 });
    expect(await fresh).toMatchObject({ snapshotWanted: false, programmed: 2 });
  });

  it('refuses pushes while it cannot register', async () => {
    const answer = push().catch((thrown: unknown) => thrown);
    await pass(1_000);
    expect(await answer).toMatchObject({ code: 'unavailable' });
    expect(programmed).toBe(0);
  });

  it('withdraws its endpoints without a registration', async () => {
    await Promise.all([agent.pushes.withdraw(new Error('removed')), pass(1)]);
    expect(programmed).toBe(1);
  });

  it('refuses pushes after a dismissal, until it has registered again', async () => {
    await Promise.all([agent.pushes.withdraw(new Error('removed')), pass(1)]);
    await expect(Promise.race([push(), nextIteration()])).rejects.toThrow('removed');
    agent.pushes.open();
    const [reply] = await Promise.all([push(), pass(1)]);
    expect(reply.snapshotWanted).toBe(false);
  });
});

describe('the check for drift', () => {
  it('starts after the first push, and repeats regularly', async () => {
    await pass(10_000);
    expect(looks).toEqual([]);
    void push();
    await pass(3 * reconcileMs);
    expect(looks).toHaveLength(3);
  });

  it('is not delayed by frequent pushes', async () => {
    for (let step = 0; step < 40; step += 1) {
      void push();
      await pass(reconcileMs / 4);
    }
    expect(looks.length).toBeGreaterThanOrEqual(8);
  });

  it('reads only once in four intervals while pushes follow each other closely', async () => {
    for (let ms = 0; ms < 9 * reconcileMs; ms += 20) {
      void push();
      await pass(20);
    }
    expect(looks).toEqual([4 * reconcileMs, 8 * reconcileMs]);
  });

  it.each([
    ['holds back no push while it finds only their changes', () => [`row ${now}`], 0],
    ['holds back pushes to repair a difference that stays', () => ['row 1'], 1],
  ])('%s, if it takes long', async (_, found, isRepaired) => {
    [lookMs, suspects] = [200, found];
    void push();
    await pass(reconcileMs + 2 * lookMs);
    let longestMs = (repaired = 0);
    for (let ms = 0; ms < 20 * reconcileMs; ms += 100) {
      const sentAt = now;
      void push().then(() => (longestMs = Math.max(longestMs, now - sentAt)));
      await nextIteration();
      await pass(100);
    }
    expect([Math.sign(longestMs), Math.sign(repaired)]).toEqual([isRepaired, isRepaired]);
  });

  it('runs as soon as the kernel is free, if it was due during a change', async () => {
    programMs = reconcileMs * 1.5;
    void push();
    await pass(programMs);
    void push();
    await pass(reconcileMs - 1);
    void push();
    await pass(reconcileMs * 3);
    expect(looks[0]).toBeGreaterThan(programMs + reconcileMs);
    expect(looks[0]).toBeLessThan(programMs * 3 + reconcileMs);
    expect(looks.length).toBeGreaterThan(0);
  });

  it('runs again soon after a check that was delayed', async () => {
    lookMs = 3_000;
    void push();
    await pass(60_000);
    expect(looks.length).toBeGreaterThanOrEqual(7);
  });

  it('keeps its interval after a few slow checks on a busy machine', async () => {
    lookMs = 150;
    void push();
    await pass(10_000);
    expect(looks).toEqual([2_000, 4_150, 6_300, 8_450]);
  });

  it('uses a fiftieth of the time if checks stay slow', async () => {
    lookMs = 70;
    void push();
    await pass(120_000);
    const [before = 0, last = 0] = looks.slice(-2);
    expect(last - before - lookMs).toBeCloseTo(50 * lookMs);
  });

  it('runs less often if there are very many entries to read', async () => {
    lookMs = 1_000;
    const endpoints = Array.from({ length: 50_000 }, (_, at) => ({
      id: `e${at}`,
      networkId: 'n1',
      host: 'h2',
      name: `e${at}`,
      aliases: [],
      addresses: ['10.1.0.2/8'],
      mac: '02:42:0a:01:00:02',
    }));
    void push({ ...share, endpoints });
    await pass(60_000);
    expect(looks).toEqual([2_000, 13_000, 28_000, 43_000, 58_000]);
  });

  it('stops with the agent', async () => {
    void push();
    await pass(reconcileMs);
    agent.stop();
    void push();
    await pass(5 * reconcileMs);
    expect(looks).toHaveLength(1);
  });
});

describe('a share for which a request waits', () => {
  it('is programmed after the request is answered', async () => {
    isAwaited = true;
    const pushed = push();
    await nextIteration();
    expect(programmed).toBe(0);
    for (const action of soon) action();
    await nextIteration();
    expect(programmed).toBe(1);
    await pass(0);
    expect((await pushed).programmed).toBe(1);
  });

  it('is programmed at once if no request waits', async () => {
    void push();
    await nextIteration();
    expect(programmed).toBe(1);
    expect(soon).toEqual([]);
  });
});
