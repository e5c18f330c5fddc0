// Uses a cluster of four hosts so that its data contains a record of every kind. It runs on the
// release that is recorded.

import type { ControlClient } from '@skein/local-cluster';
import { eventually } from '@skein/waiting';
import type { Json, RunningBuild } from '../compatibility/running-build';
import type { SimulatedEngine } from './simulated-engine';

/** Enough revisions for a snapshot of the log and a compaction of the history. */
const writes = 900;
export const hostIds = ['h1', 'h2', 'h3'];
const monthMs = 30 * 86_400_000;
const farFuture = Date.UTC(2100, 0);

/** Secrets of the tokens by name. */
export type Tokens = Readonly<Record<string, string>>;

export async function fill(
  build: RunningBuild,
  control: ControlClient,
  engine: SimulatedEngine,
): Promise<Tokens> {
  const post = async (path: string, body: object, headers?: Record<string, string>) =>
    done(await build.rest('POST', path, body, headers));
  await post('/v1/exclusions', { cidr: '10.250.0.0/16', reason: 'the office' });
  await makeNetworks(post);
  await write(build, writes);
  await attachAll(build, post);
  await engine.startContainer({ name: 'web', pool: '10.61.0.0/24', gateway: '10.61.0.1' });
  await useFeatures(build, post);
  await useEgressAndProblems(build, post);
  await reportAsHost(build);
  await tryConnections(build, control, post);
  await control.call('kill', { process: 'agent-h4' });
  await removeHost(build, 'h4');
  await post('/v1/hosts/h3:drain', {});
  const tokens = await makeTokens(build, post);
  await post('/v1/leases', { lease: 'app', ttlMs: monthMs });
  const put = { type: 'put', key: 'app/instance/1', value: 'here', lease: 'app' };
  await post('/v1/kv/txn', { success: [put] });
  for (const kind of ['refused-ports', 'problem/', 'last-uses/']) await untilStored(build, kind);
  // Written after the last snapshot, so that the log contains a snapshot and later entries.
  await write(build, 40);
  return tokens;
}

type Post = (path: string, body: object, headers?: Record<string, string>) => Promise<Json>;

async function makeNetworks(post: Post): Promise<void> {
  const web = { cidr: '10.61.0.0/24', range: '10.61.0.64/26', reserved: { printer: '10.61.0.9' } };
  const networks = [
    { name: 'web', subnets: [web], labels: { team: 'shop' } },
    { name: 'dual', subnets: [{ cidr: '10.62.0.0/23' }, { cidr: 'fd62::/64' }], mtu: 1400 },
    { name: 'six', subnets: [{ cidr: 'fd63::/64', gateway: 'fd63::ff' }], multicast: true },
    { name: 'fenced', subnets: [{ cidr: '10.64.0.0/24' }], onHostLoss: 'fence' },
    { name: 'inside', subnets: [{ cidr: '10.65.0.0/24' }], internal: true, attachable: false },
    { name: 'own', subnets: [{ cidr: '10.61.0.0/24' }], allowOverlap: true, vni: 4242 },
    { name: 'pooled' },
    { name: 'gone', subnets: [{ cidr: '10.69.0.0/24' }] },
  ];
  for (const network of networks) await post('/v1/networks', network);
  await post('/v1/networks/pooled/subnets', { cidr: '10.66.0.0/24' });
  await post('/v1/networks/web/services', { name: 'mail', labels: { tier: 'back' } });
}

async function attachAll(build: RunningBuild, post: Post): Promise<void> {
  for (const network of ['web', 'dual', 'six', 'fenced', 'inside', 'pooled', 'gone']) {
    const endpoints = Array.from({ length: 18 }, (_, at) => ({
      host: hostIds[at % hostIds.length],
      name: `${network}-${at}`,
      ...(at % 6 === 0 ? { aliases: [`also-${at}`], labels: { nth: String(at) } } : {}),
      ...(at % 5 === 0 ? { service: 'db' } : {}),
    }));
    await post(`/v1/networks/${network}/endpoints:batch`, { endpoints });
    const isGone = network === 'gone';
    for (const { name } of isGone ? endpoints : endpoints.slice(-2))
      done(await build.rest('DELETE', `/v1/networks/${network}/endpoints/${name}`));
  }
  done(await build.rest('DELETE', '/v1/networks/gone'));
  const chosen = {
    host: 'h1',
    name: 'chosen',
    addresses: ['10.61.0.20'],
    mac: '02:00:00:00:00:20',
  };
  await post('/v1/networks/web/endpoints', chosen, { 'idempotency-key': 'chosen-once' });
  await post('/v1/networks/web/endpoints', { host: 'h4', name: 'lost' });
}

