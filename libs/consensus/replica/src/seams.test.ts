// Interactions between the parts of a replica: a lease's checkpoint and its renewal, a removal and an operator's
// command.

import { describe, expect, it } from '@jest/globals';
import { createStore, type Outcome, type StoreReply, type StoreRequest } from '@skein/store';
import { TestCluster } from '../test/fixture';
import { LeaderTasks } from './leader-tasks';
import type { Answer } from './types';

/** The tasks of a leader whose writes wait until they are applied by hand. */
function leader() {
  const store = createStore({ protocolVersion: 2 });
  const log: { request: StoreRequest; answer: Answer<StoreReply> }[] = [];
  const clock = { nowMs: 0 };
  const leaderTasks: LeaderTasks = new LeaderTasks(
    {
      store: () => store,
      nowMs: () => clock.nowMs,
      wallMs: () => clock.nowMs,
      submit: (request, answer) => log.push({ request, answer }),
      confirm: (answer) => answer({ ok: true, reply: { asOfMs: clock.nowMs } }),
      said: () => undefined,
    },
    { historyRevisions: 1_000, historyMs: 0 },
  );
  const applyNext = (): StoreRequest => {
    const next = log.shift();
    if (next === undefined) throw new Error('nothing is on its way');
    const command = { at: clock.nowMs, requests: [next.request] };
    const outcomes: Outcome<StoreReply>[] = store.apply(store.appliedIndex + 1, command);
    leaderTasks.applied(command, outcomes);
    for (const outcome of outcomes) next.answer(outcome);
    return next.request;
  };
  leaderTasks.start();
  return { leaderTasks, store, log, clock, applyNext };
}

const minuteMs = 60_000;

describe('a lease that is renewed while a checkpoint of its remaining time is pending', () => {
  it('has its full time in the log before the renewal is answered', () => {
    const { leaderTasks, store, log, clock, applyNext } = leader();
    log.push({
      request: { type: 'grantLease', lease: 'l', ttlMs: 6 * minuteMs },
      answer: () => {},
    });
    applyNext();
    clock.nowMs = 5 * minuteMs + 1;
    leaderTasks.tick(clock.nowMs);
    expect(log.map(({ request }) => request.type)).toEqual(['checkpointLease']);
    let left: number | undefined;
    leaderTasks.keepAlive('l', () => (left = store.lease('l')?.remainingMs ?? 6 * minuteMs));
    while (log.length > 0) applyNext();
    expect(left).toBe(6 * minuteMs);
    expect(store.lease('l')).not.toHaveProperty('remainingMs');
  });

  it('has it too if another checkpoint is proposed while the last one is being replaced', () => {
    const { leaderTasks, store, log, clock, applyNext } = leader();
    log.push({
      request: { type: 'grantLease', lease: 'l', ttlMs: 20 * minuteMs },
      answer: () => {},
    });
    applyNext();
    clock.nowMs = 6 * minuteMs;
    leaderTasks.tick(clock.nowMs);
    applyNext();
    clock.nowMs = 12 * minuteMs;
    let left: number | undefined;
    leaderTasks.keepAlive('l', () => (left = store.lease('l')?.remainingMs ?? 20 * minuteMs));
    leaderTasks.tick(clock.nowMs);
    expect(log).toHaveLength(2);
    while (log.length > 0) applyNext();
    expect(left).toBe(20 * minuteMs);
    expect(store.lease('l')).not.toHaveProperty('remainingMs');
  });
});

describe('a new voter that has caught up only to a configuration without it', () => {
  it('believes that it was removed, and still helps to elect the next leader', () => {
    const cluster = new TestCluster(['r1', 'r2', 'r3']);
    const leader = cluster.leader();
    const others = cluster.followers().map(({ id }) => id);
    const setVoters = (...voters: string[]): void => {
      const change = { kind: 'set', voters, learners: [] } as const;
      leader.core.input({ kind: 'proposeConfiguration', id: -2, change });
      cluster.pass(1_000);
    };
    setVoters(leader.id, ...others.slice(1));
    setVoters(leader.id, ...others);
    // The new voter's log ends before the entry that names it, since these need several messages.
    for (let key = 0; key < 8; key += 1) {
      leader.put(`k${key}`, 'x'.repeat(400_000));
      cluster.settle();
    }
    const late = cluster.add('r4');
    const receive = late.core.receive.bind(late.core);
    late.core.receive = (message) => {
      if (message.from !== leader.id || !late.core.isRemoved) receive(message);
    };
    setVoters(leader.id, ...others, 'r4');
    expect(late.core.isRemoved).toBe(true);
    cluster.reachable = new Set([...others, 'r4']);
    expect(others).toContain(cluster.leader().id);
    expect(late.core.isRemoved).toBe(false);
  });
});

