import { beforeEach, expect, it } from '@jest/globals';
import type { HostOptions } from '@skein/share';
import { applied, differences, gateway, useCluster, world } from '../../test/applied-cluster';
import { update } from './network';

useCluster();

beforeEach(async () => {
  await applied('networks: {shop: {services: vip}}');
  const start = (name: string, service: string, labels = {}) =>
    world.attach('shop', 'h1', { name, service, labels });
  await start('db-1', 'db');
  await start('web-1', 'web');
  await start('web-2', 'web');
  await start('api-1', 'api', { 'skein.service.address': 'true' });
  await start('pg-1', 'primary', { 'skein.alias.primary.affinity': 'client' });
});

async function updated(services: HostOptions['services']): Promise<string> {
  const session = gateway.session();
  await update(session, 'shop', { services, wait: 0 });
  return session.out.text;
}

async function withAddresses(): Promise<string[]> {
  await world.domain.serviceUpkeep.settleDue();
  const { api } = gateway.session();
  const all = await api.list('/v1/networks/{network}/services', 'services', { network: 'shop' });
  return all.filter(({ addresses = [] }) => addresses.length > 0).map(({ name }) => name);
}

it('names exactly the services that lose their addresses from vip to auto', async () => {
  expect(await updated('auto')).toContain('lose their addresses: db. Connections');
  expect(await withAddresses()).toEqual(['api', 'primary', 'web']);
});

it('names all of them for dns', async () => {
  expect(await updated('dns')).toContain('lose their addresses: api, db, primary, web.');
  expect(await withAddresses()).toEqual([]);
});

it('warns in diff and in apply', async () => {
  const file = 'networks: {shop: {services: auto}}';
  expect((await differences(file)).text).toContain('lose their addresses: db.');
  expect(await applied(file)).toContain('lose their addresses: db.');
});

it('says nothing if no address ends', async () => {
  await updated('auto');
  for (const services of ['auto', 'vip'] as const)
    expect(await updated(services)).not.toContain('warning');
});
