// Parts of the gateway's contract that depend on all services, tested on a whole cluster.

import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { type Answer, Stack } from '@skein/harness';
import { lackingNamespaces } from '../kernel/support/run-scenario';
import { skipFileIf } from '../support/where-possible';

skipFileIf(await lackingNamespaces());

let stack: Stack;

beforeAll(async () => {
  stack = await Stack.shared();
  const made = await stack.call('POST', '/v1/networks', { name: 'web' });
  expect(made.status).toBe(201);
});

afterAll(() => stack?.stop());

const ifMatch = (tag: string | null) => ({ 'if-match': tag ?? '' });

async function tagOf(path: string): Promise<string | null> {
  return (await stack.call('GET', path)).headers.get('etag');
}

function statuses(answers: readonly Answer[]): number[] {
  return answers.map(({ status }) => status).sort();
}

describe('If-Match', () => {
  it('allows only one of several changes based on the same revision', async () => {
    const tag = await tagOf('/v1/networks/web');
    const wanted = [1, 2, 3, 4].map((n) => ({ cidr: `10.20${n}.0.0/24` }));
    const answers = await Promise.all(
      wanted.map((subnet) => stack.call('POST', '/v1/networks/web/subnets', subnet, ifMatch(tag))),
    );
    expect(statuses(answers)).toEqual([201, 412, 412, 412]);
    const refused = answers.find(({ status }) => status === 412);
    expect(refused?.body).toMatchObject({ code: 'precondition_failed', field: 'If-Match' });
    const { body } = await stack.call('GET', '/v1/networks/web');
    expect(body.subnets).toHaveLength(2);
    expect(refused?.body.revision).toBe(body.revision);
  });

  it('protects endpoints, networks and hosts', async () => {
    await stack.call('POST', '/v1/networks', { name: 'guarded' });
    const endpoints = '/v1/networks/guarded/endpoints';
    await stack.call('POST', endpoints, { host: 'h1', name: 'a' });
    const paths = [`${endpoints}/a`, '/v1/networks/guarded', '/v1/hosts/h1'];
    for (const path of paths) {
      for (const wrong of ['"1"', '"nonsense"']) {
        const refused = await stack.call('DELETE', path, undefined, ifMatch(wrong));
        expect([path, refused.status]).toEqual([path, 412]);
      }
    }
    for (const path of paths.slice(0, 2)) {
      const gone = await stack.call('DELETE', path, undefined, ifMatch(await tagOf(path)));
      expect([path, gone.status]).toEqual([path, 200]);
    }
  });
});

describe('ETag', () => {
  it('is the revision, for every GET of a single object', async () => {
    await stack.call('POST', '/v1/networks/web/endpoints', { host: 'h1', name: 'tagged' });
    await stack.call('POST', '/v1/networks/web/services', { name: 'tags' });
    const { body: endpoint } = await stack.call('GET', '/v1/networks/web/endpoints/tagged');
    const address = String(endpoint.addresses[0]).split('/')[0];
    for (const path of [
      '/v1/cluster',
      '/v1/cluster/settings',
      '/v1/cluster/replicas/m1',
      '/v1/networks/web',
      '/v1/networks/web/addresses',
      '/v1/networks/web/endpoints/tagged',
      '/v1/networks/web/services/tags',
      '/v1/hosts/h1',
      '/v1/hosts/h1/networks',
      `/v1/addresses/${address}`,
    ]) {
      const { status, headers, body } = await stack.call('GET', path);
      expect([path, status, headers.get('etag')]).toEqual([path, 200, `"${body.revision}"`]);
    }
  });
});

describe('an audit', () => {
  it('finds nothing after a subnet was added to a network in use', async () => {
    await stack.call('POST', '/v1/networks', { name: 'grown' });
    await stack.call('POST', '/v1/networks/grown/endpoints', { host: 'h1', name: 'a' });
    const added = await stack.call('POST', '/v1/networks/grown/subnets', { cidr: '10.199.0.0/24' });
    expect(added.status).toBe(201);
    const { body } = await stack.call('POST', '/v1/addresses:audit', { network: 'grown' });
    expect(body).toMatchObject({ ok: true, findings: [] });
  });
});

