// The stocks of many hosts, with the real actor and a store in memory.

import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { dockerNetworkLabel, keys } from '@skein/contracts';
import type { Messenger } from '@skein/messaging';
import { settled } from '../../test/records';
import { context, World } from '../../test/world';

const network = 'web';
const subnets = [{ cidr: '10.1.0.0/24', gateway: '10.1.0.1', reserved: {} }];
const features = ['resume', 'spares'];
let world: World;

const start = (host: string, endpointId: string) =>
  world.domain.ownEndpoints.attach(
    { host, network, endpointId, engine: 'docker', waitMs: 0 },
    context(),
  );
const detach = (host: string, endpointId: string, more: object = {}) =>
  world.domain.ownEndpoints.detach({ host, network, endpointId, waitMs: 300, ...more }, context());
const hostsOfSpares = (): string[] =>
  [...world.view.state.allKept()].flatMap(({ host, keptAs }) => (keptAs === 'spare' ? host : []));

async function refill(): Promise<void> {
  do await settled();
  while (await world.domain.spares.settle());
}

beforeEach(async () => {
  world = await World.open();
  const release = async (_: unknown, { endpointId }: { endpointId: string }) => {
    await detach(world.view.state.kept(endpointId)?.host ?? '', endpointId);
    return { isReleased: true };
  };
  world.askAgent = release as Messenger['request'];
});
afterEach(() => world.close());

it('a /24 on 50 hosts takes 253 containers, and a stopped one gives way last', async () => {
  await world.network('n1', network, { subnets, spares: 4 });
  for (let number = 1; number <= 50; number += 1) {
    await world.host(`h${number}`, { features });
    await start(`h${number}`, `first-${number}`);
  }
  await detach('h1', 'first-1', { keeps: true });
  await refill();
  expect([hostsOfSpares().length, new Set(hostsOfSpares()).size]).toEqual([63, 50]);
  const stopped = () =>
    world.domain.queries.endpoints('n1', { limit: 100, stopped: true }).endpoints;
  expect(stopped()).toMatchObject([{ id: 'first-1' }]);
  const endpoints = Array(203).fill({ host: 'h2', aliases: [], labels: {} });
  await world.domain.attachments.create({ network, endpoints, waitMs: 0 }, context());
  await refill();
  expect(stopped()).toHaveLength(1);
  await start('h2', 'last');
  await expect(start('h2', 'too-many')).rejects.toMatchObject({ code: 'pool_exhausted' });
  expect(world.view.state.endpointsOf('n1').size).toBe(253);
});

it('only hosts whose runtime uses the network have spares, until `compose down`', async () => {
  await world.network('n1', network, { spares: 1, labels: { [dockerNetworkLabel]: 'web' } });
  for (const id of ['h1', 'h2']) await world.host(id, { features });
  await world.host('h3', { features: ['resume'] });
  await world.store.put({ key: keys.usedNetworks('h1'), value: '["n1"]' });
  await Promise.all([start('h1', 'job'), world.attach(network, 'h2'), start('h3', 'older')]);
  await refill();
  await detach('h1', 'job');
  await refill();
  expect(hostsOfSpares()).toEqual(['h1']);
  await world.domain.declaredNetworks.use({ host: 'h1', networks: [] }, context());
  await refill();
  expect(hostsOfSpares()).toEqual([]);
});
