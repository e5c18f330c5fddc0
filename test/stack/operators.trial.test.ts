// All operator commands on a whole cluster of real processes: changing managers, transferring leadership, backup and restore, and recovery
// from a lost quorum. They are the commands of the runbooks.

import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { RangeRequest } from '@skein/etcd-protocol';
import { type Answer, CommandHost, Stack } from '@skein/harness';
import { EtcdCluster, lacksEtcd } from '@skein/harness/etcd';
import { createLayout, runsDir } from '@skein/local-cluster';
import { eventually } from '@skein/waiting';
import { follow } from '../support/doctor-advice';
import { home } from '../support/skein-command';
import { EtcdClient } from '../etcd-api/etcd-client';

let stack: Stack;
let folder: string;
let commands: CommandHost;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'skein-operators-'));
  stack = await Stack.start({ etcdPort: 0 });
  commands = new CommandHost(program, folder, stack.environment);
  for (let at = 0; at < 20; at += 1) await stack.call('POST', '/v1/kv/txn', put(`fill/${at}`, at));
});

afterAll(async () => {
  commands?.stop();
  await stack?.stop();
  rmSync(folder, { recursive: true, force: true });
});

const program = join(home, 'dist/cli.js');

/** Runs a command line; arguments must not contain spaces. */
const skein = (line: string, env?: Record<string, string>) => commands.run(line.split(' '), env);

/** Runs a command that must succeed, and returns its output. */
async function done(line: string): Promise<string> {
  const run = await skein(line);
  if (run.code !== 0) throw new Error(`skein ${line}: ${run.code}\n${run.stdout}\n${run.stderr}`);
  return run.stdout;
}

// eslint-disable-next-line @typescript-eslint/no-explicit-any
const json = async (line: string): Promise<any> => JSON.parse(await done(`${line} --json`));

const kill = (id: string) => stack.cluster.control.call('kill', { process: `consensus-${id}` });

it('answers the etcd API outside the cluster', async () => {
  const client = new EtcdClient(new URL(stack.cluster.record.etcdUrl ?? '').host);
  const key = Buffer.from('fill/0');
  const { response } = await client.ask('range', RangeRequest.fromPartial({ key }));
  expect(response).toMatchObject({ kvs: [{ key }] });
  client.close();
});

