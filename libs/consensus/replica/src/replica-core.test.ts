// Rules for when a replica may answer. Drivers of Raft are known to have broken each of them.

import { describe, expect, it } from '@jest/globals';
import { pausedQuotaBytes } from '@skein/store';
import { TestCluster } from '../test/fixture';

const trio = ['r1', 'r2', 'r3'] as const;

function three(settings: ConstructorParameters<typeof TestCluster>[1] = {}) {
  const cluster = new TestCluster(trio, settings);
  const leader = cluster.leader();
  const [follower, other] = cluster.followers();
  if (follower === undefined || other === undefined) throw new Error('two followers');
  return { cluster, leader, follower, other };
}

describe('writes', () => {
  it('are answered once a majority holds them', () => {
    const { cluster, leader, follower, other } = three();
    cluster.reachable = new Set([leader.id]);
    const told = leader.put('a');
    cluster.settle();
    expect(told.now).toBeUndefined();
    cluster.reachable = undefined;
    cluster.pass(100);
    expect(told.now).toBe('done');
    expect([leader, follower, other].map((each) => each.valueOf('a'))).toEqual(['1', '1', '1']);
  });

  it('of keys and leases can be repeated while the store is copied, and deletes too', () => {
    const { cluster, leader } = three();
    // The members agree on a protocol with settings.
    cluster.pass(2_000);
    const kept = leader.put('a');
    leader.submit({ type: 'setSettings', quotaBytes: pausedQuotaBytes });
    cluster.settle();
    const changes = [
      leader.put('b'),
      leader.submit({ type: 'delete', key: 'a' }),
      leader.submit({ type: 'grantLease', lease: 'l', ttlMs: 500 }),
    ];
    cluster.settle();
    expect([kept, ...changes].map(({ now }) => now)).toEqual([
      ...['done', 'overloaded', 'overloaded', 'overloaded'],
    ]);
    expect(leader.valueOf('a')).toBe('1');
    leader.submit({ type: 'setSettings', quotaBytes: 0 });
    cluster.settle();
    const deleted = leader.submit({ type: 'delete', key: 'a' });
    cluster.settle();
    expect(deleted.now).toBe('done');
  });

  it('are refused only if they were certainly not executed', () => {
    const { cluster, leader, follower } = three();
    const told = leader.put('a');
    leader.flush();
    cluster.reachable = new Set([leader.id, follower.id]);
    cluster.settle();
    expect(told.now).toBe('done');
    const cut = leader.put('b');
    leader.flush();
    cluster.reachable = new Set(trio.filter((id) => id !== leader.id));
    cluster.pass(1_000);
    expect(leader.core.isLeading).toBe(false);
    expect(cut.now).toBeUndefined();
    cluster.pass(2_000);
    expect(cut.now).toBe('unknown_outcome');
  });

  it('get different errors depending on whether the client can safely repeat them', () => {
    const { cluster, leader } = three();
    const once = { client: 'c', sequence: 1 };
    const numbered = leader.submit({ type: 'put', key: 'a', value: '1', once });
    const plain = leader.put('b');
    leader.flush();
    cluster.reachable = new Set(trio.filter((id) => id !== leader.id));
    cluster.pass(3_000);
    expect([numbered.now, plain.now]).toEqual(['unavailable', 'unknown_outcome']);
    const successor = cluster.leader();
    const again = successor.submit({ type: 'put', key: 'a', value: '1', once });
    const twice = successor.submit({ type: 'put', key: 'a', value: '1', once });
    cluster.settle();
    expect([again.now, twice.now]).toEqual(['done', 'done']);
    expect(successor.core.store.range({ key: 'a' })).toMatchObject({
      reply: { kvs: [{ version: 1 }] },
    });
  });

  it('that are pending during a transfer are answered when the new leader commits them', () => {
    const { cluster, leader, follower } = three();
    const told = leader.put('a');
    let transferred = '';
    leader.flush();
    leader.core.transfer(follower.id, ({ ok }) => (transferred = String(ok)));
    cluster.pass(200);
    expect(cluster.leader().id).toBe(follower.id);
    expect([told.now, transferred]).toEqual(['done', 'true']);
  });
});

