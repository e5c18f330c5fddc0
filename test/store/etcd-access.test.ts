// An etcd with a learner, whose administrator turns authentication on and permits Skein's user only the keys of its cluster.

import { status as grpcStatus } from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import {
  clearAlarmContract,
  clusterStatusContract,
  transferLeadershipContract,
} from '@skein/contracts';
import { MaintenanceService } from '@skein/etcd-protocol';
import { EtcdCluster, etcdReleases } from '@skein/harness/etcd';
import type { RevisionEvents } from '@skein/store-client';
import { EtcdCopy, type EtcdStore, type EtcdStoreOptions } from '@skein/store-etcd';
import { eventually } from '@skein/waiting';
import { enableAuthentication, rootUser, skeinUser } from '../support/etcd-administration';
import { describeWherePossible } from '../support/where-possible';
import { altered, refusal, requestsTo } from './altered-etcd';

const prefix = 'cluster-a';

for (const release of etcdReleases) {
  describeWherePossible(release.lacking, release.name, () => {
    let etcd: EtcdCluster;
    let voter: string;
    let learner: string;
    const storeOf = (options: Partial<EtcdStoreOptions> = {}): EtcdStore =>
      etcd.store({ members: [voter], prefix, user: skeinUser, ...options });

    beforeAll(async () => {
      etcd = await EtcdCluster.start(1, release);
      [voter = ''] = etcd.addresses;
      learner = await etcd.addLearner();
      const { connection } = etcd.store();
      const status = () => connection.call(MaintenanceService.status, {}, 1_000, learner);
      await eventually(() => status().then(Boolean, () => false));
    });
    afterAll(() => etcd?.stop());

    it.each([
      ['up to 3.5', grpcStatus.UNAVAILABLE],
      ['from 3.6 on', grpcStatus.FAILED_PRECONDITION],
    ])('leaves a learner, which refuses with the code of releases %s', async (_, code) => {
      const open = altered((_method, send) =>
        send().catch((thrown: Error) => {
          throw thrown.message.includes('learner') ? Object.assign(thrown, { code }) : thrown;
        }),
      );
      const atLearner = () => storeOf({ members: [learner, voter], random: () => 0, open });
      await atLearner().put({ key: 'learner', value: String(code) });
      expect(await atLearner().get('learner')).toMatchObject({ value: String(code) });
      const status = await requestsTo(atLearner()).request(clusterStatusContract, {});
      expect(status.configuration).toMatchObject({ voters: ['e1'], learners: ['e2'] });
    });

    it('logs in when authentication is turned on while it runs', async () => {
      const [reader, writer, renewer] = [storeOf(), storeOf(), storeOf()];
      const seen: RevisionEvents[] = [];
      await reader.watch({ key: 'a', onEvents: (each) => seen.push(...each) }).opened;
      await writer.put({ key: 'a', value: '1' });
      const { lease } = await renewer.grantLease({ ttlMs: 60_000 });
      await enableAuthentication(etcd, prefix);
      await writer.put({ key: 'a', value: '2' });
      expect(await renewer.keepAlive(lease)).toMatchObject({ ttlMs: 60_000 });
      expect(await reader.get('a')).toMatchObject({ value: '2', version: 2 });
      await eventually(() => expect(seen).toHaveLength(2));
    });

    it('reports a leader and healthy members', async () => {
      const status = await requestsTo(storeOf()).request(clusterStatusContract, {});
      expect(status).toMatchObject({
        leaderId: status.isPartial === true ? 'unknown' : 'e1',
        alarms: [],
        members: [
          { id: 'e1', healthy: true },
          { id: 'e2', healthy: true, role: 'learner' },
        ],
      });
      expect(status.revision).toBeGreaterThan(1);
    });

    it('reports what it can if etcd shows status, alarms and members only to root, like 3.6.9', async () => {
      const open = altered((method, send) =>
        ['Status', 'Alarm', 'MemberList'].includes(method)
          ? Promise.reject(refusal(grpcStatus.PERMISSION_DENIED, 'permission denied'))
          : send(),
      );
      const requests = requestsTo(storeOf({ open }));
      const status = await requests.request(clusterStatusContract, {});
      expect(status).toMatchObject({
        isPartial: true,
        leaderId: 'unknown',
        members: [{ id: 'member-1', role: 'voter', healthy: true }],
      });
      expect([status.bytes, status.alarms]).toEqual([undefined, undefined]);
      await expect(requests.request(clearAlarmContract, { alarm: 'nospace' })).rejects.toThrow(
        'etcdctl alarm disarm',
      );
      await expect(requests.request(transferLeadershipContract, {})).rejects.toThrow(
        'etcdctl move-leader',
      );
    });

    it.each([
      ['a prefix with a leading slash', { prefix: `/${prefix}` }, 'without a leading slash'],
      ['a wrong password', { user: { ...skeinUser, password: 'wrong' } }, 'user or password'],
      ['no user', { user: undefined }, 'set SKEIN_STORE_USER'],
    ])('names the cause instead of a status with %s', async (_, options, text) => {
      const status = requestsTo(storeOf(options)).request(clusterStatusContract, {});
      await expect(status).rejects.toThrow(text);
    });

    it('lists and copies its leases although a neighbor has a key with a lease', async () => {
      const root = storeOf({ prefix: '', user: rootUser });
      await root.grantLease({ ttlMs: 600_000, lease: 'b0b' });
      await root.put({ key: 'neighbor', value: '', lease: 'b0b' });
      const store = storeOf();
      await store.grantLease({ ttlMs: 600_000, lease: 'a11ce' });
      await store.put({ key: 'leased', value: '', lease: 'a11ce' });
      const { leases } = await store.leases();
      expect(leases.filter(({ owner }) => owner === undefined)).toMatchObject([
        { lease: 'a11ce', keys: 1 },
      ]);
      const copy = new EtcdCopy({ members: [voter], prefix, user: skeinUser });
      const content = await copy.read().finally(() => copy.close());
      expect(content.leases).toMatchObject([{ ttlMs: 600_000 }]);
    });
  });
}
