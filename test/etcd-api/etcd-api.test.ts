// Skein's etcd API, as `etcdctl` and Traefik use it, and in comparison with etcd: the same random requests get the same answers.
// `./skein verify etcd-api` sends more of them.

import { execFile, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { keys, type AccessRecord } from '@skein/contracts';
import { PutRequest } from '@skein/etcd-protocol';
import { EtcdCluster, lacksEtcd } from '@skein/harness/etcd';
import { seededRandom } from '@skein/swim';
import { eventually } from '@skein/waiting';
import { freePort } from '@skein/free-port';
import { BackupReader } from '../../apps/cli/src/backup/backup-reader';
import { clusterId, ConsensusCluster, replicaIds } from '../consensus/consensus-cluster';
import { clientProgram } from '../support/client-programs';
import { describeWherePossible, skipFileIf } from '../support/where-possible';
import { compareStores } from './comparison';
import { EtcdClient } from './etcd-client';
import { describeLikeEtcd } from './like-etcd';
import { startTraefik } from './traefik';

skipFileIf(process.env['SKEIN_ETCD'] === undefined ? lacksEtcd : null);

const requests = Number(process.env['SKEIN_ETCD_REQUESTS'] ?? 300);
const seed = Number(process.env['SKEIN_ETCD_SEED'] ?? 1);
const comparisonLimitMs = 60_000 + requests * 100;

let etcd: EtcdCluster;
let cluster: ConsensusCluster;
const addresses: string[] = [];
/** The other members need no token. */
const withTokens = replicaIds.length - 1;

beforeAll(async () => {
  for (const _ of replicaIds) addresses.push(`127.0.0.1:${await freePort()}`);
  const env = (id: string) => {
    const at = replicaIds.findIndex((each) => each === id);
    const auth = at === withTokens ? 'tokens' : 'off';
    return { SKEIN_ETCD_PORT: addresses[at]?.split(':')[1] ?? '', SKEIN_ETCD_AUTH: auth };
  };
  etcd = await EtcdCluster.start(1, { program: process.env['SKEIN_ETCD'], electionMs: 1_000 });
  cluster = await ConsensusCluster.start({ env });
  await cluster.leader();
});

afterAll(async () => {
  await etcd?.stop();
  await cluster?.stop();
});

it(
  'answers random requests like etcd',
  async () => {
    const random = seededRandom(seed);
    const members = addresses.slice(0, withTokens);
    const report = await compareStores(etcd.address, members, { requests, random });
    const { differences, ...figures } = report;
    process.stdout.write(`${JSON.stringify({ figures: 'etcd-api', seed, ...figures })}\n`);
    expect(differences.join('\n\n')).toBe('');
    expect(report.errors).toBeGreaterThan(requests / 50);
  },
  comparisonLimitMs,
);

it('answers JSON over HTTP like etcd', async () => {
  const key = Buffer.from('json').toString('base64');
  const put = { request_put: { key, value: key } };
  const isNew = { target: 'CREATE', create_revision: 0, key };
  const requests: readonly (readonly [string, object])[] = [
    ['/v3/kv/txn', { compare: [isNew], success: [put], failure: [{ request_range: { key } }] }],
    ['/v3/kv/txn', { compare: [isNew], success: [put], failure: [{ request_range: { key } }] }],
    ['/v3/kv/range', { key, limit: '1', sort_order: 'DESCEND', serializable: true }],
    ['/v3/kv/put', { key: '' }],
    ['/v3/kv/put', { key, lease: '77' }],
    ['/v3/kv/range', { key, revision: '99999' }],
    ['/v3/lease/grant', { TTL: 60, ID: '5' }],
    ['/v3/lease/keepalive', { ID: '5' }],
    ['/v3/lease/revoke', { ID: '5' }],
    ['/v3/kv/deleterange', { key, prev_kv: true }],
    ['/v3/auth/authenticate', { name: 'a', password: 'b' }],
  ];
  for (const [path, body] of requests) {
    const [expected, found] = await Promise.all(
      [etcd.address, addresses[0]].map(async (address) => {
        const init = { method: 'POST', body: JSON.stringify(body) };
        const response = await fetch(`http://${address}${path}`, init);
        const answer: unknown = JSON.parse(await response.text(), (name, value: unknown) =>
          ['cluster_id', 'member_id', 'raft_term'].includes(name) ? undefined : value,
        );
        return { path, status: response.status, body: answer };
      }),
    );
    expect(found).toEqual(expected);
  }
  const fromPage = { headers: { origin: 'http://example.com' } };
  expect((await fetch(`http://${addresses[0]}/version`, fromPage)).status).toBe(403);
});

describeLikeEtcd(() => ({ etcd: etcd.address, skein: addresses[0] ?? '' }));

describe('etcdctl', () => {
  it('reads, writes and deletes keys', async () => {
    expect(await etcdctl('put', 'app/name', 'web')).toBe('OK');
    expect(await etcdctl('put', 'app/port', '80')).toBe('OK');
    expect(await etcdctl('get', '--prefix', 'app/')).toBe('app/name\nweb\napp/port\n80');
    expect(await etcdctl('del', 'app/port')).toBe('1');
    expect(await etcdctl('get', 'app/', '--from-key', '--keys-only', '--limit=1')).toBe('app/name');
  });

  it('runs a transaction', async () => {
    const text = 'value("app/name") = "web"\n\nput app/name api\nget app/name\n\nget app/name\n\n';
    expect(await interactive(['txn'], text)).toBe('SUCCESS\n\nOK\n\napp/name\napi');
  });

  it('watches keys, and locks them', async () => {
    const got = JSON.parse(await etcdctl('get', 'app/name', '--write-out=json')) as {
      kvs: { mod_revision: number }[];
    };
    const from = `--rev=${got.kvs[0]?.mod_revision}`;
    const watch = spawn('etcdctl', [...options(1), 'watch', 'app/', '--prefix', from], { env });
    let seen = '';
    watch.stdout.on('data', (chunk: Buffer) => (seen += chunk.toString()));
    await eventually(() => expect(seen).toContain('app/name\napi'));
    await etcdctl('put', 'app/new', 'yes');
    await eventually(() => seen.endsWith('PUT\napp/new\nyes\n'));
    watch.kill();
    expect(await etcdctl('lock', 'app/lock', 'echo', 'held')).toBe('held');
  });

  it('grants, renews and revokes leases', async () => {
    const lease = /lease (\w{16}) granted with TTL\(60s\)/.exec(
      await etcdctl('lease', 'grant', '60'),
    )?.[1] as string;
    await etcdctl('put', 'app/leased', 'x', `--lease=${lease}`);
    expect(await etcdctl('lease', 'timetolive', lease, '--keys')).toContain('[app/leased]');
    expect(await etcdctl('lease', 'keep-alive', '--once', lease)).toContain('TTL(60)');
    expect(await etcdctl('lease', 'list')).toContain(lease);
    await etcdctl('lease', 'revoke', lease);
    expect(await etcdctl('get', 'app/leased')).toBe('');
    expect(await etcdctl('lease', 'timetolive', lease)).toContain('already expired');
  });

  it('shows members and their status', async () => {
    const members = JSON.parse(await etcdctl('member', 'list', '--write-out=json')) as {
      members: { name: string; clientURLs: string[] }[];
    };
    expect(members.members.map(({ name, clientURLs }) => [name, ...clientURLs])).toEqual(
      replicaIds.map((id, at) => [id, `http://${addresses[at]}`]),
    );
    expect(await etcdctl('endpoint', 'status')).toContain('3.5.13');
    const { stderr, stdout } = await run(0, 'endpoint', 'health');
    expect(stdout + stderr).toContain('is healthy');
  });

  it('saves a snapshot that is a backup of Skein', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'skein-snapshot-'));
    const file = join(folder, 'saved.skein-backup');
    await etcdctl('snapshot', 'save', file);
    const reader = new BackupReader();
    reader.push(readFileSync(file));
    expect(reader.finish().header.clusterId).toBe(clusterId);
    rmSync(folder, { recursive: true });
  });

  it("cannot write Skein's own keys", async () => {
    await expect(etcdctl('put', '/skein/x', '1')).rejects.toThrow('permission denied');
    await expect(etcdctl('del', '--prefix', '')).rejects.toThrow('permission denied');
  });

  it('needs a token with the right role where tokens are required', async () => {
    const operator = await tokenFor('operator', 'operator');
    const token = await tokenFor('abcdefgh', 'viewer');
    const as = (password: string, ...args: string[]) =>
      run(withTokens, `--user=reader:${password}`, ...args);
    await expect(run(withTokens, 'get', 'app/name')).rejects.toThrow('user name is empty');
    await expect(as('wrong', 'get', 'app/name')).rejects.toThrow('authentication failed');
    await eventually(async () => {
      const read = await as(token, 'get', 'app/name').catch(() => undefined);
      return read?.stdout === 'app/name\napi\n';
    });
    await expect(as(token, 'put', 'app/name', 'x')).rejects.toThrow('permission denied');
    // As in the REST API, only an administrator writes keys.
    await expect(as(operator, 'put', 'app/name', 'x')).rejects.toThrow('permission denied');
    expect((await as(operator, 'lease', 'grant', '60')).stdout).toContain('granted');
    await expect(as(token, 'snapshot', 'save', join(tmpdir(), 'refused'))).rejects.toThrow(
      'permission denied',
    );
  });
});

