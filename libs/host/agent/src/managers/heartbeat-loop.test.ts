// How the agent handles leases and refusals in the registry's answers. The test answers instead of a registry.

import { beforeEach, describe, expect, it } from '@jest/globals';
import { hostProtocolVersion, SkeinError } from '@skein/contracts';
import { silentLogger } from '@skein/messaging';
import type { AgentEvent } from '../mailbox';
import { HeartbeatLoop } from './heartbeat-loop';

type Answer = object | SkeinError;

let now: number;
let timers: { at: number; action: () => void }[];
let asked: string[];
let requests: object[];
let answers: Answer[];
let leases: [number, number, number][];
let dismissed: string[];
let repairs: Record<string, number>;
let needsLease: boolean;
let refusesPushes: boolean;
let heartbeats: HeartbeatLoop;

function post(event: AgentEvent): void {
  if (event.kind === 'leaseGranted')
    leases.push([event.sentAt.monotonicMs, event.sentAt.wallMs, event.leaseMs]);
  if (event.kind === 'tooOld') refusesPushes = true;
  if (event.kind === 'dismissed') dismissed.push(event.refusal.code);
}

beforeEach(() => {
  now = 1_000;
  timers = [];
  asked = [];
  requests = [];
  answers = [];
  leases = [];
  dismissed = [];
  [repairs, needsLease, refusesPushes] = [{}, false, false];
  const registration = { id: 'h1', name: 'h1', vtep: '192.0.2.1', gossip: '', underlayMtu: 1500 };
  heartbeats = new HeartbeatLoop({
    messenger: {
      request: (async (contract: { verb: string }, request: object) => {
        asked.push(contract.verb);
        requests.push(request);
        now += 30;
        const answer = answers.shift() ?? { revision: 1, registerAgain: false };
        if (answer instanceof SkeinError) throw answer;
        return { protocolVersion: hostProtocolVersion, ...answer };
      }) as never,
    },
    time: {
      after: (ms, action) => {
        const timer = { at: now + ms, action };
        timers.push(timer);
        return () => void timers.splice(timers.indexOf(timer), 1);
      },
      monotonicMs: () => now,
      wallMs: () => now + 1_000_000,
    },
    logger: silentLogger,
    registration: () => ({
      ...registration,
      bootId: 'boot-1',
      features: ['ipv6'],
      version: '0.2.0',
    }),
    heartbeat: () => ({
      host: 'h1',
      bootId: 'boot-1',
      programmed: now,
      digest: '',
      repairs,
      opinions: [],
      features: ['ipv6'],
      version: '0.2.0',
    }),
    needsLease: () => needsLease,
    mailbox: { post },
  });
  heartbeats.start();
});

/** Runs the next timer and everything that follows from it at once. Returns how long it waited. */
async function next(): Promise<number> {
  const timer = timers.shift()!;
  const waited = timer.at - now;
  now = Math.max(now, timer.at);
  timer.action();
  for (let round = 0; round < 20; round += 1) await Promise.resolve();
  return waited;
}

const welcome = { host: {}, revision: 1, peers: [] };

it('registers again if the data has changed while a registration was on its way', async () => {
  answers = [welcome, welcome];
  const first = next();
  heartbeats.renew();
  await first;
  await next();
  expect(asked).toEqual(['register-host', 'register-host']);
});

describe('a quiet time', () => {
  beforeEach(async () => {
    answers = [welcome, { revision: 1, registerAgain: false, leaseMs: 5_000, restMs: 5_000 }];
    for (let step = 0; step < 3; step += 1) await next();
    asked = [];
  });

  it('ends in time for the registry', async () => {
    const [[sentAt = 0] = []] = leases;
    while (asked.length === 0) await next();
    expect(now - sentAt).toBeGreaterThan(4_000);
    expect(now - sentAt).toBeLessThanOrEqual(5_000);
  });

  it('ends when the host has news', async () => {
    repairs = { link: 1 };
    await next();
    expect(asked).toEqual(['heartbeat']);
  });

  it('takes one look a second, and one heartbeat in four seconds', async () => {
    answers = Array(20).fill({ revision: 1, registerAgain: false, leaseMs: 5_000, restMs: 5_000 });
    const endMs = now + 60_000;
    let looks = 0;
    for (; now < endMs; looks += 1) await next();
    expect([looks, asked.length]).toEqual([60, 15]);
  });

  it('ends within half a second when gossip has news, however much follows', async () => {
    const dueMs = now + 500;
    heartbeats.expectNews();
    now += 400;
    heartbeats.expectNews();
    expect(timers.map(({ at }) => at)).toEqual([dueMs]);
  });

  it('ends at once when the registry calls', async () => {
    await heartbeats.beatNow();
    expect([asked, timers.length]).toEqual([['heartbeat'], 1]);
  });

  it('ends before a fenced endpoint is confirmed', async () => {
    await heartbeats.programmed();
    expect(asked).toEqual([]);
    needsLease = true;
    await heartbeats.programmed();
    expect(asked).toEqual(['heartbeat']);
  });
});

