// A local cluster whose services use an etcd outside, and what the gateway answers in place of managers.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CommandHost, Stack } from '@skein/harness';
import { EtcdCluster, lacksEtcd } from '@skein/harness/etcd';
import { home } from '../support/skein-command';
import { describeWherePossible } from '../support/where-possible';

describeWherePossible(lacksEtcd, 'a cluster on an external etcd', () => {
  let etcd: EtcdCluster;
  let stack: Stack;

  beforeAll(async () => {
    etcd = await EtcdCluster.start(1);
    const store = `etcd://${etcd.addresses[0]}/cluster-a`;
    stack = await Stack.start({ store, managers: 0, hosts: 1 });
  });
  afterAll(async () => {
    await stack?.stop();
    await etcd?.stop();
  });

  const ask = async (method: string, path: string, request?: object, key?: string) => {
    const headers: Record<string, string> = key === undefined ? {} : { 'idempotency-key': key };
    const { status, body } = await stack.call(method, path, request, headers);
    return { status, body };
  };

  it('attaches endpoints, whose state is below the prefix', async () => {
    expect(await ask('POST', '/v1/networks', { name: 'web' })).toMatchObject({ status: 201 });
    const endpoint = { host: 'h1', name: 'a' };
    const attached = await ask('POST', '/v1/networks/web/endpoints', endpoint);
    expect(attached).toMatchObject({ status: 201 });
    const store = etcd.store({ prefix: 'cluster-a' });
    const { count } = await store.range({ key: '/skein/endpoint/', prefix: true });
    expect(count).toBe(1);
  });

  it('runs a transaction once for its idempotency key', async () => {
    const transaction = { success: [{ type: 'put', key: 'a', value: '1', previous: true }] };
    const first = await ask('POST', '/v1/kv/txn', transaction, 'once');
    expect(first).toMatchObject({ status: 200, body: { succeeded: true } });
    expect(await ask('POST', '/v1/kv/txn', transaction, 'once')).toEqual(first);
  });

  it('shows the members of etcd as those of the cluster', async () => {
    expect(await ask('GET', '/readyz')).toMatchObject({ body: { leaderId: 'e1' } });
    expect(await ask('GET', '/v1/cluster')).toMatchObject({
      body: {
        store: 'etcd',
        leaderId: 'e1',
        alarms: [],
        members: [{ id: 'e1', role: 'leader', healthy: true, lag: 0 }],
      },
    });
    const own = await ask('GET', '/v1/cluster/replicas/e1');
    expect(own).toMatchObject({ body: { replicaId: 'e1', role: 'leader' } });
    const transfer = await ask('POST', '/v1/cluster/leader', {});
    expect(transfer).toMatchObject({ body: { code: 'no_successor' } });
    const { body } = await ask('GET', '/v1/cluster/alarms');
    expect(Number(body['bytes'])).toBeGreaterThan(0);
  });

  it('reports metrics of etcd', async () => {
    const text = await (await fetch(`${stack.cluster.url}/metrics`)).text();
    expect(text).toMatch(/^skein_raft_has_leader 1$/m);
    expect(text).toMatch(/^skein_raft_member_healthy{member="e1"} 1$/m);
    expect(text).toMatch(/^skein_etcd_is_leader{member="e1"} 1$/m);
    expect(text).toMatch(/^skein_store_bytes [1-9]/m);
    expect(text).toMatch(/^skein_store_alarms 0$/m);
    expect(text).toMatch(/^skein_etcd_request_duration_seconds_count{.*"Range".*} [1-9]/m);
  });

  it('reads and writes keys, with leases and history', async () => {
    const granted = await ask('POST', '/v1/leases', { ttlMs: 60_000, lease: 'mine' });
    expect(granted).toMatchObject({ status: 201, body: { lease: 'mine' } });
    const put = (value: string) => ({
      success: [{ type: 'put', key: 'greeting', value, lease: 'mine' }],
    });
    const first = await ask('POST', '/v1/kv/txn', put('hello'));
    const second = await ask('POST', '/v1/kv/txn', put('bye'));
    const history = await ask('GET', '/v1/kv/history?key=greeting');
    expect(history.body).toMatchObject({
      compactRevision: 0,
      revisions: [{ events: [{ kv: { value: 'hello' } }] }, { events: [{ kv: { value: 'bye' } }] }],
    });
    const revision = first.body['revision'];
    expect(await ask('POST', '/v1/kv:compact', { revision })).toMatchObject({ status: 200 });
    const left = await ask('GET', '/v1/kv/history?key=greeting');
    expect(left.body).toMatchObject({
      compactRevision: revision,
      revisions: [{ revision: second.body['revision'] }],
    });
    const { body } = await ask('GET', '/v1/leases');
    const leases = body['leases'] as { ttlMs: number; owner?: string; lease: string }[];
    expect(leases.filter(({ owner }) => owner === undefined)).toMatchObject([{ ttlMs: 60_000 }]);
    const own = leases.find(({ owner }) => owner === 'skein')?.lease;
    expect(await ask('DELETE', `/v1/leases/${own}`)).toMatchObject({ body: { code: 'forbidden' } });
  });

  it.each([
    ['GET', '/v1/cluster/backup', 'etcdctl snapshot save'],
    ['POST', '/v1/cluster/members', 'etcdctl member add'],
    ['GET', '/v1/cluster/settings', '--quota-backend-bytes'],
  ])('%s %s: names the command of etcd instead', async (method, path, command) => {
    const request = path.endsWith('members') ? { id: 'm4' } : {};
    const answer = await ask(method, path, method === 'GET' ? undefined : request);
    expect(answer).toMatchObject({ status: 409, body: { code: 'external_store' } });
    expect(answer.body['detail']).toContain(command);
  });

  it('is copied to a backup file for managers, once its services have stopped', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'skein-copy-'));
    // With another home, the command takes the cluster for an installed one.
    const env = { PATH: process.env['PATH'], SKEIN_HOME: folder, SKEIN_URL: stack.cluster.url };
    const commands = new CommandHost(join(home, 'dist/cli.js'), folder, env);
    try {
      const from = `etcd://${etcd.addresses[0]}/cluster-a`;
      const copy = () =>
        commands.run(['store', 'copy', '--from', from, '--to', 'managers', '--yes', '--json']);
      expect((await copy()).stderr).toContain('stop ipam, registry and gateway');
      const services = ['ipam', 'registry', 'gateway'];
      await Promise.all(services.map((process) => stack.cluster.control.call('stop', { process })));
      const { stdout, stderr } = await copy();
      expect(stderr).toBe('');
      const { file, keys } = JSON.parse(stdout) as { file: string; keys: number };
      const place = ['--data-dir', join(folder, 'm1'), '--replica-id', 'm1', '--members', 'm1'];
      const restored = await commands.run([
        'cluster',
        'restore',
        file,
        ...place,
        '--yes',
        '--json',
      ]);
      expect(JSON.parse(restored.stdout)).toMatchObject({ keys, restored: true });
    } finally {
      commands.stop();
      rmSync(folder, { recursive: true, force: true });
    }
  });
});