/** Fills the networks `shop` and `secret`, and changes the settings of the cluster. */
async function useFeatures(build: RunningBuild, post: Post): Promise<void> {
  const patch = async (path: string, body: object) => done(await build.rest('PATCH', path, body));
  await post('/v1/networks', {
    name: 'shop',
    subnets: [{ cidr: '10.67.0.0/24' }, { cidr: 'fd67::/64' }],
    services: 'auto',
    policy: 'deny',
    outbound: true,
    hostAccess: true,
    fastPath: true,
    flows: true,
    discovery: true,
    discoveryEnv: 'VIRTUAL_HOST',
    allowsAddressLabels: true,
  });
  await post('/v1/networks', { name: 'secret', encrypted: true, services: 'vip' });
  for (const network of ['shop', 'secret']) {
    const endpoints = hostIds.map((host) => ({ host, name: `app-${host}`, service: 'app' }));
    await post(`/v1/networks/${network}/endpoints:batch`, { endpoints });
  }
  await patch('/v1/networks/shop/services/app', { options: { affinity: 'client' } });
  await post('/v1/networks/shop/services/app/ports', { ports: ['8080:80', '5300-5302/udp'] });
  await post('/v1/networks/shop/policy', {
    rules: [
      { from: 'outside', to: 'service=app', ports: [80] },
      { from: 'device=laptop', to: 'service=app' },
      { from: 'service=app', to: 'domain=*.example.com', ports: [443] },
      { from: 'label:tier=front', to: '192.168.0.0/24', ports: ['53/udp'] },
    ],
  });
  const publicKey = 'uCPTzQ0nDkHmY3S6Wq1ZbR8xJf5vLtE2aGo7iKd9c1Y=';
  await post('/v1/networks/shop/devices', {
    name: 'laptop',
    publicKey,
    host: 'h1',
    labels: { team: 'dev' },
  });
  await post('/v1/networks/shop/records', {
    add: [
      { name: '*.apps.example.com', targets: ['app'] },
      { name: 'printer', targets: ['192.168.7.20', 'fd07::20'] },
      { name: 'payments', targets: ['api.example.com'] },
    ],
  });
  await patch('/v1/networks/shop/endpoints/app-h1', { allowedAddresses: ['10.67.0.100'] });
  await patch('/v1/networks/shop', { routes: { '192.168.8.0/24': 'app-h2' } });
  // The host of the engine's container gets them.
  await patch('/v1/networks/web', { spares: 2 });
  await patch('/v1/hosts/h2', { trustedLabels: { zone: 'a' } });
  await post('/v1/hosts/h2:start-relay', {});
  await patch('/v1/cluster/defaults', { services: 'auto', outbound: true });
  await patch('/v1/cluster/backup-schedule', { keep: 14 });
}

/** Adds egress routes, names that DNS does not allow, a refused port, a mute and credentials. */
async function useEgressAndProblems(build: RunningBuild, post: Post): Promise<void> {
  const egressRoutes = {
    '0.0.0.0/0': { hosts: ['h1', 'h2'] },
    '192.168.9.0/24': { hosts: ['h2'], from: ['service=app'], source: '192.168.9.2' },
  };
  done(await build.rest('PATCH', '/v1/networks/secret', { outbound: true, egressRoutes }));
  await post('/v1/networks/shop/endpoints:batch', {
    endpoints: [
      { host: 'h1', name: 'my_db', aliases: ['Main_DB'], service: 'data_base' },
      { host: 'h2', name: 'staging', labels: { 'skein.publish': '8080:80' } },
    ],
  });
  await post('/v1/mutes', { add: [{ code: 'port_refuses_ipv6', subject: 'shop/app' }] });
  await post('/v1/access/nats-credentials', { name: 'alice', expiresAt: farFuture });
}

