// Networks that engines declare: who may create them, when they differ, and when they are deleted.

import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { NetworkCatalog } from '@skein/address-service';
import { keys, networkSpecSchema, SkeinError } from '@skein/contracts';
import { defaultPools } from '@skein/ipam';
import { systemTime } from '@skein/machine';
import { silentLogger } from '@skein/messaging';
import { settled } from '../../test/records';
import { context, World } from '../../test/world';
import { DeclaredNetworks } from './declared-networks';

const shop = { name: 'shop-default', labels: { 'skein.docker-network': 'shop_default' } };
let world: World;
let networks: DeclaredNetworks;

beforeEach(async () => {
  world = await World.open();
  for (const host of ['h1', 'h2', 'h3']) await world.host(host);
  const { view, store } = world;
  let made = 0;
  const catalog = new NetworkCatalog(store, defaultPools, systemTime, () => `${(made += 1)}`);
  const request = ({ verb }: { verb: string }, body: never) =>
    verb === 'create-network' ? catalog.create(body, context()) : catalog.delete(body, context());
  networks = new DeclaredNetworks({
    view,
    store,
    time: systemTime,
    logger: silentLogger,
    messenger: { request } as never,
    fence: () => ({ key: 'active', target: 'version', operator: '=', value: 0 }),
    demandDeclares: async (host) => {
      if (host === 'h3') throw new SkeinError('forbidden', 'no permission');
    },
  });
});
afterEach(() => world.close());

const declare = async (host: string, spec: object = shop) =>
  (await networks.declare({ host, network: networkSpecSchema.parse(spec) }, context())).network;
const use = (host: string, ...ids: string[]) => networks.use({ host, networks: ids }, context());
const names = () => world.view.state.networks().map(({ name }) => name);

it('a host without permission joins a network, but creates none', async () => {
  await expect(declare('h3')).rejects.toMatchObject({ code: 'forbidden' });
  expect(names()).toEqual([]);
  const { id } = await declare('h1');
  expect(await declare('h3')).toMatchObject({ id });
});

it('hosts that declare a network at once share it, and it goes with the last', async () => {
  const [first, second] = await Promise.all([declare('h1'), declare('h2')]);
  expect(second).toEqual(first);
  expect(world.view.network('Shop_default')).toMatchObject({ id: first.id });
  await use('h1');
  expect(names()).toEqual(['shop-default']);
  await use('h2');
  expect(names()).toEqual([]);
});

it('a host that declares a network while its last user leaves gets one that stays', async () => {
  await declare('h1');
  const [, { id }] = await Promise.all([use('h1'), declare('h2')]);
  await networks.deleteUnused();
  expect(world.view.state.networks()).toMatchObject([{ id }]);
});

it('Docker and Podman of one host each keep a network', async () => {
  const network = networkSpecSchema.parse(shop);
  await networks.declare({ host: 'h1', engine: 'podman', network }, context());
  await use('h1');
  expect(names()).toEqual(['shop-default']);
  await networks.use({ host: 'h1', engine: 'podman', networks: [] }, context());
  expect(names()).toEqual([]);
});

it('a network without the label stays', async () => {
  await declare('h1', { name: 'shop-default' });
  await declare('h2');
  await Promise.all([use('h1'), use('h2')]);
  expect(names()).toEqual(['shop-default']);
});

it('a network stays while it has an endpoint, and during a restore', async () => {
  await declare('h1');
  await world.store.put({ key: keys.restored, value: '' });
  await settled();
  await use('h1');
  expect(names()).toEqual(['shop-default']);
  await world.store.delete({ key: keys.restored });
  await settled();
  await world.attach('shop-default', 'h2');
  await networks.deleteUnused();
  expect(names()).toEqual(['shop-default']);
});

it('of 300 networks, those go that no host lists', async () => {
  const ids: string[] = [];
  for (let n = 0; n < 300; n += 1) ids.push((await declare('h1', { ...shop, name: `p${n}` })).id);
  await use('h2', ...ids.slice(0, 2));
  await use('h1', ...ids.slice(299));
  expect(names().toSorted()).toEqual(['p0', 'p1', 'p299']);
});

it.each([
  [{ subnets: [{ cidr: '10.8.0.0/24' }] }, 'has 10.9.0.0/24, not 10.8.0.0/24'],
  [{ subnets: [{ cidr: '10.9.0.0/24', gateway: '10.9.0.9' }] }, 'gateway 10.9.0.1, not 10.9.0.9'],
  [{ subnets: [{ cidr: '10.9.0.0/24', reserved: { a: '10.9.0.9' } }] }, 'not reserved 10.9.0.9'],
  [{ families: ['ipv6'] }, 'no ipv6 subnet'],
  [{ mtu: 1400 }, 'mtu auto, not 1400'],
  [{ outbound: true }, 'outbound false, not true'],
  [{ internal: true }, 'internal false, not true'],
  [{ labels: { 'skein.docker-network': 'shop-default' } }, "belongs to Docker's network"],
])('a declaration with %j is refused', async (other, message) => {
  await declare('h1', { ...shop, subnets: [{ cidr: '10.9.0.0/24' }] });
  await expect(declare('h2', { ...shop, ...other })).rejects.toThrow(message);
  await expect(declare('h2', { ...shop, outbound: false })).resolves.toBeDefined();
});

it.each<[string, () => Promise<unknown>]>([
  [
    'an option',
    () => world.ipam.catalog.update({ network: shop.name, change: { policy: 'deny' } }, context()),
  ],
  [
    'a rule',
    () =>
      world.domain.policies.change(
        { network: shop.name, allow: { from: 'a', to: 'b' }, waitMs: 0 },
        context(),
      ),
  ],
  [
    'a service',
    () => world.domain.services.declare({ network: shop.name, name: 'db', labels: {} }, context()),
  ],
])('a network stays after its last user if an operator has added %s', async (_, add) => {
  const { id } = await declare('h1');
  await add();
  await settled();
  await use('h1');
  expect(world.view.state.networks()).toMatchObject([{ id }]);
});