describe('services', () => {
  const services = '/v1/networks/web/services';

  it('are created by endpoints or declared, and end with the last of both', async () => {
    const endpoints = '/v1/networks/web/endpoints';
    for (const [name, host] of [
      ['s1', 'h1'],
      ['s2', 'h2'],
    ]) {
      await stack.call('POST', endpoints, { host, name, service: 'api' });
    }
    const shown = await stack.call('GET', `${services}/api`);
    expect(shown.body).toMatchObject({ name: 'api', live: 2, suspended: 0 });
    expect(shown.body.backends.map(({ name }: { name: string }) => name)).toEqual(['s1', 's2']);
    expect((await stack.call('DELETE', `${services}/api`)).body).toMatchObject({
      status: 409,
      code: 'service_in_use',
    });
    for (const name of ['s1', 's2']) await stack.call('DELETE', `${endpoints}/${name}`);
    expect((await stack.call('GET', `${services}/api`)).body.code).toBe('service_not_found');
    const declared = await stack.call('POST', services, { name: 'api' });
    expect(declared.status).toBe(201);
    expect(declared.headers.get('location')).toBe(
      `/v1/networks/${declared.body.networkId}/services/api`,
    );
    expect((await stack.call('POST', services, { name: 'api' })).body.code).toBe('service_exists');
    const withdrawn = await stack.call('DELETE', `${services}/api`, undefined, {
      'if-match': declared.headers.get('etag') ?? '',
    });
    expect(withdrawn.status).toBe(200);
  });

  it('are deleted with their network', async () => {
    const made = await stack.call('POST', '/v1/networks', { name: 'short' });
    await stack.call('POST', '/v1/networks/short/services', { name: 'api' });
    expect((await stack.call('DELETE', '/v1/networks/short')).status).toBe(200);
    const prefix = encodeURIComponent(`/skein/service/${made.body.id}/`);
    expect((await stack.call('GET', `/v1/kv?prefix=${prefix}`)).body.count).toBe(0);
  });
});

async function makeToken(fields: object): Promise<{ id: string; token: string }> {
  const made = await stack.call('POST', '/v1/tokens', fields);
  expect(made.status).toBe(201);
  return made.body;
}

/** Opens a stream. */
async function open(token: string, path: string): Promise<Response> {
  const headers = { authorization: `Bearer ${token}`, accept: 'text/event-stream' };
  const response = await fetch(`${stack.cluster.url}${path}`, { headers });
  expect(response.status).toBe(200);
  return response;
}

function lastEvent(stream: string | undefined): { event: string | undefined; data: unknown } {
  const last = stream?.trimEnd().split('\n\n').at(-1) ?? '';
  const event = /^event: (.*)$/m.exec(last)?.[1];
  return { event, data: JSON.parse(/^data: (.*)$/m.exec(last)?.[1] ?? 'null') };
}

