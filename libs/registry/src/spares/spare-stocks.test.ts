// The stocks of many hosts, with the real actor and a store in memory.

import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { dockerNetworkLabel, keys } from '@skein/contracts';
import type { Messenger } from '@skein/messaging';
import { settled } from '../../test/records';
import { context, World } from '../../test/world';

const network = 'web';
const subnets = [{ cidr: '10.1.0.0/24', gateway: '10.1.0.1', reserved: {} }];
let world: World;

const start = (host: string, endpointId: string) =>
  world.domain.ownEndpoints.attach(
    { host, network, endpointId, engine: 'docker', waitMs: 0 },
    context(),
  );
const detach = (host: string, endpointId: string) =>
  world.domain.ownEndpoints.detach({ host, network, endpointId, waitMs: 300 }, context());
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
    await world.host(`h${number}`);
    await start(`h${number}`, `first-${number}`);
  }
  await world.stop('first-1');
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
  for (const id of ['h1', 'h2']) await world.host(id);
  await world.store.put({ key: keys.usedNetworks('h1'), value: '["n1"]' });
  await Promise.all([start('h1', 'job'), world.attach(network, 'h2')]);
  await refill();
  await detach('h1', 'job');
  await refill();
  expect(hostsOfSpares()).toEqual(['h1']);
  await world.domain.declaredNetworks.use({ host: 'h1', networks: [] }, context());
  await refill();
  expect(hostsOfSpares()).toEqual([]);
});

describe('a host without containers', () => {
  const dayMs = 86_400_000;

  async function pass(days: number): Promise<void> {
    for (let day = 0; day < days; day += 1) {
      world.now += dayMs;
      await world.domain.spares.findUnused();
      await refill();
    }
  }

  /** As a start on a spare does, it makes the registry grant a new one. */
  async function runJob(): Promise<void> {
    const [spare] = world.view.state.allKept();
    await start('h1', `job-${world.now}`);
    if (spare !== undefined) await detach('h1', spare.id);
    await refill();
    await detach('h1', `job-${world.now}`);
  }

  beforeEach(async () => {
    await world.network('n1', network, { spares: 2 });
    await world.host('h1', { underlayMtu: 1_400 });
    await world.host('h2');
    await world.attach(network, 'h2');
  });

  it('keeps its spares with a weekly job, and gives them back five weeks after the last', async () => {
    for (let week = 0; week < 8; week += 1) {
      await runJob();
      await pass(7);
      expect(hostsOfSpares()).toEqual(['h1', 'h1']);
    }
    await pass(28);
    expect(world.view.state.sharedNetwork('n1')?.mtu).toBe(1_350);
    await pass(1);
    expect([hostsOfSpares(), world.view.state.sharedNetwork('n1')?.mtu]).toEqual([[], 1_450]);
  });

  it('counts from the end of a container that has run for long, also at another registry', async () => {
    await start('h1', 'db');
    await refill();
    await pass(60);
    await detach('h1', 'db');
    await world.takeOver();
    await pass(33);
    expect(hostsOfSpares()).toHaveLength(2);
    await pass(3);
    expect(hostsOfSpares()).toEqual([]);
  });

  it('counts from the first look at spares that an earlier release has granted', async () => {
    await runJob();
    world.now += 100 * dayMs;
    await pass(30);
    expect(hostsOfSpares()).toHaveLength(2);
  });

  it('leaves no note in the store when the network has no spares any more', async () => {
    await pass(1);
    expect(await world.store.get(keys.lastUses('n1'))).toBeDefined();
    await world.network('n1', network);
    await settled();
    await pass(1);
    expect(await world.store.get(keys.lastUses('n1'))).toBeUndefined();
  });

  it('is in each list while it limits the MTU, until it is removed', async () => {
    const { queries, registry, removal, addressRelease } = world.domain;
    const shown = () => queries.network(world.view.state.network('n1')!);
    await runJob();
    await registry.takeDown([{ host: 'h1', reason: 'it is off' }]);
    await settled();
    const host = world.view.state.host('h1')!;
    const hostsWithoutEndpoints = { h1: 'spares' };
    expect(shown()).toMatchObject({ hosts: ['h1', 'h2'], hostsWithoutEndpoints });
    expect(shown().effectiveMtu).toBe(1_350);
    const networks = [{ name: network, endpoints: 0, reason: 'spares' }];
    expect(queries.hostNetworks(host)).toMatchObject({ networks });
    expect(await removal.preview('h1', context())).toMatchObject({ networks });
    expect(queries.host(host)).toMatchObject({ networks: 1, endpoints: 0 });
    await removal.remove('h1', context());
    await addressRelease.releaseDue();
    await settled();
    expect(shown()).toMatchObject({ hosts: ['h2'], effectiveMtu: 1_450 });
  });
});
