// Puts a marker into every secret and into the labels of a container, and reads all that a real cluster tells each role.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInbox } from '@nats-io/transport-node';
import { viewerPermissions } from '@skein/authority';
import { attachOwnContract, describeOwnContract, keys, roles, type Role } from '@skein/contracts';
import { Stack } from '@skein/harness';
import { routes } from '../../apps/gateway/src/controllers/index';
import { lackingNamespaces } from '../kernel/support/run-scenario';
import { skipFileIf } from '../support/where-possible';

skipFileIf(await lackingNamespaces());

const sensitive = { label: 'marker-of-a-label', variable: 'marker-of-a-variable' };
/** By name. Filled when they are made. */
const secrets: Record<string, string> = {};
const tokens = {} as Record<Role, string>;
const events: string[] = [];
let stack: Stack;
let values: Record<string, string>;

const found = (text: string): string[] =>
  Object.entries({ ...sensitive, ...secrets }).flatMap(([name, marker]) =>
    text.includes(marker) ? name : [],
  );

async function ask(subject: string, body: object, inbox = '_INBOX'): Promise<string> {
  const options = { timeout: 10_000, noMux: true, reply: createInbox(inbox) };
  return (await stack.nats.request(subject, JSON.stringify(body), options)).string();
}

beforeAll(async () => {
  stack = await Stack.start({ managers: 1, hosts: 1, etcdPort: 0, logLevel: 'debug' });
  stack.nats.subscribe('skein.v1.event.>', {
    callback: (_, event) => void events.push(event.string()),
  });
  const post = async (path: string, body: object) => {
    const answer = await stack.call('POST', path, body, {
      'idempotency-key': `key-${JSON.stringify(body).length}-${path.length}`,
    });
    expect([path, answer.status < 300]).toEqual([path, true]);
    return answer.body;
  };
  for (const role of roles) {
    tokens[role] = (await post('/v1/tokens', { name: role, role })).token;
    secrets[`token of the ${role}`] = tokens[role].slice(-20);
  }
  secrets['join token'] = (await post('/v1/join-tokens', {})).token.slice(-20);
  secrets['token of the configuration'] = stack.cluster.token;
  await post('/v1/networks', { name: 'web', discovery: true, discoveryEnv: 'PASSWORD' });

  const own = { host: 'h1', network: 'web', endpointId: 'of-a-container' };
  const labels = { 'traefik.http.middlewares.a.basicauth.users': sensitive.label };
  const container = { runtime: 'cni', id: 'c'.repeat(64) };
  const attached = await ask(attachOwnContract.subject('h1'), {
    ...own,
    engine: 'docker',
    container,
    name: 'app',
    labels,
  });
  const listing = {
    id: container.id,
    name: 'app',
    image: 'app',
    createdAt: 1,
    hasHealthCheck: false,
  };
  const listings = [{ ...listing, labels, ports: [], env: [`PASSWORD=${sensitive.variable}`] }];
  await ask(describeOwnContract.subject('h1'), { ...own, service: 'app', labels, listings });
  // The store keeps this answer under its idempotency key.
  await post('/v1/kv/txn', {
    success: [
      { type: 'range', key: keys.allEndpoints, prefix: true },
      { type: 'put', key: '/last', value: '' },
    ],
  });
  const address = JSON.parse(attached).endpoint.addresses[0].split('/')[0];
  values = { network: 'web', endpoint: 'app', service: 'app', host: 'h1', replica: 'm1', address };
});
afterAll(() => stack?.stop());

const queries: Readonly<Record<string, string>> = {
  '/v1/events': '?from=0',
  '/v1/kv': '?prefix=/',
  '/v1/kv/history': '?prefix=/&previous=true&limit=1000',
  '/v1/kv/watch': '?prefix=/&from=1&previous=true',
  '/v1/explain': '?network=web&from=app&to=app',
  '/v1/networks/{network}/runtimes': '?wait=0',
};

