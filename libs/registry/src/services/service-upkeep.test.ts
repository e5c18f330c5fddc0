// Services with addresses over time, with the real actor and a store in memory.

import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { keys, SkeinError, type NetworkRecord } from '@skein/contracts';
import { networkRecord, settled } from '../../test/records';
import { context, World } from '../../test/world';

const network = 'web';
const hourMs = 3_600_000;
let world: World;

beforeEach(async () => {
  world = await World.open();
  await world.network('n1', network, { services: 'vip' });
  await world.host('h1', { features: ['services', 'ipv6'] });
});
afterEach(() => world.close());

async function upkeep(afterMs = 0): Promise<void> {
  world.now += afterMs;
  await settled();
  await world.domain.serviceUpkeep.settleDue();
  await settled();
}

const show = (service: string) => world.domain.services.get({ network, service }, context());
const list = async (): Promise<string[]> => {
  const { services } = await world.domain.services.list({ network, limit: 100 }, context());
  return services.map(({ name, addresses }) => `${name} ${addresses}`.trim());
};
const attach = (name: string, service: string) => world.attach(network, 'h1', { name, service });
const detach = (endpoint: string) =>
  world.domain.detachments.delete({ network, endpoint, waitMs: 300 }, context());
const change = (fields: Partial<NetworkRecord>) =>
  world.store.put({
    key: keys.network('n1'),
    value: JSON.stringify(networkRecord('n1', network, fields)),
  });

it('keeps an implied service for a day after its last backend, also with another registry', async () => {
  await attach('a', 'api');
  await upkeep(100 * hourMs);
  expect(await show('api')).not.toHaveProperty('expiresAt');
  await detach('a');
  await upkeep();
  const expiresAt = world.now + 24 * hourMs;
  await upkeep(12 * hourMs);
  await world.takeOver();
  await upkeep();
  await upkeep(12 * hourMs - 1);
  expect(await show('api')).toMatchObject({ addresses: ['10.1.255.191'], backends: [], expiresAt });
  expect(world.agent('h1').kept.toShare().endpoints).toEqual([]);
  await upkeep(1);
  expect(await list()).toEqual([]);
});

it('keeps an implied service while it has a stopped container, and for a day longer', async () => {
  await world.host('h1', { features: ['services'] });
  const { ownEndpoints } = world.domain;
  const place = { host: 'h1', network, endpointId: 'stopped', waitMs: 300 };
  await ownEndpoints.attach(place, context());
  await ownEndpoints.describe({ ...place, service: 'api' }, context());
  await world.stop('stopped');
  await upkeep();
  await upkeep(100 * hourMs);
  expect(await show('api')).not.toHaveProperty('expiresAt');
  await ownEndpoints.detach(place, context());
  await upkeep();
  await upkeep(23 * hourMs);
  expect(await list()).toEqual(['api 10.1.255.191']);
  await upkeep(hourMs);
  expect(await list()).toEqual([]);
});

it('deletes nothing just after a power cut of two days', async () => {
  await attach('a', 'api');
  await detach('a');
  await upkeep();
  world.now += 48 * hourMs;
  await world.takeOver();
  await upkeep(60_000);
  expect(await list()).toEqual(['api 10.1.255.191']);
  await upkeep(hourMs);
  expect(await list()).toEqual([]);
});

it('deletes nothing early when the clock jumps', async () => {
  await attach('a', 'api');
  await detach('a');
  await upkeep();
  await upkeep();
  world.wallNow = world.now + 48 * hourMs;
  await upkeep(23 * hourMs);
  expect(await list()).toEqual(['api 10.1.255.191']);
  await upkeep(hourMs);
  expect(await list()).toEqual([]);
});

it('deletes an implied service without backends on request, and keeps one that was updated', async () => {
  for (const name of ['api', 'db']) await attach(`${name}-1`, name);
  const withdraw = () => world.domain.services.withdraw({ network, service: 'api' }, context());
  await expect(withdraw()).rejects.toMatchObject({ code: 'service_in_use' });
  const update = { network, service: 'db', change: { options: { affinity: 'client' } } } as const;
  expect(await world.domain.services.update(update, context())).toMatchObject({ declared: {} });
  for (const name of ['api', 'db']) await detach(`${name}-1`);
  await withdraw();
  await upkeep();
  await upkeep(48 * hourMs);
  expect(await list()).toEqual(['db 10.1.255.190']);
});

it('follows the network: a new family, the option off, and on again', async () => {
  await attach('a', 'api');
  await world.domain.services.declare({ network, name: 'db', labels: {} }, context());
  const { subnets } = networkRecord('n1', network);
  const ipv6 = { cidr: 'fd00::/64', gateway: 'fd00::1', reserved: {} };
  await change({ services: 'vip', subnets: [...subnets, ipv6] });
  await settled();
  expect((await show('api')).faults).toEqual([expect.stringContaining('waiting for an address')]);
  await upkeep();
  expect(await list()).toEqual(['api 10.1.255.191,fd00::ffff', 'db 10.1.255.190,fd00::fffe']);
  await change({});
  await upkeep();
  expect(await list()).toEqual(['api', 'db']);
  await change({ services: 'vip' });
  world.ipam.refusal = new SkeinError('unavailable', 'no ipam');
  await upkeep();
  world.ipam.refusal = undefined;
  await upkeep();
  expect(await list()).toEqual([expect.stringMatching(/^api 10/), expect.stringMatching(/^db 10/)]);
});

it('sends no command while nothing is due', async () => {
  await attach('a', 'api');
  await attach('b', 'db');
  await detach('b');
  await upkeep();
  const { length } = world.ipam.commands;
  await upkeep(hourMs);
  expect(world.ipam.commands).toHaveLength(length);
});

it('lists 10,000 services that got their addresses later, one of them with 1,000 backends', async () => {
  await change({});
  const hosts = Array.from({ length: 12 }, (_, at) => `h${at + 2}`);
  for (const host of hosts) await world.host(host, { features: ['services'] });
  world.domain.feeds.stop();
  for (let start = 0; start < 10_999; start += 250) {
    const endpoints = Array.from({ length: Math.min(250, 10_999 - start) }, (_, offset) => {
      const at = start + offset;
      const [id, host] = [`e${at}`, hosts[at % hosts.length] ?? ''];
      const names = { name: id, aliases: [], service: `s${Math.min(at, 9_999)}` };
      const record = {
        id,
        networkId: 'n1',
        host,
        ...names,
        labels: {},
        created: { request: 'r', at: 0 },
      };
      return { endpointId: id, host, record };
    });
    await world.ipam.send('n1', { kind: 'attach', endpoints, cause: { request: 'r', at: 0 } });
  }
  await change({ services: 'vip' });
  await upkeep();
  const addresses = new Set<string | undefined>();
  let cursor: string | undefined;
  do {
    const page = await world.domain.services.list({ network, limit: 1_000, cursor }, context());
    for (const service of page.services) addresses.add(service.addresses?.[0]);
    ({ cursor } = page);
  } while (cursor !== undefined);
  expect([addresses.size, addresses.has(undefined)]).toEqual([10_000, false]);
  expect((await show('s9999')).backends).toHaveLength(1_000);
  await expect(attach('more', 's9999')).rejects.toMatchObject({ code: 'limit_reached' });
  await expect(attach('more', 'other')).rejects.toMatchObject({ code: 'limit_reached' });
});
