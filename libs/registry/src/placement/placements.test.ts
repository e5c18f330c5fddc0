// Where the store lets services run, with the real address service on a store in memory (P16).

import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { reportUseContract } from '@skein/contracts';
import { context, World } from '../../test/world';
import type { EndpointEntry } from '../state/entries';

let world: World;
let versions = 0;

beforeEach(async () => {
  world = await World.open();
  await world.network('n1', 'web');
  for (const id of ['h1', 'h2', 'h3']) await world.host(id);
});
afterEach(() => world.close());

async function grant(host: string, network = 'web'): Promise<EndpointEntry> {
  const request = { host, network, endpointId: `g${(versions += 1)}`, engine: 'docker' } as const;
  return (await world.domain.ownEndpoints.attach({ ...request, waitMs: 0 }, context())).endpoint;
}

function described(project: string, more: object = {}) {
  const compose = { 'com.docker.compose.project': project, 'com.docker.compose.service': 'db' };
  const names = { name: `${project}-db-1`, service: 'db', aliases: [] };
  return { ...names, container: { runtime: 'docker', id: 'c' }, labels: { ...compose, ...more } };
}

async function report(granted: EndpointEntry, facts: object): Promise<EndpointEntry> {
  const { id, host, networkId: network, addresses, mac } = granted;
  const bootId = world.view.state.host(host)?.bootId;
  const use = { grant: id, version: (versions += 1), writer: 'a' };
  const running = { endpointId: id, state: 'running', engine: 'docker', description: {} };
  const request = { host, bootId, network, addresses, mac, use, ...running, ...facts };
  await world.domain.uses.take(reportUseContract.request.parse(request), context());
  return granted;
}

const start = async (host: string, labels: object = {}, project = 'shop', network = 'web') =>
  report(await grant(host, network), { description: described(project, labels) });
const move = (service: string, host: string, dryRun = false) =>
  world.domain.moves.move({ network: 'web', service, host, dryRun }, context());

function serving(service = 'db', networkId = 'n1'): string[] {
  const { backends = [] } = world.view.state.servicesOf(networkId).get(service)?.describe() ?? {};
  return backends.flatMap(({ endpoint, reason }) => (reason ? [] : endpoint.host)).sort();
}

it('of hosts that report a service at the same time, one gets it', async () => {
  const granted = await Promise.all(['h1', 'h2', 'h3'].map((host) => grant(host)));
  await Promise.all(granted.map((own) => report(own, { description: described('shop') })));
  expect(serving()).toHaveLength(1);
});

it('a host keeps its service while its container is stopped, and while it starts again', async () => {
  const first = await start('h1');
  await report(first, { state: 'stopped', description: described('shop') });
  await start('h2');
  await report(first, { endpointId: 'again', state: 'starting' });
  await start('h3');
  expect(serving()).toEqual([]);
  await report(first, { endpointId: 'again', description: described('shop') });
  expect(serving()).toEqual(['h1']);
});

it('a second copy does not wait in line, and is named with the first', async () => {
  const first = await start('h1');
  const second = await start('h2');
  expect(await world.problems('second_copy')).toMatchObject([
    {
      subject: 'web/db.shop',
      detail: expect.stringMatching(
        /shop-db-1 on h2 \(running since .*Z\).* shop-db-1 on h1 \(running since .*look at both/,
      ),
    },
  ]);
  await report(first, { state: 'released' });
  await report(second, { endpointId: 'again', description: described('shop') });
  expect(serving()).toEqual([]);
});

it('a label may select hosts by their labels', async () => {
  for (const id of ['h1', 'h2']) await world.host(id, { labels: { zone: 'a' } });
  for (const id of ['h1', 'h2', 'h3']) await start(id, { 'skein.hosts': 'zone=a' });
  expect(serving()).toEqual(['h1', 'h2']);
});

it('a move reserves the service for its new host, in all networks of its containers', async () => {
  await world.network('n2', 'back');
  const old = await start('h1');
  await report(await start('h1', {}, 'shop', 'back'), { state: 'stopped' });
  const former = { formerCopies: [{ name: 'shop-db-1', host: 'h1' }], networks: ['back', 'web'] };
  expect(await move('db', 'h2', true)).toMatchObject(former);
  expect(serving()).toEqual(['h1']);
  expect(await move('db.shop', 'h2')).toMatchObject(former);
  await report(old, { endpointId: 'again', description: described('shop') });
  await start('h3');
  expect(serving()).toEqual([]);
  for (const network of ['web', 'back']) await start('h2', {}, 'shop', network);
  expect([serving(), serving('db', 'n2')]).toEqual([['h2'], ['h2']]);
  await move('db', 'h1');
  expect(serving()).toEqual(['h1']);
});

it('a move tells of a label that does not admit the new host', async () => {
  await start('h1', { 'skein.hosts': 'h1,h2' });
  expect(await move('db', 'h2', true)).not.toHaveProperty('excludingLabel');
  expect(await move('db', 'h3', true)).toMatchObject({ excludingLabel: 'h1,h2' });
});

it('a move refuses a name that has no meaning, or two', async () => {
  await expect(move('db', 'h2')).rejects.toMatchObject({ code: 'service_not_found' });
  await start('h1');
  await start('h1', {}, 'blog');
  await expect(move('db', 'h2')).rejects.toThrow('name one of db.blog, db.shop');
  expect([serving('db'), serving('db.blog')]).toEqual([['h1'], ['h1']]);
});

it('a host of 0.8.0 may spread a service, unless it has given it a turn', async () => {
  for (const id of ['h2', 'h3']) await world.host(id, { protocolVersion: 7 });
  await start('h1');
  await start('h2');
  await start('h3', { 'skein.copy': 'db.shop:1800000000' });
  expect(serving()).toEqual(['h1', 'h2']);
});

it('a container of `compose run` gives its host no right, and serves only where its service may', async () => {
  const labels = { 'com.docker.compose.oneoff': 'True' };
  const oneOff = (project: string) => ({ ...described(project, labels), aliases: ['db'] });
  await report(await grant('h2'), { description: { ...oneOff('shop'), aliases: [] } });
  await start('h1');
  for (const host of ['h1', 'h2']) await report(await grant(host), { description: oneOff('shop') });
  await report(await grant('h3'), { description: oneOff('blog') });
  expect(serving()).toEqual(['h1', 'h1']);
});

it("another project's hostname gets no clients of a service that is stopped", async () => {
  const first = await start('h1');
  await world.domain.services.declare({ network: 'web', name: 'db', labels: {} }, context());
  const ofBlog = described('blog', { 'com.docker.compose.service': 'pg', 'skein.hostname': 'db' });
  await report(await grant('h2'), { description: { ...ofBlog, service: 'pg', aliases: ['db'] } });
  await report(first, { state: 'stopped' });
  expect(serving()).toEqual([]);
});