describe('reads', () => {
  it('wait for a confirmation that was requested after them', () => {
    const { cluster, leader } = three();
    const early = leader.read('a');
    leader.flush();
    cluster.reachable = new Set([leader.id]);
    const late = leader.read('a');
    cluster.settle();
    expect([early.now, late.now]).toEqual([undefined, undefined]);
    cluster.reachable = undefined;
    cluster.pass(100);
    expect([early.now, late.now]).toEqual(['none', 'none']);
  });

  it('are refused, not answered with old data, by a leader that was disconnected', () => {
    const { cluster, leader } = three();
    cluster.reachable = new Set(trio.filter((id) => id !== leader.id));
    // The old leader is paused while another one is elected and written to.
    const rest = trio.filter((id) => id !== leader.id);
    cluster.pass(1_500, rest);
    const successor = rest.map((id) => cluster.of(id)).find(({ core }) => core.isLeading);
    successor?.put('a', 'new');
    cluster.settle();
    expect(leader.core.isLeading).toBe(true);
    const told = leader.read('a');
    cluster.settle();
    expect(told.now).toBeUndefined();
    cluster.reachable = undefined;
    cluster.pass(100);
    expect(told.now).toBe('not_leader');
  });

  it('by lease are not served once the lease expires by the clock or a transfer starts', () => {
    const { cluster, leader, follower } = three({ leaseMs: 200 });
    cluster.pass(100);
    cluster.reachable = new Set([leader.id]);
    const held = leader.read('a', 'lease');
    leader.flush();
    expect(held.now).toBe('none');
    cluster.nowMs += 250;
    const late = leader.read('a', 'lease');
    leader.flush();
    expect(late.now).toBeUndefined();
    cluster.reachable = undefined;
    cluster.pass(100);
    leader.core.transfer(follower.id, () => undefined);
    const during = leader.read('a', 'lease');
    leader.flush();
    expect(during.now).toBeUndefined();
  });

  it('from memory wait after a restart until the log is applied again', () => {
    const { cluster, follower } = three();
    for (let n = 0; n < 5; n += 1) {
      cluster.leader().put('a', String(n));
      cluster.pass(50);
    }
    follower.crash();
    follower.start();
    expect(follower.disk.hardState.commit).toBeGreaterThan(0);
    expect(follower.read('a', 'stale').now).toBe('unavailable');
    cluster.pass(100);
    expect(follower.read('a', 'stale').now).toBe('4');
  });

  it('of bounded age count the age from when the confirmation was requested', () => {
    const { cluster, follower } = three();
    const first = follower.read('a', 'bounded', 300);
    cluster.settle();
    expect(first.now).toBe('none');
    cluster.reachable = new Set([follower.id]);
    cluster.nowMs += 250;
    expect(follower.read('a', 'bounded', 300).now).toBe('none');
    cluster.nowMs += 100;
    const old = follower.read('a', 'bounded', 300);
    expect(old.now).toBeUndefined();
    cluster.pass(1_000);
    expect(old.now).toBe('too_stale');
  });

  it('are linearizable on a follower too', () => {
    const { cluster, leader, follower } = three();
    const written = leader.put('a', 'x');
    cluster.settle();
    expect(written.now).toBe('done');
    const told = follower.read('a');
    cluster.settle();
    expect(told.now).toBe('x');
  });
});