describe('tokens', () => {
  const as = (token: string, method: string, path: string, body?: string) =>
    stack.raw(method, path, {
      headers: {
        authorization: `Bearer ${token}`,
        ...(body === undefined ? {} : { 'content-type': 'application/json' }),
      },
      ...(body === undefined ? {} : { body }),
    });

  it('grant only their role, are stored as digests, and end when they are revoked', async () => {
    const { id, token } = await makeToken({ name: 'ci', role: 'operator' });
    const body = JSON.stringify({ name: 'by-ci' });
    expect((await as(token, 'POST', '/v1/networks', body)).status).toBe(201);
    const refused = await as(
      token,
      'POST',
      '/v1/tokens',
      JSON.stringify({ name: 'x', role: 'admin' }),
    );
    expect(refused.body).toMatchObject({ status: 403, code: 'forbidden', requiredRole: 'admin' });
    const own = await as(token, 'GET', '/v1/tokens/self');
    expect(own.body).toEqual({ name: 'ci', role: 'operator' });
    const { body: kept } = await stack.call('GET', '/v1/kv?prefix=/skein/token/');
    expect(JSON.stringify(kept)).toContain(id);
    expect(JSON.stringify(kept)).not.toContain(token.slice(-40));
    const { body: listed } = await stack.call('GET', '/v1/tokens');
    const found = listed.tokens.find((each: { id: string }) => each.id === id);
    expect(found).toMatchObject({ name: 'ci', role: 'operator', state: 'usable' });
    expect(found.digest).toBeUndefined();
    expect((await stack.call('DELETE', `/v1/tokens/${id}`)).status).toBe(200);
    const ended = await as(token, 'GET', '/v1/networks');
    expect(ended.body).toMatchObject({ status: 401, code: 'unauthenticated' });
    expect((await stack.call('DELETE', `/v1/tokens/${id}`)).body.code).toBe('token_not_found');
  });

  it('expire', async () => {
    const { token } = await makeToken({ name: 'brief', role: 'viewer', ttlMs: 1_000 });
    let answer: Answer;
    do answer = await as(token, 'GET', '/v1/networks');
    while (answer.status === 200);
    expect(answer.body).toMatchObject({ status: 401, detail: 'Token expired' });
  });

  it.each(['/v1/events', '/v1/kv/watch?prefix=/skein/'])(
    'end %s when they become invalid, with the reason',
    async (path) => {
      const revoked = await makeToken({ name: 'listener', role: 'viewer' });
      const expiring = await makeToken({ name: 'brief', role: 'viewer', ttlMs: 2_000 });
      const streams = await Promise.all([open(revoked.token, path), open(expiring.token, path)]);
      expect((await stack.call('DELETE', `/v1/tokens/${revoked.id}`)).status).toBe(200);
      const [atRevocation, atExpiry] = await Promise.all(streams.map((stream) => stream.text()));
      expect(lastEvent(atRevocation)).toMatchObject({
        event: 'cutoff',
        data: { status: 401, code: 'unauthenticated', detail: 'Token revoked' },
      });
      expect(lastEvent(atExpiry)).toMatchObject({ data: { detail: 'Token expired' } });
    },
  );

  it('have separate limits, which do not affect other tokens', async () => {
    const slow = await makeToken({
      name: 'slow',
      role: 'operator',
      requestsPerSecond: 5,
      maxBodyBytes: 64,
    });
    const answers = await Promise.all(
      Array.from({ length: 30 }, () => as(slow.token, 'GET', '/v1/networks?limit=1')),
    );
    const limited = answers.filter(({ status }) => status === 429);
    expect(limited.length).toBeGreaterThan(10);
    expect(limited[0]?.body).toMatchObject({ code: 'overloaded', requestsPerSecond: 5 });
    expect(limited[0]?.headers.get('retry-after')).toBe('1');
    expect((await stack.call('GET', '/v1/networks')).status).toBe(200);
    const large = JSON.stringify({ name: 'x'.repeat(80) });
    let tooLarge: Answer;
    do tooLarge = await as(slow.token, 'POST', '/v1/networks', large);
    while (tooLarge.status === 429);
    expect(tooLarge.body).toMatchObject({ code: 'payload_too_large', maxBodyBytes: 64 });
  });
});

describe("Skein's own leases", () => {
  const overNats = async (verb: string, body: object) => {
    const reply = await stack.nats.request(`skein.v1.store.${verb}`, JSON.stringify(body));
    return reply.headers?.get('Nats-Service-Error') ?? reply.json<Record<string, unknown>>();
  };
  const key = { 'idempotency-key': 'leaves-a-record' };

  it('are listed, but users can neither renew, revoke nor use them', async () => {
    const { id } = (await stack.call('POST', '/v1/join-tokens', {})).body;
    await stack.call('POST', '/v1/networks', { name: 'keyed' }, key);
    const { body } = await stack.call('GET', '/v1/leases?limit=1000');
    const own: string[] = body.leases
      .filter(({ owner }: { owner?: string }) => owner === 'skein')
      .map(({ lease }: { lease: string }) => lease);
    const activeReplicas = (await stack.call('GET', '/v1/kv?prefix=/skein/actor/')).body.kvs;
    expect(activeReplicas.length).toBeGreaterThan(0);
    expect(own).toEqual(
      expect.arrayContaining(activeReplicas.map((kv: { lease: string }) => kv.lease)),
    );
    expect(own).toContain(`join-token-${id}`);
    expect(own.some((lease) => lease.startsWith('idempotency-'))).toBe(true);

    for (const lease of own) {
      const put = { type: 'put', key: 'mine', value: '', lease };
      const nested = { type: 'txn', compare: [], success: [], failure: [put] };
      const path = `/v1/leases/${encodeURIComponent(lease)}`;
      const answers = [
        await stack.call('DELETE', path),
        await stack.call('POST', `${path}:keepalive`, {}),
        await stack.call('POST', '/v1/kv/txn', { success: [put] }),
        await stack.call('POST', '/v1/kv/txn', { success: [nested] }),
      ];
      for (const answer of answers)
        expect(answer.body).toMatchObject({
          status: 403,
          code: 'forbidden',
          lease,
          owner: 'skein',
        });
      expect(await overNats('revoke-lease', { lease })).toBe('forbidden');
      expect(await overNats('keep-alive', { lease })).toBe('forbidden');
      expect(await overNats('put', { key: 'mine', value: '', lease })).toBe('forbidden');
      const batched = await overNats('batch', { requests: [put] });
      expect(batched).toMatchObject({ replies: [{ ok: false, error: { code: 'forbidden' } }] });
      expect((await stack.call('GET', path)).body).toMatchObject({ lease, owner: 'skein' });
    }
  });

  it('reserve their names, and users keep control of their own leases', async () => {
    const next = `idempotency-${Math.floor(Date.now() / 3_600_000) + 1}`;
    const taken = await stack.call('POST', '/v1/leases', { lease: next, ttlMs: 500 });
    expect(taken.body).toMatchObject({ status: 403, code: 'forbidden', field: 'lease' });
    expect(await overNats('grant-lease', { lease: next, ttlMs: 500 })).toBe('forbidden');

    const { lease } = (await stack.call('POST', '/v1/leases', { ttlMs: 60_000 })).body;
    const put = { type: 'put', key: 'mine', value: '', lease };
    expect((await stack.call('POST', '/v1/kv/txn', { success: [put] })).status).toBe(200);
    expect((await stack.call('GET', `/v1/leases/${lease}`)).body.owner).toBeUndefined();
    expect(await overNats('keep-alive', { lease })).toMatchObject({ lease });
    expect((await stack.call('DELETE', `/v1/leases/${lease}`)).body).toMatchObject({ deleted: 1 });
  });
});

