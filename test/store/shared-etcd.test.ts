// An etcd that several clusters share, each with a prefix, and that does not answer every request.

import { afterAll, beforeAll, expect, it, jest } from '@jest/globals';
import { historyContract, SkeinError, type Contract } from '@skein/contracts';
import { KVService } from '@skein/etcd-protocol';
import { EtcdCluster, lacksEtcd } from '@skein/harness/etcd';
import { EtcdRequests, type EtcdStore } from '@skein/store-etcd';
import { eventually } from '@skein/waiting';
import { describeWherePossible } from '../support/where-possible';

describeWherePossible(lacksEtcd, 'an etcd that several clusters share', () => {
  let etcd: EtcdCluster;
  let one: EtcdStore;
  let other: EtcdStore;
  beforeAll(async () => {
    etcd = await EtcdCluster.start(1);
    one = etcd.store({ prefix: 'one' });
    other = etcd.store({ prefix: 'other' });
  });
  afterAll(() => etcd?.stop());

  it('keeps their leases apart, also those with the same name', async () => {
    for (const store of [one, other]) {
      await store.grantLease({ ttlMs: 60_000, lease: 'mine' });
      await store.put({ key: 'leased', value: '', lease: 'mine' });
    }
    const { leases } = await one.leases();
    expect(leases.filter(({ owner }) => owner === undefined)).toHaveLength(1);
    await other.revokeLease('mine');
    expect(await one.get('leased')).toBeDefined();
  });

  it('reports progress to a watch although only another cluster writes', async () => {
    const { revision } = await one.put({ key: '/skein/a', value: '' });
    let reached = 0;
    await other.put({ key: '/skein/a', value: '' });
    const watch = one.watch({
      prefix: '/skein/',
      fromRevision: revision + 1,
      onEvents: () => undefined,
      onProgress: (through) => (reached = through),
    });
    await eventually(() => expect(reached).toBeGreaterThan(revision));
    for (let n = 0; n < 3; n += 1) {
      await other.put({ key: '/skein/a', value: '' });
      const current = await one.range({ key: '/skein/a' });
      await eventually(() => expect(reached).toBeGreaterThanOrEqual(current.revision));
    }
    watch.close();
  });

  it('does a write once although its results can be read only later', async () => {
    const store = etcd.store({ prefix: 'one', timeoutMs: 1_000 });
    await store.put({ key: 'once', value: '0' }, { timeoutMs: 20_000 });
    loseFirstWriteAnswer(store);
    // The marker is read directly, so only the results are missing.
    const range = jest.spyOn(store, 'range').mockRejectedValueOnce(noAnswer);
    const put = { key: 'once', value: '1', previous: true };
    expect(await store.put(put, { timeoutMs: 30_000 })).toMatchObject({ previous: { value: '0' } });
    expect(range).toHaveBeenCalledTimes(2);
    expect(await one.get('once')).toMatchObject({ version: 2 });
  });

  it('ends a request for the history when etcd does not answer', async () => {
    const others = { connected: true, request: (contract: Contract) => Promise.reject(contract) };
    const requests = new EtcdRequests(etcd.store({ timeoutMs: 200 }), others);
    await etcd.kill('e1');
    const history = requests.request(historyContract, { key: 'a' });
    await expect(history).rejects.toMatchObject({ code: 'unavailable' });
  });
});

const noAnswer = new SkeinError('unavailable', 'no answer', { facts: { outcome: 'unknown' } });

function loseFirstWriteAnswer({ connection }: EtcdStore): void {
  const call = connection.call.bind(connection);
  connection.call = async (method, ...rest) => {
    const answer = await call(method, ...rest);
    if (method.path !== KVService.txn.path) return answer;
    connection.call = call;
    throw noAnswer;
  };
}