describe('leases', () => {
  it('are expired only by a leader that has confirmed its leadership', () => {
    const { cluster, leader } = three();
    leader.submit({ type: 'grantLease', lease: 'l', ttlMs: 500 });
    cluster.settle();
    cluster.reachable = new Set(trio.filter((id) => id !== leader.id));
    cluster.pass(
      400,
      trio.filter((id) => id !== leader.id),
    );
    const before = leader.core.status().lastIndex;
    cluster.nowMs += 2_000;
    leader.core.tick(0);
    leader.flush();
    expect(leader.core.status().lastIndex).toBe(before);
    expect(leader.facts).not.toContainEqual({ kind: 'leaseExpired', lease: 'l' });
  });

  it('are renewed only by a leader that has confirmed its leadership', () => {
    const { cluster, leader } = three();
    leader.submit({ type: 'grantLease', lease: 'l', ttlMs: 500 });
    cluster.settle();
    const rest = trio.filter((id) => id !== leader.id);
    cluster.reachable = new Set(rest);
    cluster.pass(1_500, rest);
    let told: string | undefined;
    leader.core.keepAlive('l', (answered) => (told = answered.ok ? 'ok' : answered.refusal.code));
    cluster.settle();
    expect(told).toBeUndefined();
    cluster.reachable = undefined;
    cluster.pass(200);
    expect(told).toBe('not_leader');
  });

  it('expire after their time to live', () => {
    const { cluster, leader } = three();
    leader.submit({ type: 'grantLease', lease: 'l', ttlMs: 500 });
    leader.submit({ type: 'put', key: 'a', value: '1', lease: 'l' });
    cluster.pass(400);
    expect(leader.valueOf('a')).toBe('1');
    cluster.pass(200);
    expect(leader.valueOf('a')).toBe('none');
  });
});

describe('a stalled disk', () => {
  it('makes a leader step down within a second, without losing a write', () => {
    const { cluster, leader } = three();
    leader.put('a');
    cluster.settle();
    leader.disk.isStalled = true;
    const stuck = leader.put('b');
    cluster.pass(900);
    expect(leader.core.isLeading).toBe(false);
    expect(cluster.leader().id).not.toBe(leader.id);
    expect(cluster.leader().valueOf('a')).toBe('1');
    leader.disk.isStalled = false;
    cluster.pass(1_000);
    expect(stuck.now).toBe('done');
    expect(leader.valueOf('b')).toBe('1');
  });
});

describe('snapshots', () => {
  const small = { snapshotEntries: 20, trailingEntries: 5 };

  function fill(cluster: TestCluster, count: number): void {
    for (let n = 0; n < count; n += 1) {
      cluster.leader().put(`k${n}`, String(n));
      cluster.settle();
    }
    cluster.pass(200);
  }

  it('are saved, shorten the log to a few entries, and are enough for a restart', () => {
    const { cluster, leader, follower } = three(small);
    fill(cluster, 50);
    expect(follower.core.snapshotIndex).toBeGreaterThanOrEqual(20);
    const { firstIndex } = follower.core.status();
    expect(firstIndex).toBe(follower.core.snapshotIndex - 5 + 1);
    follower.crash();
    follower.start();
    cluster.pass(200);
    expect(follower.valueOf('k0')).toBe('0');
    expect(follower.core.store.status.stateHash).toBe(leader.core.store.status.stateHash);
  });

  it('restore a replica whose next entries were compacted, which does nothing else meanwhile', () => {
    const { cluster, leader, follower } = three(small);
    follower.crash();
    fill(cluster, 60);
    follower.start();
    follower.disk.isStalled = true;
    for (let n = 0; n < 40; n += 1) {
      cluster.pass(25);
      if (!follower.core.status().isInstalling) follower.disk.isStalled = false;
      cluster.settle();
    }
    cluster.pass(500);
    expect(follower.leaderships).toContain('replaced');
    expect(follower.core.store.status.stateHash).toBe(leader.core.store.status.stateHash);
  });

  it('are saved again if the leader cannot read them, even without new writes', () => {
    const { cluster, leader, follower } = three(small);
    follower.crash();
    fill(cluster, 50);
    leader.disk.isSnapshotDamaged = true;
    follower.start();
    cluster.pass(2_000);
    expect(leader.facts.filter(({ kind }) => kind === 'snapshotDamaged')).toHaveLength(1);
    expect(follower.leaderships).toContain('replaced');
    expect(follower.core.store.status.stateHash).toBe(leader.core.store.status.stateHash);
    expect(leader.core.isLeading).toBe(true);
  });

  it('change nothing if they are damaged, and are requested again', () => {
    const { cluster, leader, follower } = three(small);
    follower.crash();
    fill(cluster, 60);
    follower.start();
    follower.disk.damaged = 2;
    cluster.pass(1_000);
    expect(follower.disk.damaged).toBe(0);
    expect(follower.failure).toBeUndefined();
    expect(follower.leaderships.filter((each) => each === 'replaced')).toHaveLength(1);
    expect(follower.core.store.status.stateHash).toBe(leader.core.store.status.stateHash);
  });
});

