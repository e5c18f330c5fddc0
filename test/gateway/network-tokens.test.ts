// Walks through all routes with an operator's token for one network. A new route is closed to it
// until it is listed in scoped-routes.ts, and must then show nothing of the other network.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { Stack } from '@skein/harness';
import { scopedRoutes } from '../../apps/gateway/src/access/scoped-routes';
import { routes } from '../../apps/gateway/src/controllers/index';
import { lackingNamespaces } from '../kernel/support/run-scenario';
import { skipFileIf } from '../support/where-possible';

skipFileIf(await lackingNamespaces());

const guarded = routes.filter(({ role }) => role !== 'none');
const open = guarded.filter(({ operation }) => operation in scopedRoutes);
const named = (some: typeof routes) => some.map((route) => [route.operation, route] as const);
const names: Record<string, string> = { service: 'db', host: 'h1' };
/** What the routes that are open need in their query. */
const queries: Record<string, string> = { deleteRule: '?names=one', unpublishPorts: '?ports=all' };

let stack: Stack;
let contractor: Record<string, string>;
let otherId = '';

const call = (method: string, path: string, body?: unknown) =>
  stack.call(method, path, body, { ...contractor, accept: 'application/json' });
const pathOf = (path: string, network: string): string =>
  path.replace(/\{(\w+)\}/g, (_, name: string) =>
    name === 'network' ? network : (names[name] ?? `${network}-db`),
  );

beforeAll(async () => {
  stack = await Stack.start();
  for (const name of ['shop', 'payroll']) {
    otherId = (await stack.call('POST', '/v1/networks', { name, flows: true })).body.id;
    await stack.call('POST', `/v1/networks/${name}/services`, { name: 'db' });
    await stack.attach(name, 'h1', `${name}-db`);
  }
  const { endpoints } = (await stack.call('GET', '/v1/networks/shop/endpoints')).body;
  names.address = endpoints[0].addresses[0].split('/')[0];
  await stack.call('POST', '/v1/networks/payroll/services/db/ports', { ports: ['8081:80'] });
  const limits = { networks: ['shop'], ports: [8080, 8081] };
  const made = await stack.call('POST', '/v1/tokens', { name: 'c', role: 'operator', ...limits });
  contractor = { authorization: `Bearer ${made.body.token}` };
});
afterAll(() => stack?.stop());

it('opens only routes that exist', () => {
  expect(open.map(({ operation }) => operation).sort()).toEqual(Object.keys(scopedRoutes).sort());
});

it('is refused by each route that is not listed', async () => {
  for (const { method, path, bodyExample } of guarded.filter((route) => !open.includes(route))) {
    const { body } = await call(method, pathOf(path, 'shop'), bodyExample);
    expect(`${method} ${path} ${body.code}`).toBe(`${method} ${path} forbidden`);
  }
});

it.each(named(open.filter(({ path }) => path.includes('{network}'))))(
  '%s answers for the other network as for one that does not exist',
  async (operation, { method, path, bodyExample }) => {
    const answerFor = async (network: string) => {
      const url = pathOf(path, network) + (queries[operation] ?? '');
      const { code, detail, hint } = (await call(method, url, bodyExample)).body;
      return { code, detail, hint };
    };
    const missing = await answerFor('nowhere');
    expect(missing.code).toBe('network_not_found');
    expect([await answerFor('payroll'), await answerFor(otherId)]).toEqual([missing, missing]);
  },
);

it.each(named(open.filter(({ method }) => method === 'GET')))(
  '%s answers, and shows nothing of the other network',
  async (operation, { path }) => {
    const query = scopedRoutes[operation]?.needsNetwork ? '?network=shop' : '';
    const { body } = await call('GET', pathOf(path, 'shop') + query);
    expect(body.code).toBeUndefined();
    expect(JSON.stringify(body)).not.toMatch(new RegExp(`payroll|${otherId}`));
  },
);

it.each(named(open.filter(({ operation }) => scopedRoutes[operation]?.needsNetwork)))(
  '%s needs a network of the token in its query',
  async (_, { path }) => {
    const codeFor = async (query: string) =>
      (await call('GET', pathOf(path, '') + query)).body.code;
    expect(await codeFor('')).toBe('forbidden');
    expect(await codeFor('?network=payroll')).toBe('network_not_found');
  },
);

it('gets the events of its network', async () => {
  const { events } = (await call('GET', '/v1/events?prefix=endpoint.attached')).body;
  expect(events).toMatchObject([{ body: { name: 'shop-db' } }]);
});

it('publishes only the ports that it was given, and does not learn who has one', async () => {
  const publish = async (port: string) =>
    (await call('POST', '/v1/networks/shop/services/db/ports', { ports: [port] })).body;
  expect((await publish('8080:80')).code).toBeUndefined();
  expect((await publish('22')).code).toBe('forbidden');
  expect((await publish('8080-8082')).code).toBe('forbidden');
  expect(await publish('8081:80')).toMatchObject({ detail: 'Another service has this port' });
});

it('changes the policy of its network, and no other option', async () => {
  const update = async (change: object) => (await call('PATCH', '/v1/networks/shop', change)).body;
  expect(await update({ policy: 'audit' })).toMatchObject({ policy: 'audit' });
  expect(await update({ hostAccess: true })).toMatchObject({ code: 'forbidden' });
});

it('cannot be the token of an admin', async () => {
  const request = { name: 'c', role: 'admin', networks: ['shop'] };
  expect((await stack.call('POST', '/v1/tokens', request)).body).toMatchObject({ field: 'role' });
});
