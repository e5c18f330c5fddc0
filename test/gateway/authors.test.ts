// Walks through all routes that write, and demands an event that names the caller. Then that caller
// leaves. A new route needs a step here, or a place in one of the two lists.

import { execFileSync } from 'node:child_process';
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { basename } from 'node:path';
import { advised } from '@skein/advice';
import type { HistoryEvent } from '@skein/contracts';
import { Stack } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { routes } from '../../apps/gateway/src/controllers/index';
import { isRecorded } from '../../apps/gateway/src/routes/record.interceptor';
import { lackingNamespaces } from '../kernel/support/run-scenario';
import { skipFileIf } from '../support/where-possible';

skipFileIf(await lackingNamespaces());

/** These only read, carry the data of a connection, or keep leases. */
const withoutEvents = [
  ...['checkPlan', 'enrol', 'managerSecrets', 'clusterAccess', 'backupCopy'],
  ...['readForward', 'writeForward', 'readForwardBytes', 'writeForwardBytes', 'closeForward'],
  ...['grantLease', 'keepLeaseAlive', 'revokeLease'],
];
/**
 * These need installed or failed managers, or Docker. The gateway records them as it does
 * `drainHost`.
 */
const notRun = [
  ...['recordManagers', 'promoteHost', 'demoteHost', 'setLayout', 'rollOutSecrets'],
  ...['recoverReplica', 'unlockReplica', 'rotateReplicaKey', 'startTest', 'moveService'],
  ...['addMember', 'removeMember', 'promoteMember', 'demoteMember', 'transferLeadership'],
];

const answered = 'request.answered';
const publicKey = 'boi58cQonDzADxzgFK9ukK0fXQAPCq5w2Q6LAeMgDnk=';
const rule = { name: 'one', from: 'any', to: 'service=api' };
/** What the parameters of the paths stand for. Steps add to it. */
const params = {
  network: 'web',
  service: 'api',
  endpoint: 'c',
  device: 'laptop',
  host: 'h2',
  token: '',
  alert: 'ops',
};

interface Step {
  readonly event: string;
  readonly body?: object;
  readonly query?: string;
  readonly before?: () => Promise<unknown>;
}

let stack: Stack;
let alice: Record<string, string>;

/** In the order in which they run. */
const steps: Readonly<Record<string, Step>> = {
  createNetwork: { event: 'network.created', body: { name: 'web' } },
  updateNetwork: { event: 'network.updated', body: { labels: { team: 'a' } } },
  addSubnet: { event: 'network.updated', body: { cidr: '10.200.0.0/24' } },
  createEndpoint: { event: 'endpoint.attached', body: { host: 'h1', name: 'c' } },
  createEndpoints: { event: 'endpoint.attached', body: { endpoints: [{ host: 'h2' }] } },
  updateEndpoint: { event: 'endpoint.updated', body: { allowedAddresses: ['192.0.2.0/24'] } },
  deleteEndpoint: { event: 'endpoint.detached' },
  tryConnection: {
    event: 'connection.tried',
    body: { network: 'web', from: 'a', to: 'b', port: 80 },
    before: () => Promise.all(['a', 'b'].map((name) => stack.attach('web', 'h1', name))),
  },
  openForward: { event: 'forward.opened', body: { target: 'a', port: 80 }, before: listen },
  declareService: { event: 'service.created', body: { name: 'api' } },
  updateService: { event: 'service.updated', body: { options: { affinity: 'client' } } },
  publishPorts: { event: 'service.published', body: { ports: ['8080:80'] } },
  unpublishPorts: { event: 'service.unpublished', query: 'ports=8080' },
  addRule: { event: 'policy.changed', body: rule },
  deleteRule: { event: 'policy.changed', query: 'names=one' },
  applyPolicy: { event: 'policy.changed', body: { rules: [rule] } },
  withdrawService: { event: 'service.deleted' },
  changeRecords: { event: 'record.added', body: { add: [{ name: 'www', targets: ['a'] }] } },
  addDevice: { event: 'device.added', body: { name: 'laptop', publicKey, host: 'h1' } },
  removeDevice: { event: 'device.removed' },
  createToken: { event: 'token.created', body: { name: 'ci', role: 'viewer' } },
  revokeToken: { event: 'token.revoked' },
  createJoinToken: { event: 'join-token.created', body: {} },
  revokeJoinToken: { event: 'join-token.revoked' },
  noteNatsCredentials: {
    event: answered,
    body: { name: 'alice', expiresAt: Date.now() + 3_600_000 },
  },
  removeAccess: { event: answered, body: { name: 'nobody' } },
  changeMutes: { event: answered, body: { add: [{ code: 'port_refused', subject: 'web/api' }] } },
  // Nothing listens at that port of the cluster's own namespace.
  setAlert: { event: answered, body: { name: 'ops', url: 'http://127.0.0.1:9/hook' } },
  testAlert: { event: answered, body: {} },
  removeAlert: { event: answered },
  exclude: { event: answered, body: { cidr: '10.250.0.0/16' } },
  include: { event: answered, query: 'cidr=10.250.0.0/16' },
  auditAddresses: { event: answered, body: { repair: true } },
  setNetworkDefaults: { event: answered, body: { outbound: false } },
  setBackupSchedule: { event: answered, body: { keep: 3 } },
  setSettings: { event: answered, body: { quotaBytes: 2 ** 31 } },
  clearAlarm: { event: answered, query: 'alarm=nospace' },
  transaction: {
    event: answered,
    body: { success: [{ type: 'put', key: '/skein/x', value: '' }] },
  },
  compact: { event: answered, body: { revision: 2 } },
  rotateHostKeys: { event: answered, body: {} },
  updateHost: { event: answered, body: { trustedLabels: { zone: 'a' } } },
  drainHost: { event: answered, body: {} },
  undrainHost: { event: answered, body: {} },
  startRelay: { event: answered, body: {} },
  stopRelay: { event: answered, body: {} },
  deleteNetwork: { event: 'network.deleted', before: detachAll },
  removeHost: { event: 'host.removed', before: loseHost },
  readmitHost: { event: answered, body: {} },
};