const traefik = clientProgram('traefik');

describeWherePossible(traefik.lacking, 'Traefik', () => {
  it('follows the routes that it watches with the token of a viewer', async () => {
    const addRoute = async (path: string, ...options: string[]): Promise<void> => {
      await etcdctl('put', `traefik/http/routers${path}/service`, 'manager', ...options);
      await etcdctl('put', `traefik/http/routers${path}/rule`, `Path(\`${path}\`)`, ...options);
    };
    const backend = 'traefik/http/services/manager/loadbalancer/servers/0/url';
    await etcdctl('put', backend, `http://${addresses[0]}`);
    await addRoute('/version');
    const password = await tokenFor('traefikx', 'viewer');
    const endpoint = addresses[withTokens] ?? '';
    const proxy = await startTraefik(cluster, traefik.path, { endpoint, password });
    const answers = (path: string, status: number): Promise<void> =>
      eventually(async () => expect(await proxy.statusOf(path)).toBe(status), 20_000);
    try {
      await answers('/version', 200);
      expect(await proxy.statusOf('/health')).toBe(404);
      const lease = (await etcdctl('lease', 'grant', '60')).split(' ')[1] ?? '';
      await addRoute('/health', `--lease=${lease}`);
      await answers('/health', 200);
      await etcdctl('lease', 'revoke', lease);
      await answers('/health', 404);
      expect(await proxy.statusOf('/version')).toBe(200);
    } finally {
      await proxy.stop();
    }
  });
});

