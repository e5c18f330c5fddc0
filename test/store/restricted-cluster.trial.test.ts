// A local cluster on an etcd 3.5 that others administer: its user has only the documented permissions, and the etcd becomes full.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { advised } from '@skein/advice';
import { Stack } from '@skein/harness';
import { EtcdCluster, newerEtcd } from '@skein/harness/etcd';
import { eventually } from '@skein/waiting';
import { enableAuthentication, fill, freeSpace, skeinUser } from '../support/etcd-administration';
import { describeWherePossible } from '../support/where-possible';

describeWherePossible(newerEtcd.lacking, 'a cluster with the least permissions on etcd', () => {
  let etcd: EtcdCluster;
  let stack: Stack;

  beforeAll(async () => {
    etcd = await EtcdCluster.start(1, { ...newerEtcd, quotaBytes: 2_000_000 });
    await enableAuthentication(etcd, 'cluster-a');
    stack = await Stack.start({
      managers: 0,
      hosts: 1,
      store: `etcd://${etcd.addresses[0]}/cluster-a`,
      storeSettings: { SKEIN_STORE_USER: skeinUser.name, SKEIN_STORE_PASSWORD: skeinUser.password },
    });
  });
  afterAll(async () => {
    await stack?.stop();
    await etcd?.stop();
  });

  const skein = async (line: string): Promise<string> => {
    const { stdout, stderr } = await stack.commands.run(line.split(' '), {
      SKEIN_HOME: etcd.folder,
    });
    return stdout + stderr;
  };

  it('is ready, and reports no size that it does not know', async () => {
    expect((await fetch(`${stack.cluster.url}/readyz`)).status).toBe(200);
    expect(await skein('doctor --all')).toMatch(/members of etcd: .*is healthy/);
    expect(await skein('cluster status')).not.toMatch(/\b0 B\b|undefined/);
    const metrics = await (await fetch(`${stack.cluster.url}/metrics`)).text();
    expect(metrics).toMatch(/^skein_raft_has_leader 1$/m);
    expect(metrics).not.toMatch(/^skein_store_bytes 0$/m);
  });

  it('answers reads after a restart on a full etcd, and works again when there is space', async () => {
    await skein('network create web');
    await skein('endpoint create web --name kept --host h1');
    await fill(etcd);
    await stack.cluster.control.call('stop', { process: 'registry' });
    await etcd.kill('e1');
    await etcd.restart('e1');
    await stack.cluster.control.call('start', { process: 'registry' });
    await eventually(async () => expect(await skein('endpoint list web')).toContain('kept'));
    expect(await skein('network show web')).toContain('web');
    expect(await skein('host list')).toContain('h1');
    const printed = await skein('doctor');
    expect(printed).toContain('alarm nospace');
    // This user may not clear an alarm, and learns the administrator's command.
    const clear = advised('table/upkeep: skein cluster alarms clear', printed);
    expect(await skein(clear.replace('skein ', ''))).toContain('etcdctl alarm disarm');
    expect(await skein('endpoint create web --name refused --host h1')).toMatch(/is full|no space/);
    await freeSpace(etcd);
    await eventually(async () => {
      await skein('endpoint create web --name later --host h1');
      return (await skein('endpoint list web')).includes('later');
    });
  });
});