async function listen(): Promise<void> {
  const { body } = await stack.call('GET', '/v1/networks/web/endpoints/a');
  const netns = basename(body.sandbox.netns);
  const server = `net.createServer((socket) => socket.on('error', () => {})).listen(80, () => console.log())`;
  const script = `mkfifo "$2/ready"; "$0" -e "$1" >"$2/ready" 2>&1 & read -r _ <"$2/ready"`;
  await stack.output(['sh', '-c', script, process.execPath, server, stack.dataDir], netns);
}

async function detachAll(): Promise<void> {
  const { body } = await stack.call('GET', '/v1/networks/web/endpoints');
  for (const { id } of body.endpoints)
    await stack.call('DELETE', `/v1/networks/web/endpoints/${id}`);
}

async function loseHost(): Promise<void> {
  await stack.kill('agent-h2');
  await eventually(async () => {
    expect((await stack.call('GET', '/v1/hosts/h2')).body.state).toBe('down');
  });
}

async function eventsOf(query: string): Promise<{ events: HistoryEvent[]; revision: number }> {
  const json = { accept: 'application/json' };
  return (await stack.call('GET', `/v1/events?limit=1000&${query}`, undefined, json)).body;
}

async function tokenOf(name: string, by?: Record<string, string>) {
  const { body } = await stack.call('POST', '/v1/tokens', { name, role: 'admin' }, by);
  return { authorization: `Bearer ${body.token}` };
}

beforeAll(async () => {
  stack = await Stack.start();
  alice = await tokenOf('alice');
});
afterAll(() => stack?.stop());

it('knows each route that writes', () => {
  const writes = routes.filter(({ method }) => method !== 'GET');
  const known = [...Object.keys(steps), ...notRun, ...withoutEvents];
  expect(writes.map(({ operation }) => operation).sort()).toEqual(known.sort());
  const recorded = writes.filter(isRecorded).map(({ operation }) => operation);
  expect(recorded).toEqual(expect.arrayContaining(notRun));
});