it("makes the cluster's data, keys and logs unreadable for other users of the machine", () => {
  const { dataDir } = stack.cluster.record;
  const inside = readdirSync(dataDir, { recursive: true }).map((name) =>
    join(dataDir, String(name)),
  );
  const modes = [dataDir, ...inside].flatMap((path) => {
    const { mode } = statSync(path, { throwIfNoEntry: false }) ?? { mode: 0 };
    return (mode & 0o077) === 0 ? [] : [`${path} ${(mode & 0o777).toString(8)}`];
  });
  expect(inside).toEqual(expect.arrayContaining([join(dataDir, 'm1', 'raft-log.sqlite')]));
  expect(modes).toEqual([]);
});

describe('lists', () => {
  it.each([
    ['/v1/networks', 'networks'],
    ['/v1/networks/web/endpoints', 'endpoints'],
    ['/v1/networks/web/services', 'services'],
    ['/v1/networks/web/addresses', 'holders'],
    ['/v1/hosts', 'hosts'],
    ['/v1/exclusions', 'exclusions'],
    ['/v1/join-tokens', 'tokens'],
    ['/v1/tokens', 'tokens'],
    ['/v1/leases', 'leases'],
    ['/v1/kv?prefix=/skein/', 'kvs'],
    ['/v1/kv?prefix=', 'kvs'],
  ])('%s return everything in pages of two', async (path, noun) => {
    await stack.call('POST', '/v1/networks', { name: 'listed' });
    await stack.call('POST', '/v1/networks/web/services', { name: 'another' });
    await stack.call('POST', '/v1/exclusions', { cidr: '10.250.0.0/16' });
    for (const name of ['one', 'two', 'three']) await makeToken({ name, role: 'viewer' });
    const join = path.includes('?') ? '&' : '?';
    const read = async (limit: number): Promise<string[]> => {
      const seen: string[] = [];
      for (let cursor: string | undefined, pages = 0; pages < 1_000; pages += 1) {
        const next = cursor === undefined ? '' : `&cursor=${encodeURIComponent(cursor)}`;
        const { body } = await stack.call('GET', `${path}${join}limit=${limit}${next}`);
        expect(body[noun].length).toBeLessThanOrEqual(limit);
        seen.push(...body[noun].filter(isStill).map(identityOf));
        cursor = body.cursor;
        if (cursor === undefined) break;
      }
      return seen;
    };
    const whole = await read(1_000);
    expect(await read(2)).toEqual(whole);
    expect(new Set(whole).size).toBe(whole.length);
  });
});

/** Excludes the times when tokens were last used, which are written regularly, even while a list is read. */
const isStill = ({ key }: { key?: string }): boolean =>
  key?.startsWith('/skein/token-use/') !== true;

/** The fields that identify an item, for all kinds of lists. */
function identityOf(item: Record<string, unknown>): string {
  const { key, lease, id, name, address, cidr, host, excludedBy, networkId } = item;
  // The lease of a host is an object that changes while the list is read.
  const leaseId = typeof lease === 'string' ? lease : null;
  return JSON.stringify([key, leaseId, id, name, address, cidr, host, excludedBy, networkId]);
}