/** A watch is read until it has the last write of the set-up. Other streams are asked for their past as JSON. */
async function read(path: string, role: Role): Promise<string> {
  const filled = path.replace(/\{(\w+)\}/g, (_, name: string) => values[name] ?? 'none');
  const headers = { authorization: `Bearer ${tokens[role]}`, accept: 'application/json' };
  const answer = await fetch(stack.cluster.url + filled + (queries[path] ?? ''), {
    headers,
    signal: AbortSignal.timeout(30_000),
  });
  let text = '';
  for await (const bytes of answer.body ?? []) {
    text += Buffer.from(bytes).toString('latin1');
    if (path === '/v1/kv/watch' && text.includes('"key":"/last"')) break;
  }
  return text;
}

const withLabels = {
  '/v1/cluster/backup': ['label', 'variable'],
  '/v1/kv': ['label', 'variable'],
  '/v1/kv/history': ['label', 'variable'],
  '/v1/kv/watch': ['label', 'variable'],
  '/v1/networks/{network}/endpoints': ['label'],
  '/v1/networks/{network}/endpoints/{endpoint}': ['label'],
};

it.each([
  ['viewer', {}],
  ['operator', withLabels],
  ['admin', withLabels],
] as const)(
  'the routes give the role %s no secret, and labels only as listed',
  async (role, expected) => {
    const paths = [
      ...routes.flatMap(({ method, path }) => (method === 'GET' ? path : [])),
      '/metrics',
    ];
    const seen: Record<string, string[]> = {};
    for (const path of paths) {
      const markers = found(await read(path, role));
      if (markers.length > 0) seen[path] = markers;
    }
    expect(seen).toEqual(expected);
  },
);

it('the subjects of `nats credentials` and the events have none', async () => {
  const bodies = [
    {},
    { network: 'web' },
    { network: 'web', endpoint: 'app' },
    { network: 'web', service: 'app' },
    { host: 'h1' },
    { key: '/', prefix: true },
  ];
  const subjects = (viewerPermissions.publish?.allow ?? []).filter((each) =>
    each.startsWith('skein.'),
  );
  const answers = [...events];
  for (const subject of subjects) {
    for (const body of bodies) {
      // Only the managers have these ids.
      const answer = await ask(subject.replace('*', 'm1'), body, '_INBOX.viewer').catch(() => '');
      expect([subject, found(answer)]).toEqual([subject, []]);
      answers.push(answer);
    }
  }
  expect(answers.join()).toContain('of-a-container');
  expect(found(answers.join())).toEqual([]);
});

it.each([
  ['_INBOX.viewer', '(hidden)'],
  ['_INBOX.join', '(hidden)'],
  ['_INBOX.host.h1', '(hidden)'],
  ['_INBOX', sensitive.label],
])('endpoints that are sent to %s have the label %s', async (inbox, value) => {
  const web = { network: 'web' };
  const app = { ...web, endpoint: 'app' };
  expect(await ask('skein.v1.registry.list-endpoints', web, inbox)).toContain(value);
  expect(await ask('skein.v1.registry.get-endpoint', app, inbox)).toContain(value);
});

it('the metrics of the services have none', async () => {
  const targets = JSON.parse(await read('/v1/metrics/targets', 'viewer')) as {
    labels: Record<string, string>;
  }[];
  expect(targets.length).toBeGreaterThan(0);
  for (const { labels } of targets) {
    const text = await read(labels['__metrics_path__'] ?? '', 'viewer');
    expect([text.includes('# TYPE'), found(text)]).toEqual([true, []]);
  }
});

it('the etcd API gives a viewer none', async () => {
  const [key, end] = ['/', '0'].map((text) => Buffer.from(text).toString('base64'));
  const answer = await fetch(`${stack.cluster.record.etcdUrl}/v3/kv/range`, {
    method: 'POST',
    headers: { authorization: tokens.viewer },
    body: JSON.stringify({ key, range_end: end }),
  });
  const { kvs } = (await answer.json()) as { kvs: { value?: string }[] };
  const text = kvs.map(({ value = '' }) => Buffer.from(value, 'base64').toString()).join();
  expect([text.includes('basicauth'), found(text)]).toEqual([true, []]);
});

it('the logs have none', () => {
  const folder = stack.cluster.record.dataDir;
  const logs = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) =>
    name.endsWith('.log'),
  );
  const text = logs.map((name) => readFileSync(join(folder, name), 'utf8')).join('\n');
  expect([text.includes('requestId'), found(text)]).toEqual([true, []]);
});
