// What the administrator of an etcd does in tests, with the commands of docs/guides/etcd.md.

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { KVService, PutRequest } from '@skein/etcd-protocol';
import { SkeinError } from '@skein/contracts';
import type { EtcdCluster } from '@skein/harness/etcd';
import { eventually } from '@skein/waiting';

export const rootUser = { name: 'root', password: 'of-root' } as const;
/** Has the permission that the documentation asks for, and no other. */
export const skeinUser = { name: 'skein', password: 'of-skein' } as const;

const withAuthentication = new WeakSet<EtcdCluster>();

async function etcdctl(cluster: EtcdCluster, line: string): Promise<void> {
  const user = withAuthentication.has(cluster) ? [`--user=root:${rootUser.password}`] : [];
  const args = [`--endpoints=${cluster.addresses[0]}`, ...user, ...line.split(' ')];
  await promisify(execFile)('etcdctl', args, { env: { PATH: process.env['PATH'] } });
}

export async function enableAuthentication(cluster: EtcdCluster, prefix: string): Promise<void> {
  for (const { name, password } of [rootUser, skeinUser]) {
    await etcdctl(cluster, `role add ${name}`);
    await etcdctl(cluster, `user add ${name}:${password}`);
    await etcdctl(cluster, `user grant-role ${name} ${name}`);
  }
  await etcdctl(cluster, `role grant-permission skein --prefix readwrite ${prefix}`);
  await etcdctl(cluster, 'auth enable');
  withAuthentication.add(cluster);
}

/** Writes as another program would, until etcd raises its alarm. */
export async function fill(cluster: EtcdCluster): Promise<void> {
  const { connection } = cluster.store({ user: rootUser });
  const put = PutRequest.fromPartial({ key: Buffer.from('filling'), value: Buffer.alloc(200_000) });
  await eventually(() =>
    connection.call(KVService.put, put, 10_000).then(
      () => false,
      (thrown: unknown) => SkeinError.from(thrown).code === 'no_space',
    ),
  );
}

export async function compactAll(cluster: EtcdCluster): Promise<void> {
  const { revision } = await cluster.store({ user: rootUser }).range({ key: 'any' });
  await etcdctl(cluster, `compaction --physical ${revision}`);
}

export async function freeSpace(cluster: EtcdCluster): Promise<void> {
  await compactAll(cluster);
  await etcdctl(cluster, 'defrag');
  await etcdctl(cluster, 'alarm disarm');
}