describe('members', () => {
  function change(
    cluster: TestCluster,
    ...args: [Parameters<ReturnType<TestCluster['leader']>['core']['changeMembers']>[0]]
  ): { now?: string } {
    const told: { now?: string } = {};
    cluster.leader().core.changeMembers(args[0], (answered) => {
      told.now = answered.ok ? 'done' : answered.refusal.code;
    });
    return told;
  }

  it('are added as learners and then become voters', () => {
    const { cluster, leader } = three();
    for (let n = 0; n < 30; n += 1) leader.put(`k${n}`);
    const joining = cluster.add('r4');
    cluster.pass(500);
    expect(joining.core.status()).toMatchObject({ lastIndex: 0, role: 'follower', term: 0 });
    const told = change(cluster, { id: 'r4', action: 'add', learner: false });
    cluster.pass(500);
    expect(told.now).toBe('done');
    expect(leader.core.status().configuration).toMatchObject({
      incoming: ['r1', 'r2', 'r3', 'r4'],
      learners: [],
    });
    expect(joining.valueOf('k29')).toBe('1');
  });

  it('are not changed if the configuration is not the expected one, or the member is unknown', () => {
    const { cluster } = three();
    expect(change(cluster, { id: 'r4', action: 'add', expectedIndex: 99 }).now).toBe(
      'configuration_changed',
    );
    expect(change(cluster, { id: 'r9', action: 'promote' }).now).toBe('member_not_found');
  });

  it('learn that they were removed, report it once and send nothing more', () => {
    const { cluster, follower } = three();
    cluster.reachable = new Set(trio.filter((id) => id !== follower.id));
    const told = change(cluster, { id: follower.id, action: 'remove' });
    cluster.pass(300);
    expect(told.now).toBe('done');
    cluster.reachable = undefined;
    cluster.pass(1_000);
    expect(follower.core.isRemoved).toBe(true);
    expect(follower.facts.filter(({ kind }) => kind === 'removed')).toHaveLength(1);
    for (let n = 0; n < 100; n += 1) follower.core.tick(0);
    expect(cluster.mail.filter(({ message }) => message.from === follower.id)).toEqual([]);
  });

  it('stop leading after they have removed themselves, and the request is answered', () => {
    const { cluster, leader } = three();
    const told = change(cluster, { id: leader.id, action: 'remove' });
    cluster.pass(1_500);
    expect(told.now).toBe('done');
    expect(cluster.leader().id).not.toBe(leader.id);
  });
});

describe('reports of members to the leader', () => {
  it('raise the protocol version only when every voter supports it', () => {
    const cluster = new TestCluster(trio, { protocolMax: 1 });
    const version = () => cluster.leader().core.store.status.protocolVersion;
    for (const id of trio) {
      cluster.pass(2_000);
      expect(version()).toBe(1);
      cluster.of(id).crash();
      cluster.leader();
      cluster.of(id).start({ protocolMax: 2 });
    }
    cluster.pass(3_000);
    expect(version()).toBe(2);
  });

  it('stop a replica that does not support the agreed version', () => {
    const { cluster, follower } = three();
    cluster.pass(2_000);
    expect(follower.core.store.status.protocolVersion).toBe(2);
    follower.crash();
    follower.start({ protocolMax: 1 });
    cluster.pass(1_000);
    expect(follower.failure?.message).toContain('the cluster uses protocol 2');
  });
});

describe('a replica that was retired', () => {
  it('steps down, answers all pending requests and sends nothing more', () => {
    const { cluster, leader } = three();
    const written = leader.put('a');
    leader.flush();
    const read = leader.read('a');
    leader.core.retire();
    expect([written.now, read.now]).toEqual(['unknown_outcome', 'unavailable']);
    expect(leader.leaderships.at(-1)).toBe('left');
    expect(leader.put('b').now).toBe('unavailable');
    cluster.mail = [];
    leader.core.tick(0);
    expect(cluster.mail.filter(({ message }) => message.from === leader.id)).toEqual([]);
  });
});
