import { readFileSync } from 'node:fs';
import { describe, expect, it } from '@jest/globals';
import { errorCodes } from '@skein/contracts';
import { methodsOf } from '../problem.filter';
import { errorsOf, openApiDocument } from '../routes/openapi';
import { bytesType, takesKey } from '../routes/route';
import { bigSum } from './networks.controller';
import { parseAt } from './history.controller';
import { routes } from './index';

const document = await openApiDocument(routes);
const named = routes.map((route) => ({ name: `${route.method} ${route.path}`, route }));

/** Every `$ref` of the document. */
function references(node: unknown): string[] {
  if (typeof node !== 'object' || node === null) return [];
  return Object.entries(node).flatMap(([key, value]) =>
    key === '$ref' ? [String(value)] : references(value),
  );
}

function resolve(reference: string): unknown {
  const path = reference.replace(/^#\//, '').split('/');
  return path.reduce<unknown>((node, key) => (node as Record<string, unknown>)?.[key], document);
}

describe('route table', () => {
  it('has no duplicate operations or paths', () => {
    expect(new Set(routes.map((route) => route.operation)).size).toBe(routes.length);
    expect(new Set(named.map(({ name }) => name)).size).toBe(routes.length);
  });

  it('takes a key for each POST below /v1/networks, which the client repeats after an unknown outcome', () => {
    const posts = named.filter(({ name }) => name.startsWith('POST /v1/networks'));
    expect(posts.length).toBeGreaterThan(3);
    expect(posts.filter(({ route }) => !takesKey(route))).toEqual([]);
  });

  it('has each route for which the client lists a reply', () => {
    const file = '../../../../libs/messages/gateway-client/src/replies.ts';
    const source = readFileSync(new URL(file, import.meta.url), 'utf8');
    const lists = [...source.matchAll(/^export interface (\w+)Replies \{(.*?)^\}/gms)];
    const listed = lists.flatMap(([, method = '', body = '']) =>
      [...body.matchAll(/^ {2}'(\/v1.+)':/gm)].map(([, path]) => `${method.toUpperCase()} ${path}`),
    );
    expect(lists).toHaveLength(4);
    expect(named.map(({ name }) => name)).toEqual(expect.arrayContaining(listed));
  });

  // Add a new route to this list. Never remove a released one.
  it('has exactly the listed paths', () => {
    expect(named.map(({ name }) => name).toSorted()).toEqual([
      'DELETE /v1/alerts/{alert}',
      'DELETE /v1/cluster/alarms',
      'DELETE /v1/cluster/members/{member}',
      'DELETE /v1/exclusions',
      'DELETE /v1/hosts/{host}',
      'DELETE /v1/hosts/{host}/forwards/{forward}',
      'DELETE /v1/join-tokens/{token}',
      'DELETE /v1/leases/{lease}',
      'DELETE /v1/networks/{network}',
      'DELETE /v1/networks/{network}/devices/{device}',

      'DELETE /v1/networks/{network}/endpoints/{endpoint}',
      'DELETE /v1/networks/{network}/policy/rules',
      'DELETE /v1/networks/{network}/services/{service}',
      'DELETE /v1/networks/{network}/services/{service}/ports',
      'DELETE /v1/tokens/{token}',
      'GET /v1/access',
      'GET /v1/addresses/{address}',
      'GET /v1/alerts',
      'GET /v1/cluster',
      'GET /v1/cluster/alarms',
      'GET /v1/cluster/backup',
      'GET /v1/cluster/backup-schedule',
      'GET /v1/cluster/defaults',
      'GET /v1/cluster/members',
      'GET /v1/cluster/replicas',
      'GET /v1/cluster/replicas/{replica}',
      'GET /v1/cluster/replicas/{replica}/hash',
      'GET /v1/cluster/settings',
      'GET /v1/cluster/tests/{test}',
      'GET /v1/configuration/networks',
      'GET /v1/devices',

      'GET /v1/endpoints',
      'GET /v1/events',
      'GET /v1/events/newest',
      'GET /v1/exclusions',
      'GET /v1/explain',
      'GET /v1/host-keys',
      'GET /v1/hosts',
      'GET /v1/hosts/{host}',
      'GET /v1/hosts/{host}/backends',
      'GET /v1/hosts/{host}/networks',
      'GET /v1/join-tokens',
      'GET /v1/kv',
      'GET /v1/kv/history',
      'GET /v1/kv/watch',
      'GET /v1/leases',
      'GET /v1/leases/{lease}',
      'GET /v1/managers',
      'GET /v1/metrics/targets',
      'GET /v1/metrics/{service}/{instance}',
      'GET /v1/mutes',
      'GET /v1/networks',
      'GET /v1/networks/{network}',
      'GET /v1/networks/{network}/addresses',
      'GET /v1/networks/{network}/endpoints',
      'GET /v1/networks/{network}/endpoints/{endpoint}',
      'GET /v1/networks/{network}/flows',
      'GET /v1/networks/{network}/policy',
      'GET /v1/networks/{network}/policy/suggestion',
      'GET /v1/networks/{network}/policy/ways-out',
      'GET /v1/networks/{network}/records',

      'GET /v1/networks/{network}/runtimes',
      'GET /v1/networks/{network}/services',
      'GET /v1/networks/{network}/services/{service}',
      'GET /v1/problems',
      'GET /v1/reachability',
      'GET /v1/tokens',
      'GET /v1/tokens/self',
      'GET /v1/traffic',
      'GET /v1/traffic/services',
      'PATCH /v1/cluster/backup-schedule',
      'PATCH /v1/cluster/defaults',
      'PATCH /v1/hosts/{host}',
      'PATCH /v1/networks/{network}',
      'PATCH /v1/networks/{network}/endpoints/{endpoint}',
      'PATCH /v1/networks/{network}/services/{service}',
      'POST /v1/access/nats-credentials',
      'POST /v1/access:remove',
      'POST /v1/addresses:audit',
      'POST /v1/alerts',
      'POST /v1/alerts/{alert}:test',
      'POST /v1/cluster/leader',
      'POST /v1/cluster/members',
      'POST /v1/cluster/members/{member}:demote',
      'POST /v1/cluster/members/{member}:promote',
      'POST /v1/cluster/replicas/{replica}:recover',
      'POST /v1/cluster/replicas/{replica}:rotate-key',
      'POST /v1/cluster/replicas/{replica}:unlock',
      'POST /v1/cluster/settings',
      'POST /v1/cluster/tests',
      'POST /v1/configuration:check',
      'POST /v1/enrolments',
      'POST /v1/exclusions',
      'POST /v1/explain:connect',
      'POST /v1/host-keys:rotate',
      'POST /v1/hosts/{host}/forwards/{forward}:read',
      'POST /v1/hosts/{host}/forwards/{forward}:read-bytes',
      'POST /v1/hosts/{host}/forwards/{forward}:write',
      'POST /v1/hosts/{host}/forwards/{forward}:write-bytes',
      'POST /v1/hosts/{host}:demote',
      'POST /v1/hosts/{host}:drain',
      'POST /v1/hosts/{host}:promote',
      'POST /v1/hosts/{host}:readmit',
      'POST /v1/hosts/{host}:start-relay',
      'POST /v1/hosts/{host}:stop-relay',
      'POST /v1/hosts/{host}:undrain',
      'POST /v1/join-tokens',
      'POST /v1/kv/txn',
      'POST /v1/kv:compact',
      'POST /v1/leases',
      'POST /v1/leases/{lease}:keepalive',
      'POST /v1/managers',
      'POST /v1/managers:access',
      'POST /v1/managers:backup-copy',
      'POST /v1/managers:roll-out',
      'POST /v1/managers:secrets',
      'POST /v1/managers:set-layout',
      'POST /v1/mutes',
      'POST /v1/networks',
      'POST /v1/networks/{network}/devices',

      'POST /v1/networks/{network}/endpoints',
      'POST /v1/networks/{network}/endpoints:batch',
      'POST /v1/networks/{network}/forwards',
      'POST /v1/networks/{network}/policy',
      'POST /v1/networks/{network}/policy/rules',
      'POST /v1/networks/{network}/records',

      'POST /v1/networks/{network}/services',
      'POST /v1/networks/{network}/services/{service}/ports',
      'POST /v1/networks/{network}/services/{service}:move',
      'POST /v1/networks/{network}/subnets',
      'POST /v1/tokens',
    ]);
  });

  it.each(named)('$name requires a role that fits its method', ({ route }) => {
    // A backup only reads, but it copies the whole store at once: viewers may not do that.
    const isRead = route.method === 'GET' && route.operation !== 'takeBackup';
    // The check of a plan changes nothing. It is a POST because the plan is its body.
    expect(route.role === 'viewer').toBe(isRead || route.operation === 'checkPlan');
  });

  it('documents for each write that its outcome may be unknown', () => {
    const writes = named.filter(({ route }) => route.method !== 'GET');
    const lacking = writes.filter(({ route }) => !errorsOf(route).includes('unknown_outcome'));
    expect(lacking.map(({ name }) => name)).toEqual([]);
  });

  it.each(named)('$name has examples that fit its schemas', ({ route }) => {
    // The document shows bytes as text.
    const example =
      route.mediaType === bytesType ? Buffer.from(String(route.example)) : route.example;
    expect(route.reply.safeParse(example).error).toBeUndefined();
    if (route.body !== undefined) {
      expect(route.body.safeParse(route.bodyExample).error).toBeUndefined();
    }
  });

  it.each(named)('$name refuses unknown query fields', ({ route }) => {
    const refused = route.query.safeParse({ nonsense: '1' });
    expect(refused.error?.issues.map((issue) => issue.code)).toContain('unrecognized_keys');
  });

  it.each(named)('$name is documented with every error that it can return', ({ route }) => {
    const paths = document.paths as Record<string, Record<string, Operation>>;
    const operation = paths[route.path]?.[route.method.toLowerCase()];
    expect(operation?.summary).toMatch(/\.$/);
    expect(operation?.responses[route.status]).toBeDefined();
    for (const code of errorsOf(route)) {
      const problem = operation?.responses[errorCodes[code].status];
      expect(problem?.content['application/problem+json'].examples[code]).toBeDefined();
    }
  });
});

interface Operation {
  summary: string;
  responses: Record<
    number,
    { content: { 'application/problem+json': { examples: Record<string, object> } } }
  >;
}

describe('OpenAPI document', () => {
  it('is version 3.1 and resolves all of its references', () => {
    expect(document.openapi).toBe('3.1.0');
    const all = references(document);
    expect(all.length).toBeGreaterThan(routes.length);
    expect(all.filter((reference) => resolve(reference) === undefined)).toEqual([]);
  });

  it('describes the path parameters of each operation', () => {
    for (const [path, operations] of Object.entries(document.paths ?? {})) {
      const wanted = [...path.matchAll(/\{(\w+)\}/g)].map((match) => match[1]);
      for (const operation of Object.values(
        operations as Record<string, { parameters: Parameter[] }>,
      )) {
        const described = operation.parameters.filter((each) => each.in === 'path');
        expect(described.map((each) => each.name)).toEqual(wanted);
      }
    }
  });

  it('describes numeric query parameters as integers', () => {
    const limit = JSON.stringify(document.paths?.['/v1/networks']?.get?.parameters);
    expect(limit).toContain('"type":"integer"');
  });
});

interface Parameter {
  in: string;
  name: string;
}

describe('methodsOf', () => {
  it('lists the methods that a path supports', () => {
    expect(methodsOf('/v1/networks')).toEqual(['GET', 'POST']);
    expect(methodsOf('/v1/networks/web/endpoints:batch')).toEqual(['POST']);
    expect(methodsOf('/v1/nowhere')).toEqual([]);
  });
});

describe('parseAt', () => {
  it.each([
    ['19', { atRevision: 19 }],
    ['2026-11-22T18:30:00Z', { atTime: Date.UTC(2026, 10, 22, 18, 30) }],
    ['2026-11-22T20:30:00+02:00', { atTime: Date.UTC(2026, 10, 22, 18, 30) }],
  ])('reads %s', (text, at) => {
    expect(parseAt(text)).toEqual(at);
  });

  it.each(['yesterday', '2026-11-22', '2026-11-22T18:30:00', '-1'])('refuses %s', (text) => {
    expect(() => parseAt(text)).toThrow(/^Invalid time/);
  });
});

describe('bigSum', () => {
  it('returns a number if it is exact, otherwise a string', () => {
    expect(bigSum([254, 254])).toBe(508);
    expect(bigSum(['18446744073709551616', 254])).toBe('18446744073709551870');
  });
});

it('every POST that locks an idempotency key can be resumed', () => {
  const locking = routes.filter(
    ({ method, isUnkeyed, commitsKey }) =>
      method === 'POST' && isUnkeyed !== true && commitsKey !== true,
  );
  expect(locking.filter(({ resume }) => resume === undefined)).toEqual([]);
});