/** Sends the requests that an agent sends for Compose, and after a time without managers. */
async function reportAsHost(build: RunningBuild): Promise<void> {
  const host = 'h2';
  const report = async (verb: string, body: object): Promise<void> => {
    const reply = await build.ask(`skein.v1.registry.${host}.${verb}`, { host, ...body });
    if (reply.error !== undefined) throw new Error(`${verb}: ${JSON.stringify(reply)}`);
  };
  const labels = { 'skein.docker-network': 'app_default' };
  await report('declare-network', { network: { name: 'app-default', mtu: 1300, labels } });
  await report('report-start', { name: 'app-web-1' });
  const { id, networkId, addresses } = done(
    await build.rest('GET', '/v1/networks/web/endpoints/web-1'),
  );
  const run = { endpointId: id, networkId, addresses, name: 'web-1', since: Date.now() };
  await report('report-runs', { runs: [run] });
}

/** The containers end with the cluster, so their network is deleted again. */
async function tryConnections(
  build: RunningBuild,
  control: ControlClient,
  post: Post,
): Promise<void> {
  await post('/v1/networks', { name: 'tried' });
  const { netns } = await control.call('addContainer', { name: 'server' });
  await post('/v1/networks/tried/endpoints', { host: 'h1', name: 'server', sandbox: { netns } });
  const argv = [process.execPath, '-e', 'net.createServer((socket) => socket.end()).listen(80)'];
  const serving = control.call('run', {
    container: 'server',
    argv,
    tag: 'server',
    timeoutMs: 600_000,
  });
  await eventually(() => post('/v1/networks/tried/forwards', { target: 'server', port: 80 }));
  await post('/v1/explain:connect', { network: 'tried', from: 'server', to: 'server', port: 80 });
  await control.call('interrupt', { tag: 'server' });
  await serving;
  done(await build.rest('DELETE', '/v1/networks/tried/endpoints/server'));
  await eventually(async () => done(await build.rest('DELETE', '/v1/networks/tried')));
}

async function untilStored(build: RunningBuild, kind: string): Promise<void> {
  const stored = async () => done(await build.rest('GET', `/v1/kv?prefix=/skein/${kind}`)).kvs;
  await eventually(async () => (await stored()).length > 0, 60_000);
}

/** A tombstone remains, which refuses this boot of the host. */
async function removeHost(build: RunningBuild, host: string): Promise<void> {
  const stateOf = async () => (await build.rest('GET', `/v1/hosts/${host}`)).body.state;
  await eventually(async () => (await stateOf()) === 'down', 60_000);
  done(await build.rest('DELETE', `/v1/hosts/${host}`));
}

async function makeTokens(build: RunningBuild, post: Post): Promise<Tokens> {
  const tokens: Record<string, string> = {};
  for (const role of ['viewer', 'operator', 'admin']) {
    const made = await post('/v1/tokens', { name: `the-${role}`, role });
    tokens[role] = made.token;
    const authorization = `Bearer ${made.token}`;
    done(await build.rest('GET', '/v1/networks', undefined, { authorization }));
  }
  const revoked = await post('/v1/tokens', { name: 'revoked', role: 'admin' });
  done(await build.rest('DELETE', `/v1/tokens/${revoked.id}`));
  return { ...tokens, revoked: revoked.token };
}

async function write(build: RunningBuild, count: number): Promise<void> {
  const put = async (at: number) => {
    const own = { type: 'put', key: `app/config/${at % 50}`, value: `value ${at} — größer` };
    const extra = at % 7 === 0 ? [{ type: 'delete', key: `app/config/${(at + 25) % 50}` }] : [];
    done(await build.rest('POST', '/v1/kv/txn', { success: [own, ...extra] }));
  };
  for (let at = 0; at < count; at += 1) await put(at);
}

function done({ status, body }: { status: number; body: Json }): Json {
  if (status >= 300) throw new Error(`${status}: ${JSON.stringify(body)}`);
  return body;
}
