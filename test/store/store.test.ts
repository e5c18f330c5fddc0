// Both stores do the same: Skein's own managers and an external etcd.

import { compactContract } from '@skein/contracts';
import { KVService } from '@skein/etcd-protocol';
import { EtcdCluster, lacksEtcd, newerEtcd } from '@skein/harness/etcd';
import type { EtcdStore } from '@skein/store-etcd';
import { ConsensusCluster } from '../consensus/consensus-cluster';
import { enableAuthentication, rootUser, skeinUser } from '../support/etcd-administration';
import { describeWherePossible } from '../support/where-possible';
import { describeStore } from './store-contract';

describeStore('managers', async () => {
  const cluster = await ConsensusCluster.start();
  return {
    store: await cluster.client(),
    compact: (revision) => cluster.messenger.request(compactContract, { revision }),
    stop: () => cluster.stop(),
  };
});

describeWherePossible(lacksEtcd, 'external', () => {
  describeStore('etcd', async () => {
    const cluster = await EtcdCluster.start(1);
    const store = cluster.store({ prefix: 'shared/' });
    return { store, compact: compactionBy(store), stop: () => cluster.stop() };
  });
});

describeWherePossible(newerEtcd.lacking, 'external, with authentication', () => {
  describeStore(newerEtcd.name, async () => {
    const cluster = await EtcdCluster.start(1, newerEtcd);
    await enableAuthentication(cluster, 'shared/');
    const root = cluster.store({ user: rootUser });
    const { lease } = await root.grantLease({ ttlMs: 600_000 });
    await root.put({ key: 'neighbor', value: '', lease });
    const store = cluster.store({ prefix: 'shared/', user: skeinUser });
    return { store, compact: compactionBy(root), stop: () => cluster.stop() };
  });
});

function compactionBy({ connection }: EtcdStore): (revision: number) => Promise<unknown> {
  return (revision) =>
    connection.call(KVService.compact, { revision: BigInt(revision), physical: false }, 5_000);
}