describe('an operator', () => {
  it('replaces a manager: adds a fourth, which becomes a voter, and removes an old one', async () => {
    for (let at = 0; at < 20; at += 1)
      await stack.call('POST', '/v1/kv/txn', put(`fill/${at}`, at));
    expect(await done('cluster add m4')).toContain('m4 is a voter; voters: m1, m2, m3, m4');
    const { leaderId } = await json('cluster members');
    const removed = await done(`cluster remove ${leaderId} --yes`);
    expect(removed).toContain('its process is stopped and its data deleted');
    const now = await json('cluster status');
    expect(now.configuration.voters).toHaveLength(3);
    expect(now.configuration.voters).toContain('m4');
    expect(now.configuration.voters).not.toContain(leaderId);
    expect(await done('kv get fill/7')).toBe('7\n');
    const hashes = await eventually(() => sameHash(now.configuration.voters), 60_000);
    expect(hashes).toHaveLength(3);
    // The removed manager joins again under its name, without data.
    expect(await done(`cluster add ${leaderId} --no-promote`)).toContain('added as a learner');
    await done(`cluster promote ${leaderId}`);
    await done('cluster remove m4 --yes');
  });

  it('reads the history of a key until it is compacted', async () => {
    for (const value of ['one', 'two', 'three']) await done(`kv put story ${value}`);
    const { revisions } = await json('kv history story');
    expect(revisions.map((each: Told) => each.events[0]?.kv.value)).toEqual([
      'one',
      'two',
      'three',
    ]);
    const [first, second] = revisions.map((each: Told) => each.revision);
    expect(await done(`kv get story --revision ${first}`)).toBe('one\n');
    await done(`kv compact ${second} --yes`);
    const gone = await skein(`kv get story --revision ${first}`);
    expect(gone).toMatchObject({ code: 3 });
    expect(gone.stderr).toContain('revision_compacted');
    expect((await skein(`kv history story --from ${first}`)).stderr).toContain(
      'revision_compacted',
    );
    expect(await done('kv get story')).toBe('three\n');
  });

  it('reads at the requested consistency level from the requested replica', async () => {
    expect(await done('kv get fill/3 --replica m2 --consistency lease')).toBe('3\n');
    for (const level of ['linearizable', 'lease', 'bounded&maxStalenessMs=60000', 'stale']) {
      for (const id of ['m1', 'm2', 'm3']) {
        const path = `/v1/kv?key=fill/3&replica=${id}&consistency=${level}`;
        const { kvs } = await eventually(() => ok(stack.call('GET', path)), 60_000);
        expect([path, kvs[0]?.value]).toEqual([path, '3']);
      }
    }
  });

  it('attaches keys to a lease, which deletes them when it ends', async () => {
    await done('lease grant 60s --name night');
    await done('kv put lamp on --lease night');
    expect(await done('lease show night --keys')).toMatch(/^keys +lamp$/m);
    expect(await done('lease keep-alive night --once')).toContain('renewed with TTL 60 s');
    expect(await done('lease revoke night')).toContain('1 key deleted');
    expect((await skein('kv get lamp')).code).toBe(3);
    const ttl = { lease: 'brief', ttlMs: 1_500 };
    expect((await stack.call('POST', '/v1/leases', ttl)).status).toBe(201);
    const spark = { type: 'put', key: 'spark', value: 'on', lease: 'brief' };
    expect((await stack.call('POST', '/v1/kv/txn', { success: [spark] })).status).toBe(200);
    await eventually(async () => {
      const { body } = await stack.call('GET', '/v1/kv?key=spark');
      expect(body.count).toBe(0);
    }, 60_000);
  });

  it('raises the quota when the store is full, and clears the alarm', async () => {
    const { bytes } = await json('cluster alarms');
    await done(`cluster quota ${bytes + 20_000}`);
    const body = put('big', 'x'.repeat(60_000));
    const refused = await eventually(async () => {
      const answer = await stack.call('POST', '/v1/kv/txn', body);
      return answer.status === 507 && answer;
    }, 60_000);
    expect(refused.body.code).toBe('no_space');
    await eventually(async () => expect(await done('cluster alarms')).toContain('nospace'));
    expect(await done('kv get fill/3')).toBe('3\n');
    expect(await done('kv del big')).toContain('deleted');
    await done('cluster quota none');
    await done('cluster alarms clear nospace');
    expect((await json('cluster alarms')).alarms).toEqual([]);
    expect((await stack.call('POST', '/v1/kv/txn', body)).status).toBe(200);
  });

  it('frees space in a full store by deleting and compacting, without changing the quota', async () => {
    const part = (at: number) => put(`part/${at}`, 'x'.repeat(20_000));
    const { bytes } = await json('cluster alarms');
    await done(`cluster quota ${bytes + 50_000}`);
    let parts = 0;
    const refused = await eventually(async () => {
      const answer = await stack.call('POST', '/v1/kv/txn', part(parts));
      if (answer.status !== 200) return answer;
      parts += 1;
      return false;
    }, 60_000);
    expect([refused.status, refused.body.code]).toEqual([507, 'no_space']);
    // All writes are refused in the same way, and reads still work.
    const network = await stack.call('POST', '/v1/networks', { name: 'full' });
    expect([network.status, network.body.code]).toEqual([507, 'no_space']);
    const typed = await skein('kv put more x');
    expect(typed.code).not.toBe(0);
    expect(typed.stderr).toContain('no_space');
    expect((await stack.call('GET', '/v1/networks')).status).toBe(200);
    expect(await done('kv get fill/3')).toBe('3\n');
    await done('kv del part/ --prefix --yes');
    const { revision } = await json('cluster alarms');
    await done(`kv compact ${revision} --yes`);
    await done('cluster alarms clear nospace');
    expect(await done('kv put more x')).toBeDefined();
    expect((await stack.call('POST', '/v1/kv/txn', part(0))).status).toBe(200);
    await done('kv del part/0');
    await done('cluster quota none');
  });

  it('takes a backup, and restores it to data directories with a higher revision', async () => {
    await done('kv put kept yes');
    const taken = await json('cluster backup night.skein-backup');
    expect(taken).toMatchObject({ file: 'night.skein-backup' });
    const plan =
      'cluster restore night.skein-backup --data-dir r1 --replica-id r1 --members r1,r2,r3';
    expect(await json(`${plan} --preview`)).toMatchObject({
      restored: false,
      backupRevision: taken.revision,
      revision: taken.revision + 1_000_000,
    });
    expect(await json(`${plan} --yes`)).toMatchObject({ restored: true, epoch: taken.epoch + 1 });
    const running = join(stack.cluster.record.dataDir, 'm1');
    const { clusterId } = taken;
    const busy = `cluster restore night.skein-backup --data-dir ${running} --replica-id m1 --members m1 --cluster-id ${clusterId} --yes`;
    expect((await skein(busy)).stderr).toContain('replica_running');
  });

  it('restores a backup into a new cluster, which continues with higher revisions', async () => {
    const name = `restored-${process.pid}`;
    const dataDir = join(runsDir(home), name);
    const layout = createLayout({ managers: 3, hosts: 3 });
    mkdirSync(dataDir, { recursive: true });
    writeFileSync(join(dataDir, 'layout.json'), JSON.stringify(layout), { mode: 0o600 });
    try {
      const members = layout.managers.join(',');
      for (const id of layout.managers) {
        const place = `--data-dir ${join(dataDir, id)} --replica-id ${id} --members ${members}`;
        const whose = `--cluster-id ${layout.clusterId} --epoch 7`;
        await done(`cluster restore night.skein-backup ${place} ${whose} --yes`);
      }
      const fresh = await Stack.start({ name, ephemeral: false });
      try {
        const env = { SKEIN_URL: fresh.cluster.url, SKEIN_TOKEN: fresh.cluster.token };
        const kept = JSON.parse((await skein('kv get kept --json', env)).stdout);
        expect(kept.kvs[0].value).toBe('yes');
        expect(kept.revision).toBeGreaterThan(1_000_000);
        const status = JSON.parse((await skein('cluster status --json', env)).stdout);
        expect(status).toMatchObject({ epoch: 7, quorum: { alive: 3 } });
        expect((await skein('kv put new life', env)).code).toBe(0);
        const early = await skein('kv history kept --from 1', env);
        expect(early.stderr).toContain('revision_compacted');
        await follow(fresh, 'table/upkeep: skein cluster confirm-restore', {
          'confirm-restore': 'confirm-restore --yes',
        });
      } finally {
        await fresh.stop();
      }
    } finally {
      rmSync(dataDir, { recursive: true, force: true });
    }
  });

  it('copies the store to an etcd, after which the managers refuse changes', async () => {
    if (lacksEtcd !== null) return;
    const etcd = await EtcdCluster.start(1);
    try {
      // With another home, the command takes the cluster for an installed one.
      const line = `store copy --from managers --to etcd://${etcd.addresses[0]}/copy --yes`;
      const { code, stdout } = await skein(line, { SKEIN_HOME: folder });
      expect({ code, stdout }).toMatchObject({ code: 0 });
      expect(stdout).toContain('Set SKEIN_STORE=etcd://');
      const copied = await etcd.store({ prefix: 'copy' }).get('fill/7');
      expect(copied?.value).toBe('7');
      expect((await skein('kv del fill/7')).stderr).toContain('Changes are paused');
      await done('cluster quota none');
      await done('kv del fill/7');
    } finally {
      await etcd.stop();
    }
  });

  it('recovers the cluster from its last manager when the others are lost for good', async () => {
    await done('kv put before loss');
    const { leaderId } = await json('cluster status');
    const survivor = ['m1', 'm2', 'm3'].find((id) => id !== leaderId) as string;
    const lost = ['m1', 'm2', 'm3'].filter((id) => id !== survivor);
    expect((await skein(`cluster recover ${survivor} --yes`)).stderr).toContain('quorum_present');
    await Promise.all(lost.map(kill));
    const preview = await json(`cluster recover ${survivor} --preview`);
    expect(preview).toMatchObject({ replicaId: survivor });
    expect(preview.nextEpoch).toBeGreaterThan(preview.epoch);
    const recovered = await eventually(() => done(`cluster recover ${survivor} --yes`), 60_000);
    expect(recovered).toContain(
      `${survivor} is the leader and only voter in epoch ${preview.nextEpoch}`,
    );
    expect(await done('kv get before')).toBe('loss\n');
    await done('kv put after recovery');
    // The registry deletes the mark of a recovery when it has the endpoints of all hosts.
    const untilMerged = (after: number): Promise<number> =>
      eventually(async () => {
        const { revisions } = await json('kv history /skein/restored');
        const isDeleted = revisions.at(-1).events[0].type === 'delete';
        return revisions.length > after && isDeleted && revisions.length;
      }, 60_000);
    const changes = await untilMerged(0);
    await done(`cluster recover ${survivor} --yes --force`);
    await untilMerged(changes);
    // A manager of the old epoch that returns must be ignored.
    await stack.cluster.control.call('start', { process: `consensus-${lost[0]}` });
    await done('kv put after again');
    expect(await json('cluster members')).toMatchObject({
      configuration: { voters: [survivor] },
    });
    for (const id of lost) {
      await stack.cluster.control.call('removeManager', { id });
      await done(`cluster add ${id}`);
    }
    expect(await done('cluster status')).toContain('3 of 3 voters alive');
    expect(await done('kv get after')).toBe('again\n');
  });
});

interface Told {
  readonly revision: number;
  readonly events: readonly { readonly kv: { readonly value: string } }[];
}

function put(key: string, value: unknown) {
  return { success: [{ type: 'put', key, value: String(value) }] };
}

async function ok(answered: Promise<Answer>): Promise<Answer['body']> {
  expect(await answered).toMatchObject({ status: 200 });
  return (await answered).body;
}

/** The replicas' hashes if all have applied the same entries and agree, otherwise false. */
async function sameHash(ids: readonly string[]) {
  const answers = await Promise.all(
    ids.map((id) => stack.call('GET', `/v1/cluster/replicas/${id}/hash`)),
  );
  const first = answers[0]?.body;
  const isSame = answers.every(
    ({ body }) => body.appliedIndex === first.appliedIndex && body.hash === first.hash,
  );
  return isSame && answers;
}