describe('a removed replica that an operator makes the only voter', () => {
  it('becomes the leader and can add a new member', () => {
    const cluster = new TestCluster(['r1', 'r2', 'r3']);
    const leader = cluster.leader();
    const [removed] = cluster.followers();
    if (removed === undefined) throw new Error('a follower');
    leader.put('a');
    cluster.pass(200);
    leader.core.changeMembers({ id: removed.id, action: 'remove' }, () => undefined);
    cluster.pass(1_000);
    cluster.reachable = new Set([removed.id, 'r4']);
    expect(removed.core.isRemoved).toBe(true);
    removed.core.forceConfiguration({ incoming: [removed.id], outgoing: [], learners: [] });
    cluster.settle();
    expect(removed.core.isLeading).toBe(true);
    expect(removed.core.isRemoved).toBe(false);
    const joining = cluster.add('r4');
    removed.core.changeMembers({ id: 'r4', action: 'add', learner: false }, () => undefined);
    cluster.pass(2_000);
    expect(removed.core.status().configuration.incoming).toContain('r4');
    expect(joining.valueOf('a')).toBe('1');
  });
});

describe('a voter that restarts with an empty disk', () => {
  function replaced() {
    const cluster = new TestCluster(['r1', 'r2', 'r3']);
    const leader = cluster.leader();
    const [holder, other] = cluster.followers();
    if (holder === undefined || other === undefined) throw new Error('two followers');
    cluster.pass(500);
    cluster.reachable = new Set([leader.id, holder.id]);
    const told = leader.put('a');
    cluster.settle();
    expect(told.now).toBe('done');
    holder.crash();
    holder.disk.replace();
    holder.start();
    return { cluster, leader, holder, other };
  }

  it('does not vote for a candidate that lacks an entry it had acknowledged', () => {
    const { cluster, leader, holder, other } = replaced();
    cluster.reachable = new Set([holder.id, other.id]);
    cluster.pass(3_000);
    expect([holder, other].filter(({ core }) => core.isLeading)).toEqual([]);
    cluster.reachable = undefined;
    cluster.pass(3_000);
    expect(cluster.leader().valueOf('a')).toBe('1');
    expect([leader, holder, other].map((each) => each.valueOf('a'))).toEqual(['1', '1', '1']);
    expect(holder.core.status().isRecovering).toBe(false);
  });

  it('gets all entries back from the leader and counts again', () => {
    const { cluster, leader, holder, other } = replaced();
    cluster.reachable = undefined;
    cluster.pass(1_000);
    expect(holder.valueOf('a')).toBe('1');
    expect(holder.facts).toContainEqual({ kind: 'recovered' });
    other.crash();
    const told = leader.put('b');
    cluster.pass(500);
    expect(told.now).toBe('done');
  });

  it('does not recover if its disk was always empty: in a new cluster, or as a new member', () => {
    const cluster = new TestCluster(['r1', 'r2', 'r3']);
    cluster.of('r3').crash();
    cluster.leader().put('a');
    cluster.settle();
    cluster.of('r3').start();
    cluster.add('r4');
    cluster.leader().core.changeMembers({ id: 'r4', action: 'add', learner: false }, () => {});
    cluster.pass(1_000);
    for (const id of ['r3', 'r4']) {
      expect(cluster.of(id).valueOf('a')).toBe('1');
      expect(cluster.of(id).facts).not.toContainEqual({ kind: 'recovered' });
    }
  });
});

describe('a request about a lease that is in the log twice', () => {
  const once = { client: 'c1', sequence: 1, settledBelow: 1 };
  const grant = { type: 'grantLease', ttlMs: 1_000, lease: 'a' } as const;
  const entry = (request: StoreRequest) => ({ request, answer: () => undefined });

  it('does not let a lease be renewed whose end is proposed', () => {
    const { leaderTasks, log, clock, applyNext } = leader();
    log.push(entry({ ...grant, once }), entry({ ...grant, once }));
    applyNext();
    leaderTasks.tick((clock.nowMs = 1_000));
    applyNext();
    const renewals: boolean[] = [];
    leaderTasks.keepAlive('a', ({ ok }) => renewals.push(ok));
    expect([renewals, applyNext().type]).toEqual([[false], 'expireLease']);
  });

  it('does not keep a later lease of the same name from expiring', () => {
    const { leaderTasks, log, clock, applyNext } = leader();
    const revoke = { type: 'revokeLease', lease: 'a', once } as const;
    log.push(...[grant, revoke, grant, revoke].map(entry));
    while (log.length > 0) applyNext();
    leaderTasks.tick((clock.nowMs = 1_000));
    expect(log).toMatchObject([{ request: { type: 'expireLease', lease: 'a' } }]);
  });
});