it.each(Object.entries(steps))('%s names its caller in an event', async (operation, step) => {
  const { method, path } = routes.find((route) => route.operation === operation)!;
  await step.before?.();
  const { revision } = await eventsOf('by=nobody');
  const url = path.replace(/\{(\w+)\}/g, (_, name: keyof typeof params) => params[name]);
  const chosen = { 'skein-author': encodeURIComponent('{"kind":"root","name":"root"}') };
  const query = step.query === undefined ? '' : `?${step.query}`;
  const answer = await stack.call(method, url + query, step.body, { ...alice, ...chosen });
  expect(answer.body.code).toBeUndefined();
  if (answer.body.token !== undefined) params.token = answer.body.id;
  await eventually(async () => {
    const { events } = await eventsOf(`from=${revision + 1}&prefix=${step.event}&by=Alice`);
    const author = { kind: 'token', name: 'alice', creators: ['local-admin'] };
    expect(events.at(-1)?.body).toMatchObject({
      author,
      ...(step.event === answered && { operation }),
    });
  });
});

it('tells the authors of simultaneous attaches apart, and names hosts', async () => {
  const callers = { alice, bob: await tokenOf('bob') };
  await stack.call('POST', '/v1/networks', { name: 'busy' }, alice);
  const attaches = Object.entries(callers).flatMap(([name, headers]) =>
    Array.from({ length: 20 }, (_, at) =>
      stack.call(
        'POST',
        '/v1/networks/busy/endpoints',
        { host: 'h1', name: `${name}-${at}` },
        headers,
      ),
    ),
  );
  await Promise.all(attaches);
  const { events } = await eventsOf('by=bob');
  expect(events.map(({ body }) => String(body['name']).slice(0, 4))).toEqual(
    Array(20).fill('bob-'),
  );
  expect(await stack.skein('events --by h1')).toMatch(/host\.up .* by host h1\n/);
  expect(await stack.skein('network show busy')).toContain(
    'by token alice (from local-admin), request',
  );
  expect(await stack.skein('endpoint show busy bob-0')).toContain('by token bob');
});

it('removes a person with what she has created, and ends her streams', async () => {
  const helper = await tokenOf('helper', alice);
  const hidden = await tokenOf('monitoring', helper);
  const laptop = { name: 'printer', publicKey, host: 'h1' };
  await stack.call('POST', '/v1/networks/busy/devices', laptop, hidden);
  const hint = await stack.skein('token revoke helper --yes');
  const line = advised('token/token: skein access remove', hint);
  expect(await stack.skein(`${line.slice('skein '.length)} --dry-run`)).toContain('monitoring');
  const stream = await fetch(`${stack.cluster.url}/v1/events`, { headers: hidden });

  const told = await stack.skein('access remove alice --yes');
  expect(told).toContain('3 entries ended');
  expect(told).toMatch(/Credentials for NATS .*alice/);
  const review = advised('access/removal-plan: skein events --by', told);
  expect(await stack.skein(review.slice('skein '.length))).toContain('name=helper');
  expect(await stream.text()).toContain('Token revoked');
  for (const headers of [alice, hidden])
    expect((await stack.call('GET', '/v1/hosts', undefined, headers)).status).toBe(401);
  expect(await stack.skein('access list')).not.toMatch(/monitoring|printer/);
  expect((await stack.call('GET', '/v1/tokens')).body.tokens).toMatchObject([{ name: 'bob' }]);
});

it.each(['ci$(echo ran)', "Ann O'Lee", '-x', 'a`echo ran`\nforged'])(
  'keeps the name %j as text, in advised commands and in lists',
  async (name) => {
    const run = async (...words: string[]) => {
      const { stdout, stderr } = await stack.commands.run(words);
      return stdout + stderr;
    };
    /** Returns the arguments that a shell makes of the command. */
    const pasted = (line: string) =>
      execFileSync('bash', ['-c', `skein() { printf '%s\\0' "$@"; }; ${line}`], {
        encoding: 'utf8',
      })
        .split('\0')
        .slice(0, -1);
    const { id } = (await stack.call('POST', '/v1/tokens', { name, role: 'viewer' })).body;
    expect(await run('access', 'list')).not.toMatch(/^forged/m);
    const hint = await run('token', 'revoke', id, '--yes');
    const removal = pasted(advised('token/token: skein access remove', hint));
    expect(removal.at(-1)).toBe(name);
    const told = await run(...removal);
    expect(told).not.toMatch(/^forged/m);
    const review = pasted(advised('access/removal-plan: skein events --by', told));
    expect(review).toEqual(['events', '--by', name]);
  },
);