it('continues watches and answers requests when the leader is killed', async () => {
  const { replicaId } = await cluster.leader();
  const other = replicaIds.findIndex((id, at) => id !== replicaId && at !== withTokens);
  const client = new EtcdClient(addresses[other] ?? '');
  const watch = client.watch();
  watch.create({ key: Buffer.from('after/'), rangeEnd: Buffer.from('after0') });
  await eventually(() => expect(watch.answers).toHaveLength(1));
  const put = (name: string) =>
    client.ask('put', PutRequest.fromPartial({ key: Buffer.from(`after/${name}`) }));
  expect(await put('1')).toMatchObject({ response: {} });
  await cluster.kill(replicaId);
  expect(await put('2')).toMatchObject({ response: {} });
  const seen = () => watch.events.get(0n)?.map(({ kv }) => kv?.key.toString());
  await eventually(() => expect(seen()).toHaveLength(2));
  expect(seen()).toEqual(['after/1', 'after/2']);
  watch.end();
  client.close();
});

async function tokenFor(id: string, role: AccessRecord['role']): Promise<string> {
  const token = `skein-${id}-${'x'.repeat(43)}`;
  const digest = createHash('sha256').update(token).digest('hex');
  const created = { request: 'test', at: 1 };
  const record: AccessRecord = { id, name: role, role, digest, created, by: 'test' };
  const store = await cluster.client();
  await store.put({ key: keys.accessToken(id), value: JSON.stringify(record) });
  store.close();
  return token;
}

const env = { ...process.env, ETCDCTL_API: '3' };
const options = (member: number): string[] => [`--endpoints=${addresses[member]}`];

function run(member: number, ...args: string[]): Promise<{ stdout: string; stderr: string }> {
  return promisify(execFile)('etcdctl', [...options(member), ...args], { env });
}

/** Asks the members in turn, and returns what it prints. */
async function etcdctl(...args: string[]): Promise<string> {
  callCount += 1;
  return (await run(callCount % withTokens, ...args)).stdout.trim();
}
let callCount = 0;

function interactive(args: readonly string[], text: string): Promise<string> {
  const child = spawn('etcdctl', [...options(0), ...args], { env });
  let output = '';
  child.stdout.on('data', (chunk: Buffer) => (output += chunk.toString()));
  child.stdin.on('error', () => undefined).end(text);
  return new Promise((resolve) => child.once('close', () => resolve(output.trim())));
}