describe('heartbeat loop', () => {
  it('counts a lease from when the heartbeat was sent', async () => {
    answers = [welcome, { revision: 1, registerAgain: false, leaseMs: 5_000 }];
    await next();
    const sentAt = now + 500;
    await next();
    expect(leases).toEqual([[sentAt, sentAt + 1_000_000, 5_000]]);
  });

  it('announces its stop with a last heartbeat', async () => {
    answers = [welcome, {}];
    await next();
    await heartbeats.announceStop();
    expect(asked).toEqual(['register-host', 'heartbeat']);
    expect(requests.at(-1)).toMatchObject({ isStopping: true });
    expect(timers).toEqual([]);
  });

  it.each<[string, Answer[]]>([
    ['its registration', [{ ...welcome, protocolVersion: 6 }]],
    ['a heartbeat', [welcome, { registerAgain: false, protocolVersion: 6, leaseMs: 5_000 }]],
    ['a refused field', [welcome, new SkeinError('invalid_request', 'problems: unknown field')]],
  ])('waits for the upgrade if %s shows that the registry is too old', async (_, given) => {
    answers = [...given, welcome];
    while (answers.length > 1) await next();
    expect(heartbeats.trouble).toMatch(
      /upgrade all managers to 0\.8\.0 first.*version_unsupported/,
    );
    expect([dismissed, leases, refusesPushes]).toEqual([[], [], true]);
    await next();
    expect([asked.at(-1), heartbeats.trouble]).toEqual(['register-host', undefined]);
  });

  it('works with a registry of the previous release', async () => {
    answers = [{ ...welcome, protocolVersion: 7 }, { protocolVersion: 7 }];
    for (let step = 0; step < 2; step += 1) await next();
    expect([heartbeats.trouble, refusesPushes]).toEqual([undefined, false]);
  });

  it('ignores an answer without a lease, or one that asks it to register again', async () => {
    answers = [welcome, {}, { revision: 1, registerAgain: true, leaseMs: 5_000 }, welcome];
    for (let step = 0; step < 4; step += 1) await next();
    expect(asked).toEqual(['register-host', 'heartbeat', 'heartbeat', 'register-host']);
    expect(leases).toEqual([]);
  });

  it('reports that its boot was refused, and asks again at longer intervals', async () => {
    answers = [
      welcome,
      { revision: 1, registerAgain: true },
      new SkeinError('host_removed', 'restart it'),
      new SkeinError('host_removed', 'restart it'),
      welcome,
    ];
    for (let step = 0; step < 3; step += 1) await next();
    expect(dismissed).toEqual(['host_removed']);
    expect(await next()).toBe(5_000);
    await next();
    expect(asked.slice(-3)).toEqual(['register-host', 'register-host', 'register-host']);
    await next();
    expect(asked.at(-1)).toBe('heartbeat');
  });

  it('names the boot that it replaces, once a refusal has named it', async () => {
    const facts = { host: 'h1', registered: 'boot-0' };
    answers = [new SkeinError('boot_unconfirmed', 'name it', { facts }), welcome];
    await next();
    expect(dismissed).toEqual([]);
    expect(requests).toEqual([expect.not.objectContaining({ replaces: expect.anything() })]);
    expect(await next()).toBe(200);
    expect(requests[1]).toMatchObject({ bootId: 'boot-1', replaces: 'boot-0' });
  });

  it('keeps its endpoints if another machine has taken its place', async () => {
    answers = [new SkeinError('boot_replaced', 'replaced')];
    await next();
    expect(dismissed).toEqual([]);
    expect(heartbeats.troubleCode).toBe('boot_replaced');
  });

  it('keeps its endpoints while it only has to wait', async () => {
    answers = [new SkeinError('host_held_back', 'wait'), welcome];
    await next();
    expect(dismissed).toEqual([]);
    expect(await next()).toBe(200);
  });
});

it('registers at once when NATS is connected again, and only once', async () => {
  answers = Array.from({ length: 5 }, () => new SkeinError('unavailable', 'NATS is not connected'));
  for (let attempt = 0; attempt < 5; attempt += 1) await next();
  answers = [{ revision: 1, peers: [] }];
  heartbeats.reconnected();
  const waited = next();
  heartbeats.reconnected();
  expect(await waited).toBe(0);
  heartbeats.reconnected();
  expect(timers.map(({ at }) => at - now)).toEqual([500]);
});
