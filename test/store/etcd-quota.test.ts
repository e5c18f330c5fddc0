// An etcd that reaches its quota.

import { status as grpcStatus } from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { alarmsContract, SkeinError } from '@skein/contracts';
import { EtcdCluster, etcdReleases } from '@skein/harness/etcd';
import type { EtcdStore } from '@skein/store-etcd';
import { eventually } from '@skein/waiting';
import { compactAll, freeSpace } from '../support/etcd-administration';
import { describeWherePossible } from '../support/where-possible';
import { altered, refusal, requestsTo } from './altered-etcd';

const quotaBytes = 2_000_000;
const noSpace = refusal(grpcStatus.RESOURCE_EXHAUSTED, 'mvcc: database space exceeded');
const isAbsent = (key: string) =>
  ({ key, target: 'createRevision', operator: '=', value: 0 }) as const;

for (const release of etcdReleases) {
  describeWherePossible(release.lacking, release.name, () => {
    let etcd: EtcdCluster;
    let store: EtcdStore;
    beforeAll(async () => {
      etcd = await EtcdCluster.start(1, { ...release, quotaBytes });
      store = etcd.store();
    });
    afterAll(() => etcd?.stop());

    /** Its calls of this method are applied, and then fail with these errors in turn. */
    const failingAfter = (method: string, ...errors: Error[]): EtcdStore =>
      etcd.store({
        open: altered(async (called, send) => {
          const answer = await send();
          const error = called === method ? errors.shift() : undefined;
          if (error !== undefined) throw error;
          return answer;
        }),
      });

    it('returns the results of a write that etcd has applied before it answered `no space`', async () => {
      await store.put({ key: 'applied', value: '1' });
      const put = { key: 'applied', value: '2', previous: true };
      const { revision, previous } = await failingAfter('Txn', noSpace).put(put);
      expect(previous).toMatchObject({ value: '1' });
      expect(await store.get('applied')).toMatchObject({ version: 2, modRevision: revision });
    });

    it('does not call a lease refused that etcd has granted before it answered `no space`', async () => {
      const { lease } = await failingAfter('LeaseGrant', noSpace).grantLease({ ttlMs: 60_000 });
      expect(await store.keepAlive(lease)).toMatchObject({ ttlMs: 60_000 });
      const named = failingAfter('LeaseGrant', noSpace).grantLease({ ttlMs: 60_000, lease: 'x' });
      await expect(named).rejects.toMatchObject({ code: 'unknown_outcome' });
    });

    it('does not call a write refused whose first copy got no answer', async () => {
      const lost = refusal(grpcStatus.UNAVAILABLE, 'request timed out');
      const denied = refusal(grpcStatus.PERMISSION_DENIED, 'permission denied');
      const put = failingAfter('Txn', lost, denied).put({ key: 'open', value: '1' });
      await expect(put).rejects.toMatchObject({ code: 'unknown_outcome' });
      expect(await store.get('open')).toMatchObject({ version: 1 });
    });

    it('stops at the quota, and has exactly the writes that it has acknowledged', async () => {
      const value = 'x'.repeat(20_000);
      const acknowledged: string[] = [];
      const write = async (writer: number): Promise<string> => {
        for (let n = 0; n < 500; n += 1) {
          const key = `filled/${writer}/${n}`;
          const error = await store.put({ key, value }).then(() => undefined, SkeinError.from);
          if (error !== undefined) return error.code;
          acknowledged.push(key);
        }
        return 'never refused';
      };
      const codes = await Promise.all(Array.from({ length: 8 }, (_, writer) => write(writer)));
      expect(new Set(codes)).toEqual(new Set(['no_space']));
      const { kvs } = await store.range({ key: 'filled/', prefix: true, keysOnly: true });
      expect(kvs.map(({ key }) => key)).toEqual(acknowledged.sort());
    });

    it('still answers a transaction whose compare fails, when it is full', async () => {
      const createOrRead = (key: string) =>
        store.txn({
          compare: [isAbsent(key)],
          success: [{ type: 'put', key, value: '' }],
          failure: [{ type: 'range', key }],
        });
      expect(await createOrRead('applied')).toMatchObject({
        succeeded: false,
        results: [{ kvs: [{ value: '2' }] }],
      });
      await expect(createOrRead('new')).rejects.toMatchObject({ code: 'no_space' });
      await expect(store.grantLease({ ttlMs: 60_000 })).rejects.toMatchObject({ code: 'no_space' });
    });

    it('takes deletions when it is full, and reports the size that the quota counts', async () => {
      const alarms = () => requestsTo(store).request(alarmsContract, {});
      expect((await store.delete({ key: 'filled/', prefix: true })).deleted).toBeGreaterThan(0);
      await compactAll(etcd);
      // Pages become free with later commits, but the file keeps them.
      for (const key of ['applied', 'open']) {
        await store.delete({ key });
        await compactAll(etcd);
      }
      const compacted = await alarms();
      expect(compacted.alarms).toMatchObject([{ alarm: 'nospace', replica: 'e1' }]);
      expect(compacted.bytes).toBeGreaterThan(quotaBytes * 0.9);
      await store.delete({ key: 'none' });
      await freeSpace(etcd);
      await eventually(async () =>
        expect((await alarms()).bytes ?? Infinity).toBeLessThan(quotaBytes / 2),
      );
      await store.put({ key: 'new', value: '' });
    });
  });
}
