// The store on an external etcd whose connections break, whose members are killed, replaced or require a password.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { AuthService, MaintenanceService } from '@skein/etcd-protocol';
import { EtcdCluster, lacksEtcd } from '@skein/harness/etcd';
import type { RevisionEvents, TransactionReply } from '@skein/store-client';
import { eventually } from '@skein/waiting';
import { CutProxy } from '../support/cut-proxy';
import { describeWherePossible } from '../support/where-possible';

const elapsed = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

describeWherePossible(lacksEtcd, 'one member of etcd', () => {
  let cluster: EtcdCluster;
  beforeAll(async () => {
    cluster = await EtcdCluster.start(1);
  });
  afterAll(() => cluster?.stop());

  it('does each write once although answers are lost', async () => {
    const proxy = await CutProxy.start(cluster.addresses[0] ?? '');
    const store = cluster.store({ members: [proxy.address] });
    const writers = 8;
    const writes = 25;
    let answered = 0;
    let isDone = false;
    const writing = Promise.all(
      Array.from({ length: writers }, async (_, writer) => {
        const replies: TransactionReply[] = [];
        for (let n = 0; n < writes; n += 1) {
          const put = { type: 'put', key: `once/${writer}`, value: String(n) } as const;
          const success = [
            { ...put, previous: true },
            { type: 'range' as const, key: put.key },
          ];
          replies.push(await store.txn({ success }, { timeoutMs: 20_000 }));
          answered += 1;
        }
        return replies;
      }),
    ).finally(() => (isDone = true));
    let cuts = 0;
    while (!isDone) {
      const before = answered;
      await eventually(() => isDone || answered > before + writers, 20_000);
      proxy.isMute = true;
      await elapsed(10);
      proxy.cut();
      proxy.isMute = false;
      cuts += 1;
    }
    const all = await writing;
    proxy.stop();
    expect(cuts).toBeGreaterThan(3);
    for (const replies of all) {
      const results = replies.map(({ results: [put, range] }) => [
        put?.type === 'put' ? put.previous?.value : undefined,
        range?.type === 'range' ? [range.kvs[0]?.value, range.kvs[0]?.version] : undefined,
      ]);
      const expected = replies.map((_, n) => [
        n === 0 ? undefined : String(n - 1),
        [String(n), n + 1],
      ]);
      expect(results).toEqual(expected);
    }
  });

  it('logs in again when its token is no longer valid, and says when it is refused', async () => {
    const root = cluster.store();
    const { connection } = root;
    const call = <Request, Response>(
      method: Parameters<typeof connection.call<Request, Response>>[0],
      request: Request,
    ) => connection.call(method, request, 5_000);
    const user = { name: 'root', password: 'secret', options: undefined, hashedPassword: '' };
    await call(AuthService.userAdd, user);
    await call(AuthService.roleAdd, { name: 'root' });
    await call(AuthService.userGrantRole, { user: 'root', role: 'root' });
    await call(AuthService.authEnable, {});
    const store = cluster.store({ user: { name: 'root', password: 'secret' } });
    await store.put({ key: 'auth/a', value: '1' });
    const seen: RevisionEvents[] = [];
    const watch = store.watch({ prefix: 'auth/', onEvents: (each) => seen.push(...each) });
    await watch.opened;
    // Tokens are in the memory of the member.
    await cluster.kill('e1');
    await cluster.restart('e1');
    const other = cluster.store({ user: { name: 'root', password: 'secret' } });
    await other.put({ key: 'auth/a', value: '2' }, { timeoutMs: 20_000 });
    await eventually(() => expect(seen).toHaveLength(1));
    watch.close();
    const wrong = cluster.store({ user: { name: 'root', password: 'wrong' } });
    await expect(wrong.get('auth/a')).rejects.toMatchObject({ code: 'forbidden' });
    await expect(cluster.store().get('auth/a')).rejects.toMatchObject({ code: 'forbidden' });
  });
});

describeWherePossible(lacksEtcd, 'three members of etcd', () => {
  let cluster: EtcdCluster;
  beforeAll(async () => {
    cluster = await EtcdCluster.start(3);
  });
  afterAll(() => cluster?.stop());

  it('delivers each revision once while leaders are killed', async () => {
    const store = cluster.store();
    const seen: RevisionEvents[] = [];
    const watch = store.watch({ prefix: 'watched/', onEvents: (each) => seen.push(...each) });
    await watch.opened;
    const written: number[] = [];
    let isWriting = true;
    const writing = (async () => {
      for (let n = 0; isWriting; n += 1) {
        const put = { key: `watched/${n % 5}`, value: String(n) };
        written.push((await store.put(put, { timeoutMs: 20_000 })).revision);
      }
    })();
    for (let round = 0; round < 2; round += 1) {
      const leader = await leaderOf(cluster);
      await cluster.kill(leader);
      const before = written.length;
      await eventually(() => expect(written.length).toBeGreaterThan(before + 5), 20_000);
      await cluster.restart(leader);
    }
    isWriting = false;
    await writing;
    await eventually(() => expect(seen.length).toBeGreaterThanOrEqual(written.length));
    watch.close();
    expect(seen.map(({ revision }) => revision)).toEqual(written);
    const values = seen.flatMap(({ events }) => events.map(({ kv }) => kv.value));
    expect(values).toEqual(written.map((_, n) => String(n)));
  });

  it('asks for a new start when etcd was replaced by an empty one', async () => {
    const store = cluster.store();
    for (let n = 0; n < 20; n += 1) await store.put({ key: 'replaced/a', value: String(n) });
    const restarted = new Promise<number>((resolve) => {
      const watch = store.watch({
        prefix: 'replaced/',
        onEvents: () => undefined,
        onCompacted: resolve,
      });
      void watch.opened.then(async () => {
        await Promise.all(cluster.names.map((name) => cluster.kill(name)));
        await Promise.all(cluster.names.map((name) => cluster.replace(name)));
      });
    });
    expect(await restarted).toBeLessThan(20);
    await store.put({ key: 'replaced/a', value: 'new' }, { timeoutMs: 20_000 });
    expect(await store.get('replaced/a')).toMatchObject({ value: 'new', version: 1 });
  });
});

async function leaderOf(cluster: EtcdCluster): Promise<string> {
  const { connection } = cluster.store();
  return eventually(async () => {
    for (const [at, address] of cluster.addresses.entries()) {
      const status = await connection
        .call(MaintenanceService.status, {}, 1_000, address)
        .catch(() => undefined);
      if (status !== undefined && status.leader !== 0n && status.leader === status.header?.memberId)
        return cluster.names[at] ?? '';
    }
    return false;
  });
}
